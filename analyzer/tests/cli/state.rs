//! Tests `peerscope state`, which shows the roles, terms and logs of a Raft cluster at one moment, and the library
//! queries that it uses.

use peerscope_detect::facts::Facts;
use peerscope_detect::facts::cluster::{Cell, ClusterState};
use peerscope_trace::model::EventId;
use peerscope_trace::read::{Problem, ProblemKind};
use peerscope_trace::testing::{trace_and_problems, trace_from_jsonl};
use proptest::prelude::*;
use proptest::test_runner::TestRunner;
use serde_json::{Value, json};

use super::common::{self, CLEAN, Folder, Run, peerscope};

/// Numbers the events in order, on one task.
fn jsonl(events: &[Value]) -> String {
    let lines = events.iter().cloned().enumerate().map(|(number, mut event)| {
        (event["ts"], event["task"]) = (json!(number * 1000), json!(1));
        format!("{event}\n")
    });
    lines.collect()
}

fn append(peer: usize, first: usize, terms: &[u64]) -> Value {
    let entries: Vec<_> = terms.iter().map(|term| json!({"term": term})).collect();
    json!({"peer": peer, "kind": "log.append", "first": first, "entries": entries})
}

fn started(peers: usize) -> Vec<Value> {
    let members: Vec<_> = (0..peers).collect();
    (0..peers)
        .map(|peer| json!({"peer": peer, "term": 0, "kind": "peer.start", "how": "fresh", "members": members}))
        .collect()
}

fn state(events: &[Value], args: &[&str]) -> Run {
    let folder = Folder::new();
    let trace = folder.file("run.jsonl", format!("{{\"peerscope\":1,\"unit\":\"ns\"}}\n{}", jsonl(events)));
    peerscope(&[&["state", &trace], args].concat())
}

fn clusters(events: &[Value], args: &[&str]) -> Value {
    common::json(&state(events, &[args, &["--format", "json"]].concat()).out)["clusters"].take()
}

fn figure_8() -> Vec<Value> {
    let mut events = started(3);
    events.extend([
        append(0, 1, &[1, 2]),
        append(1, 1, &[1, 2]),
        append(2, 1, &[1, 3, 3]),
        json!({"peer": 2, "term": 3, "kind": "role", "role": "leader"}),
        json!({"kind": "fault", "what": "disconnect", "peers": [2]}),
        json!({"peer": 1, "term": 4, "kind": "vote", "for": 0}),
        json!({"peer": 1, "term": 4, "kind": "persist", "durable_term": 4, "vote": null, "last_index": 2}),
        json!({"peer": 0, "term": 4, "kind": "role", "role": "Leader"}),
        json!({"peer": 0, "term": 4, "kind": "progress", "of": 1, "next": 3}),
        json!({"peer": 0, "term": 4, "kind": "progress", "of": 1, "match": 2}),
        json!({"peer": 0, "term": 4, "kind": "commit", "index": 2}),
        json!({"peer": 0, "term": 4, "kind": "apply", "index": 1}),
        json!({"kind": "process.end", "how": "exit 0"}),
    ]);
    events
}

#[test]
fn a_finding_an_event_and_a_time_show_the_same_state() {
    let expected = "\
after event #13 at 0.013 ms
peer  role    term  vote  commit  applied  next  match  persisted  last
0     leader  4     -     2       -        -     -      -          2
1     -       4     0     -       -        3     2      4/-/2*     2
2     leader  3     -     -       -        -     -      -          3     disconnected
next and match are those of peer 0

index    1  2  3
peer 0   1  2|
peer 1   1  2
peer 2   1  3  3
            ^ first divergence, at index 2
";
    for at in ["finding:commit-of-older-term-by-counting/1", "event:13", "time:13.5us"] {
        let run = state(&figure_8(), &["--at", at]);
        assert!(run.status == 0 && run.out.starts_with(expected), "{at}: {}{}", run.out, run.err);
    }
    assert_eq!(clusters(&figure_8(), &[])[0]["peers"][0]["applied_index"], 1);
}

#[test]
fn later_events_do_not_revive_old_values() {
    let mut events = figure_8();
    events.pop();
    events.extend([
        json!({"peer": 2, "term": 3, "kind": "progress", "of": 1, "next": 4}),
        json!({"peer": 2, "term": 3, "kind": "persist", "durable_term": 3, "vote": 2}),
        json!({"peer": 2, "kind": "persist", "durable_term": 4}),
        json!({"peer": 2, "term": 5, "kind": "role", "role": "leader"}),
    ]);
    let shown = ["event:15", "event:16", "event:18"].map(|at| {
        let cluster = &clusters(&events, &["--at", at])[0];
        json!([cluster["leader"], cluster["peers"][1]["next_index"], cluster["peers"][2]["persisted"]["voted_for"]])
    });
    assert_eq!(json!(shown), json!([["2", 4, null], ["0", 3, "2"], ["2", null, null]]));
}

#[test]
fn a_lost_entry_is_still_shown() {
    let mut events = figure_8();
    events.insert(15, json!({"peer": 0, "term": 4, "kind": "log.truncate", "from": 2}));
    let text = state(&events, &[]).out;
    assert!(text.contains("peer 0   1   |\n") && text.contains("peer 0 has removed entry 2 of term 2"), "{text}");
}

#[test]
fn errors_name_the_remedy() {
    for (args, message) in [
        (["--at", "finding:x"], "expected one of"),
        (["--at", "noon"], "expected finding:ID"),
        (["--at", "event:99"], "the trace has 16"),
        (["--test", "x"], "peerscope info"),
    ] {
        let run = state(&figure_8(), &args);
        assert!(run.status == 2 && run.err.contains(message), "{args:?}: {}", run.err);
    }
    let run = peerscope(&["state", &Folder::new().file("clean.jsonl", CLEAN)]);
    assert!(run.status == 2 && run.err.contains("no Raft state"), "{}", run.err);
}

#[test]
fn tests_and_groups_are_separate() {
    let events = [("a", 100, 1), ("a", 101, 2), ("b", 100, 3)].map(|(test, cluster, term)| {
        let mut event = append(0, 1, &[term]);
        (event["test"], event["cluster"]) = (json!(test), json!(cluster));
        event
    });
    let shown = |args| {
        let summary = |it: &Value| json!([it["cluster"], it["peers"][0]["log"][0]["first_term"], it["divergence"]]);
        clusters(&events, args).as_array().expect("a list").iter().map(summary).collect::<Value>()
    };
    assert_eq!(shown(&[]), json!([["100", 3, null]]));
    assert_eq!(shown(&["--test", "a"]), json!([["100", 1, null], ["101", 2, null]]));
}

#[test]
fn a_restart_keeps_only_durable_state() {
    let mut events = started(1);
    events.extend([
        append(0, 1, &[1, 1, 1]),
        json!({"peer": 0, "term": 1, "kind": "commit", "index": 2}),
        json!({"peer": 0, "kind": "snapshot", "last_index": 1, "last_term": 1, "how": "taken"}),
        json!({"peer": 0, "kind": "persist", "durable_term": 1, "last_index": 2}),
        json!({"peer": 0, "inc": 1, "kind": "peer.start", "how": "restarted"}),
        json!({"peer": 0, "inc": 0, "kind": "commit", "index": 3}),
    ]);
    let peer = &clusters(&events, &["--at", "event:6"])[0]["peers"][0];
    assert_eq!(json!([peer["commit_index"], peer["last_index"], peer["persisted"]["stale"]]), json!([null, 2, false]));
    assert_eq!([0, 1, 2].map(|column| &peer["log"][column]["kind"]), ["snapshot", "entries", "unknown"]);
    let text = state(&events, &[]).out;
    assert!(text.contains("last  snapshot\n") && text.contains("1/-/2      2     1\n"), "{text}");
}

#[test]
fn long_logs_fold_around_a_single_different_command() {
    let mut events = started(2);
    let terms: Vec<_> = (0..100_000).map(|index| 1 + index / 40_000).collect();
    for peer in 0..2 {
        events.extend(terms.chunks(1000).enumerate().map(|(chunk, terms)| append(peer, chunk * 1000 + 1, terms)));
        events[2 + peer * 100 + 54]["entries"][320]["digest"] = json!(peer);
    }
    let text = state(&events, &["--width", "120"]).out;
    assert!(
        text.contains("first divergence, at index 54321: the commands differ") && text.contains(" 54320 54321 54322 "),
        "{text}"
    );
    assert!(text.contains(" 100000\n") && text.lines().all(|line| line.len() <= 127), "{text}");
}

#[test]
fn extreme_indexes_and_control_characters_are_shown() {
    let events = [
        json!({"peer": "a\u{1b}[2J", "term": u64::MAX, "kind": "role", "role": "x\ny"}),
        append(0, 0, &[0, u64::MAX - 1]),
        append(1, usize::MAX - 1, &[2, 1, 1]),
        json!({"peer": 1, "kind": "snapshot", "last_index": u64::MAX}),
        json!({"peer": 0, "kind": "commit", "index": u64::MAX}),
    ];
    for event in 0..events.len() {
        let run = state(&events, &["--at", &format!("event:{event}")]);
        assert!(run.status == 0 && run.out.contains("x\\ny") && !run.out.contains('\u{1b}'), "{}", run.out);
    }
}

#[test]
fn every_state_agrees_with_a_replay() {
    /// The peer, how far before its log's end it writes, whether it truncates first, and random values for each entry.
    type Step = (usize, usize, bool, Vec<(u64, u64)>);
    let step = (0..3_usize, 0..6_usize, any::<bool>(), prop::collection::vec((1..3_u64, 0..12_u64), 0..8));
    let check = |(steps, width): (Vec<Step>, usize)| {
        let (mut events, mut logs, mut expected) = (started(3), vec![Vec::new(); 3], Vec::new());
        events.extend(
            (0..3).flat_map(|peer| [append(peer, 1, &[1]), json!({"peer": peer, "kind": "log.truncate", "from": 1})]),
        );
        let mut commits = [None; 3];
        for (peer, back, truncates, noise) in steps {
            let kept = logs[peer].len().saturating_sub(back);
            if truncates {
                logs[peer].truncate(kept);
                events.push(json!({"peer": peer, "kind": "log.truncate", "from": kept + 1}));
            }
            let entry = |(at, (more, dice)): (u64, (u64, u64))| (1 + at / 9 + more * u64::from(dice == 0), dice == 1);
            let new: Vec<_> = (kept as u64..).zip(noise).map(entry).collect();
            let entries: Vec<_> =
                new.iter().map(|(term, digest)| json!({"term": term, "digest": u8::from(*digest)})).collect();
            let overwritten = kept..logs[peer].len().min(kept + new.len());
            logs[peer].splice(overwritten, new);
            commits[peer] = Some(kept as u64);
            events.push(json!({"peer": peer, "kind": "log.append", "first": kept + 1, "entries": entries}));
            events.push(json!({"peer": peer, "term": 99, "kind": "commit", "index": kept}));
            expected.push((EventId(events.len() as u32 - 1), logs.clone(), commits));
        }
        let trace = trace_from_jsonl(&jsonl(&events));
        let facts = Facts::new(&trace, &[]);
        for (event, logs, commits) in expected {
            let state = ClusterState::at(&facts, event, &[], width).expect("a cluster");
            let differs = |at: usize| {
                (0..3).any(|peer| logs[peer].get(at).zip(logs[(peer + 1) % 3].get(at)).is_some_and(|(a, b)| a != b))
            };
            prop_assert_eq!(state.divergence, (1..500).find(|index| differs(*index as usize - 1)));
            let decrease = logs.iter().filter_map(|log| log.windows(2).position(|pair| pair[0].0 > pair[1].0)).min();
            for index in state.divergence.into_iter().chain(decrease.map(|at| at as u64 + 2)) {
                prop_assert!(state.columns.iter().any(|column| (column.first, column.last) == (index, index)));
            }
            prop_assert!(state.columns.iter().map(|column| column.width).sum::<usize>() <= width);
            prop_assert!(state.columns.windows(2).all(|pair| pair[0].last + 1 == pair[1].first));
            for ((row, log), commit) in state.rows.iter().zip(&logs).zip(commits) {
                prop_assert_eq!((row.commit, row.last_index), (commit, Some(log.len() as u64)));
                for (cell, column) in row.cells.iter().zip(&state.columns) {
                    let held = log.get(column.first as usize - 1..log.len().min(column.last as usize)).unwrap_or(&[]);
                    prop_assert_eq!(cell.terms(), [held.first(), held.last()].map(|entry| entry.map(|entry| entry.0)));
                    prop_assert_eq!(*cell == Cell::Absent, held.is_empty());
                }
            }
        }
        Ok(())
    };
    let rng = TestRunner::deterministic().new_rng();
    TestRunner::new_with_rng(ProptestConfig::with_cases(64), rng)
        .run(&(prop::collection::vec(step, 1..60), 40..70_usize), check)
        .expect("they agree");
}

#[test]
fn a_peer_is_uncertain_from_where_its_file_lacks_events() {
    let term = |peer: u32, ts: u32| format!("{}\n", json!({"ts": ts, "peer": peer, "kind": "term", "term": ts}));
    let whole =
        String::from_iter([10, 30, 50].map(|ts| term(0, ts))) + r#"{"ts":60,"kind":"process.end","how":"exit 0"}"#;
    let terms = |rest: &str, is_truncated: bool| {
        let (trace, mut problems) = trace_and_problems(&[&whole, &(term(1, 20) + rest)]);
        let source = trace.events().find(|event| event.ts() == 20).map(|event| event.source());
        let truncation = Problem { source, kind: ProblemKind::Truncated, offset: None, detail: String::new() };
        problems.extend(is_truncated.then_some(truncation));
        let facts = Facts::new(&trace, &problems);
        [30, 50].map(|ts| {
            let event = trace.events().find(|event| event.ts() == ts).unwrap().id();
            let rows = ClusterState::at(&facts, event, &[], 80).unwrap().rows;
            Vec::from_iter(rows.iter().map(|row| row.fields()[2].clone())).join(" ")
        })
    };
    assert_eq!(terms("", false), ["30 20", "50 20"]);
    assert_eq!(terms("", true), ["30 20?", "50 20?"]);
    assert_eq!(terms(r#"{"ts":40,"kind":"lost","unread":true,"ongoing":true}"#, true), ["30 20", "50 20?"]);
    assert_eq!(terms(r#"{"ts":40,"peer":1,"kind":"lost","events":3}"#, false), ["30 20", "50 20?"]);
}

#[test]
fn an_uncertain_row_is_marked_in_text_and_json() {
    let mut events = started(2);
    events.push(json!({"peer": 1, "kind": "lost", "events": 3}));
    events.push(json!({"peer": 0, "kind": "term", "term": 2}));
    let text = state(&events, &[]).out;
    assert!(text.contains(" 0? ") && text.contains("events are missing"), "{text}");
    let peers = &clusters(&events, &[])[0]["peers"];
    assert_eq!([&peers[0]["uncertain"], &peers[1]["uncertain"]], [false, true]);
}
