//! Tests of the importers for the logs of etcd, TiKV and HashiCorp Raft.

use proptest::prelude::*;

use super::{etcd, etcd_trace, hashicorp, tikv};
use crate::Format;
use crate::test_support::import;

const ETCD: &str = include_str!("../../../fuzz/seeds/etcd/restart.log");
const TIKV: &str = include_str!("../../../fuzz/seeds/tikv/regions.log");
const HASHICORP: &str = include_str!("../../../fuzz/seeds/hashicorp-raft/elections.log");
const TRACE: &str = include_str!("../../../fuzz/seeds/etcd-trace/vote.ndjson");
const SAMPLES: [(&Format, &str); 4] =
    [(&etcd::FORMAT, ETCD), (&tikv::FORMAT, TIKV), (&hashicorp::FORMAT, HASHICORP), (&etcd_trace::FORMAT, TRACE)];

/// The structured events, abbreviated.
fn outline(format: &Format, text: &str) -> String {
    let fields = [
        ("cluster", "c"),
        ("peer", ""),
        ("inc", "i"),
        ("term", "t"),
        ("role", ""),
        ("how", ""),
        ("for", "for "),
        ("joint", "joint "),
        ("index", "commit "),
        ("method", ""),
    ];
    let events = import(format, text).0.into_iter().filter(|event| event["kind"] != "log").map(|event| {
        let parts = fields.iter().filter_map(|(name, label)| Some(format!("{label}{}", event.get(name)?)));
        parts.collect::<Vec<_>>().join(" ").replace('"', "")
    });
    events.collect::<Vec<_>>().join("; ")
}

#[test]
fn recognizes_each_format_but_not_a_lab_log() {
    for (format, text) in SAMPLES {
        assert_eq!(crate::detect(text.as_bytes(), &[]).unwrap().name, format.name);
        assert!(!(format.recognizes)("2026/03/01 10:00:00 raft.go:80: 1 became leader at term 2\n"));
    }
}

#[test]
fn etcd_reads_restarts_and_ignores_pre_votes() {
    let expected = "a1 t0 follower; a1 t2 for b2; a1 t2 follower; a1 i1 t2 restarted; a1 i1 t2 follower; \
        a1 i1 t3 candidate; a1 i1 t3 for a1; a1 i1 t3 leader";
    assert_eq!(outline(&etcd::FORMAT, ETCD), expected);
    assert_eq!(import(&etcd::FORMAT, ETCD).0.last().unwrap()["ts"], 12_500_000_000_u64);
}

#[test]
fn a_lower_term_is_a_regression_only_without_a_restart() {
    let log = "10:00:05 1 became leader at term 5\n10:00:06 1 became follower at term 3\n";
    assert_eq!(outline(&etcd::FORMAT, log), "1 t5 leader; 1 t3 follower");
    let restored = format!("{log}newRaft 1 [peers: [], term: 3, commit: 0]");
    assert_eq!(outline(&etcd::FORMAT, &restored), "1 t5 leader; c#2 1 t3 attached; c#2 1 t3 follower");
    assert_eq!(import(&etcd::FORMAT, &restored).1.gaps.len(), 1);
}

#[test]
fn a_log_that_was_copied_from_a_web_page_has_the_same_events() {
    let log = "Mar 02 10:00:00 a etcd[8]: a1 became leader at term 2".replace(' ', "\u{a0}");
    assert_eq!(outline(&etcd::FORMAT, &log), "a1 t2 leader");
}

#[test]
fn tikv_regions_are_clusters() {
    let expected = "c20 21 t6 leader; c30 31 t6 leader; c40 41 t7 for 43; c20 21 t7 follower; \
        c20 21 i1 t7 restarted; c20 21 i1 t7 follower; 2 t3 precandidate";
    assert_eq!(outline(&tikv::FORMAT, TIKV), expected);
    assert_eq!(outline(&tikv::FORMAT, &TIKV[..TIKV.find("0]\n").unwrap()]), "", "the region is truncated");
}

#[test]
fn hashicorp_leaders_get_the_term_of_their_own_election() {
    let expected = "a:1 attached; a:1 follower; a:1 t2 candidate; b:1 t3 candidate; a:1 t2 for a:1; a:1 t2 leader; \
        c:1 t4 for c:1; c:1 t4 leader";
    assert_eq!(outline(&hashicorp::FORMAT, HASHICORP), expected);
    assert!(outline(&hashicorp::FORMAT, &HASHICORP.repeat(2)).contains("c#2 a:1 t2 leader"));
}

#[test]
fn a_trace_starts_in_the_term_on_disk_and_votes_before_replying() {
    let expected = "7 t4 attached; 7 t4 joint [[7]]; 7 t4 follower; 7 t4 commit 9; 7 t4 for 8; 7 t4 MsgVoteResp";
    assert_eq!(outline(&etcd_trace::FORMAT, TRACE), expected);
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn two_leaders_keep_their_term_whatever_the_clocks(id in 1..u64::MAX, term: u64, hours in [10..24, 10..24]) {
        let templates = [
            "TIME I | raft: ID became leader at term TERM",
            "[TIME] [INFO] became leader at term TERM, raft_id: ID",
            "TIME raft: election won: term=TERM\nTIME raft: entering leader state: leader=\"Node at ID [Leader]\"",
            r#"{"ts":"TIME","name":"Ready","nid":"ID","role":"StateLeader","state":{"term":TERM,"vote":"0","commit":0}}"#,
        ];
        for ((format, _), template) in SAMPLES.into_iter().zip(templates) {
            let line = |id: u64, hour: i32| {
                let line = template.replace("TIME", &format!("2026-03-01T{hour}:00:00Z"));
                line.replace("ID", &id.to_string()).replace("TERM", &term.to_string())
            };
            let events = outline(format, &[line(id, hours[0]), line(id + 1, hours[1])].join("\n"));
            let leaders: Vec<_> = events.split("; ").filter(|event| event.ends_with("leader")).collect();
            prop_assert_eq!(leaders, [id, id + 1].map(|id| format!("{id} t{term} leader")));
        }
    }

    #[test]
    fn damaged_logs_give_ordered_events(cuts: [prop::sample::Index; 2], noise in "[\\PC\n]{0,8}|[0-9]{1,25}") {
        for (format, text) in SAMPLES {
            let [end, start] = cuts.map(|cut| cut.index(text.len()));
            let (events, _) = import(format, &[&text[..end], &noise, &text[start..]].concat());
            prop_assert!(events.is_sorted_by_key(|event| event["ts"].as_u64()));
            prop_assert!(events.iter().all(|event| event["term"].is_null() || event["peer"].is_string()));
        }
    }
}
