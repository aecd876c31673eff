//! Tests the logs of servers: their headers, the prefixes of collectors, continued lines and times of day.

use std::path::PathBuf;

use proptest::prelude::*;
use serde_json::{Value, json};

use super::{FORMAT, columns, import, import_with, rule};
use crate::test_support::import_from;
use crate::time::{self, DAY};
use crate::{Origin, TIME_OF_DAY, detect, detect_bare_log};

/// Imports `text` in the format that is detected for it. Each event has the time of day that is shown for it as `at`.
fn open(text: &str) -> (Vec<Value>, Vec<String>) {
    let origin = Origin::new("-".as_ref(), &[]);
    let format = detect(text.as_bytes(), &[]).or_else(|| detect_bare_log(text.as_bytes(), &origin));
    let (mut events, imported) = import_from(format.expect("a log"), text, Origin::default(), &[]);
    let at_start = match imported.image.header.meta(TIME_OF_DAY) {
        Some(peerscope_format::value::Value::U64(nanos)) => Some(*nanos),
        _ => None,
    };
    for event in &mut events {
        let derived = || Some((at_start? + event["ts"].as_u64()?) % DAY);
        let shown = event.get(TIME_OF_DAY).map_or_else(derived, Value::as_u64);
        event["at"] = shown.map(|nanos| time::rfc3339(nanos)[11..23].to_owned()).into();
    }
    (events, imported.summary.notes)
}

fn of_lines(text: &str, names: &[&str]) -> Value {
    columns(&open(text).0, names)
}

fn each(text: &str, name: &str) -> Value {
    open(text).0.iter().map(|event| event[name].clone()).collect()
}

#[test]
fn a_header_gives_its_time_as_printed_and_its_level() {
    for (line, message) in [
        ("2026-01-02T15:04:05.250+11:00 W REPL     [main] slow", "REPL     [main] slow"),
        ("2026-01-02 15:04:05.250000 W | raft: slow", "raft: slow"),
        ("[2026-01-02 15:04:05,250] WARN slow", "slow"),
        ("2026-01-02 15:04:05,250 - store - WARNING - slow", "store slow"),
        ("WARN  [main] 2026-01-02 15:04:05,250 slow", "[main] slow"),
        ("[agent 2026-01-02 15:04:05:250 +0200] [main] WARN slow", "[agent] [main] slow"),
        ("2026.01.02 15:04:05.250 [ 81 ] {} <Warning> slow", "[ 81 ] {{}} slow"),
        ("2026-01-02 15:04:05.250 UTC [81] WARNING:  slow", "[81] slow"),
        ("[81] 2026/01/02 15:04:05.250000 [WRN] slow", "[81] slow"),
        ("[Fri Jan 02 15:04:05.250 2026] [warn] slow", "slow"),
        ("81:M 02 Jan 2026 15:04:05.250 WARN slow", "81:M slow"),
        ("Jan 2, 2026 3:04:05.25 PM WARNING: slow", "slow"),
        ("260102 15:04:05.250 WARN slow", "slow"),
        ("W0102 15:04:05.250000      81 raft.cc:7] slow", "[81] slow"),
        ("2026-01-02T14:04:06Z W0102 15:04:05.250000 81 raft.go:7] slow", "[81] slow"),
        ("2026-01-02T15:04:05.250Z 0 [Warning] 2026/01/02 17:04:05 W slow", "0 2026/01/02 17:04:05 W slow"),
        (r#"{"log":"2026-01-02 15:04:05.250 [Warning] slow\n","time":"2026-01-02T14:04:06Z"}"#, "slow"),
    ] {
        let expected = json!([["15:04:05.250", "warn", message, null]]);
        assert_eq!(of_lines(line, &["at", "level", "msg", "peer"]), expected, "{line}");
    }
}

#[test]
fn words_of_a_message_are_no_header() {
    for line in ["got ERROR from the disk", "the lease ends at 10:00:00 today", "fe:80:10:00:00 is up", "I am up"] {
        let found = of_lines(&format!("09:00:00 up\n{line}"), &["at", "level", "msg"]);
        assert_eq!(found[1], json!([null, null, line]));
    }
    assert_eq!(each("10:00:00 F VOTE granted\n10:00:00 I am up", "level"), json!([null, null]));
}

#[test]
fn a_rule_may_match_the_level_of_a_message() {
    let rules = [rule(json!({"pattern": r"^\[INFO\] S(?<peer>\d) leads", "kind": "role", "role": "leader"})).unwrap()];
    let (events, _) = import_with(&FORMAT, "10:00:00 [INFO] S1 leads", &rules);
    assert_eq!(columns(&events, &["kind", "peer", "level"]), json!([["role", 1, "info"]]));
}

#[test]
fn no_prefix_group_or_value_hides_the_fields_of_a_line() {
    let fields = "node=1 term=2 role=leader";
    let time = "2026-01-02T10:00:00.1Z";
    for text in [
        format!("    raft_test.go:12: time={time} level=INFO msg=won {fields}"),
        format!("    raft_test.go:12: 2026/01/02 10:00:00 INFO won {fields}"),
        format!("    logger.go:146: {time}\tINFO\twon\t{{\"node\": 1, \"term\": 2, \"role\": \"leader\"}}"),
        format!("[store] level=INFO msg=won {fields}"),
        format!("store: 2026/01/02 10:00:00 INFO won {fields}"),
        format!("2026/01/02 10:00:00 store: INFO won {fields}"),
        format!("INFO won {fields}"),
        format!("<nil> INF won {fields}"),
        format!("I0102 10:00:00.100000 7 raft.go:12] \"won\" {fields}"),
        format!("Jan 02 10:00:00 host raft[81]: INFO won {fields}"),
        "level=INFO msg=won raft.node=1 raft.term=2 raft.role=leader req.term=7".to_owned(),
        r#"{"level":"INFO","msg":"won","node":1,"election":{"term":2,"role":"leader"}}"#.to_owned(),
        format!("{time}  INFO lab: won {fields} error=no route to host"),
        format!("{time}  INFO lab: won {fields} error=refused, because node=3 is in term=7 now"),
        format!("{time}  INFO lab: won why=2 of 3 votes node=1 term=T2 role=leader"),
        format!("  {time}  INFO lab: won, term: 2, role: \"leader\"\n    at src/a.rs:1\n    in lab::run with node: 1"),
    ] {
        let (events, _) = import(&FORMAT, &text);
        let found = columns(&events[..1], &["kind", "peer", "term", "role", "line"]);
        assert_eq!(found, json!([["role", 1, 2, "leader", 1]]), "{text}");
    }
}

#[test]
fn the_fields_of_a_sentence_or_of_another_peer_make_no_role() {
    for line in [
        "INFO lab: reply of node=2 role=leader term=3 was late",
        "INFO lab: reply of node=2, role=leader, term=3",
        "level=INFO msg=got node=1 reply.role=leader reply.term=3",
        "level=INFO msg=got node=1 a.role=leader a.term=3 b.role=follower b.term=4",
        "  10:00:00 INFO lab::raft: reply, node: 2, role: leader, term: 3",
    ] {
        assert_eq!(columns(&import(&FORMAT, line).0, &["kind"]), json!([["log"]]), "{line}");
    }
}

#[test]
fn a_container_unit_or_pod_is_a_peer() {
    for (first, second, expected) in [
        ("raft-1    | ", "database  | ", ["raft-1", "database"]),
        ("[pod/raft-0/server] ", "[pod/raft-1/server] ", ["raft-0", "raft-1"]),
        ("Jan 02 10:00:00 a raft[81]: ", "Jan 02 10:00:00 b raft[81]: ", ["a", "b"]),
        ("Jan 02 10:00:00 a raft: ", "Jan 02 10:00:00 b raft: ", ["a", "b"]),
        ("Jan  2 10:00:00 a raft[81]: ", "Jan  2 10:00:00 a kernel: ", ["raft", "kernel"]),
        ("2026-01-02T10:00:00+0100 a raft[8]: ", "2026-01-02T10:00:00+0100 b kv[9]: ", ["a/raft", "b/kv"]),
    ] {
        let found = of_lines(&format!("{first}node 2 is down\n{second}up"), &["peer", "msg"]);
        assert_eq!(found, json!([[expected[0], "node 2 is down"], [expected[1], "up"]]));
    }
    let named = "a | level=INFO msg=up node=1\nb | level=INFO msg=up node=2\na | bye\ndb | up";
    assert_eq!(each(named, "peer"), json!([1, 2, 1, "db"]));
    assert_eq!(each("lab-1 | S0 votes\nlab-1 | S1 leads", "peer"), json!([0, 1]));
    assert_eq!(of_lines("vote | S0 a\nlead | S1 b", &["peer", "topic"]), json!([[0, "vote"], [1, "lead"]]));
    assert_eq!(of_lines("INFO | up\nWARN | slow", &["peer", "level"]), json!([[null, "info"], [null, "warn"]]));
}

#[test]
fn only_the_own_id_in_a_header_is_a_peer() {
    let zookeeper =
        "10:00:00,1 [myid:2] - INFO  [main:QuorumPeer@9] - up\n10:00:01,1 [myid:] - INFO  [main:Main@1] - a";
    assert_eq!(each(zookeeper, "peer"), json!([2, null]));
    assert_eq!(each(&format!("{}10:00:00 INFO [myid=3] up", "10:00:00 INFO up\n".repeat(9)), "peer")[9], 3);
    for threads in [
        "2026-01-02T10:00:00Z 0 [Note] up\n2026-01-02T10:00:01Z 2 [Note] synced",
        "I0102 10:00:00.1 1 a.go:1] up\nI0102 10:00:00.2 7 a.go:2] synced",
        "[1] 2026/01/02 10:00:00 [INF] up\n[1] 2026/01/02 10:00:01 [INF] synced",
    ] {
        assert_eq!(each(threads, "peer"), json!([null, null]), "{threads}");
    }
    assert_eq!(each("S0 a\nS1 a\nS0 b\nS1 b\n[WARN] S1 lost node=0", "peer"), json!([0, 1, 0, 1, 1]));
}

#[test]
fn all_lines_of_a_server_have_its_peer_and_their_levels() {
    let line = |level: &str, message: &str| json!({"level": level, "ts": "2026-01-02T10:00:00Z", "msg": message});
    let [up, leads] = [line("warn", "up"), line("info", "a1 became leader at term 2")];
    let found = of_lines(&format!("{up}\n{leads}\n{up}"), &["peer", "level"]);
    assert_eq!(found, json!([["a1", "warn"], ["a1", "info"], ["a1", "warn"]]));
    let other = line("info", "b2 became follower at term 2");
    assert_eq!(each(&format!("{leads}\n{up}\n{other}"), "peer"), json!(["a1", null, "b2"]));
    let composed = format!("one | {up}\none | {leads}\ntwo | {other}\ntwo | {up}\nweb | {up}");
    assert_eq!(each(&composed, "peer"), json!(["a1", "a1", "b2", "b2", "web"]));
}

#[test]
fn a_continued_line_belongs_to_its_record() {
    for trace in [
        "Traceback (most recent call last):\n  File \"a.py\", line 3, in term 7\nValueError: no",
        "java.io.IOException: no\n\tat a.B.c(B.java:3)\nCaused by: b",
        "    state = {\n        term: 7\n}",
    ] {
        let log = format!("10:00:00 ERROR failed node=1 term=2\n{trace}\nbye\n10:00:01 INFO up node=2");
        let found = of_lines(&log, &["peer", "level", "guessed_term", "at"]);
        assert_eq!(found.as_array().unwrap()[..4], vec![json!([1, "error", 2, "10:00:00.000"]); 4], "{trace}");
        assert_eq!(found[4], json!([null, null, null, null]));
    }
    let interleaved = "a-1 | ERROR failed\nb-1 | INFO up\na-1 |   at main";
    assert_eq!(each(interleaved, "level"), json!(["error", "info", "error"]));
    let tested = "=== RUN   TestA\nS0 leads\n    a_test.go:3: checks\nS0 a\n\t\tS1 follows";
    assert_eq!(each(tested, "peer"), json!([null, 0, null, 0, 1]));
}

#[test]
fn a_term_is_a_whole_word() {
    for text in ["org.t13.ata", "/tmp/t1", "t2.micro", "ls -t 5", "T 501AF3", "can't 5", "{segment:{term:1, base:0}}"] {
        assert_eq!(import(&FORMAT, &format!("S0 reads {text}")).0[0]["guessed_term"], Value::Null, "{text}");
    }
    assert_eq!(each("S0T2 leads\nS1 follows in T3.", "guessed_term"), json!([2, 3]));
    let tables = "10:00:00 up\n".repeat(10) + "10:00:00 drops table t1";
    assert_eq!(each(&tables, "guessed_term")[10], Value::Null);
}

#[test]
fn containers_are_merged_by_time_and_each_keeps_its_order() {
    let log = "b | 10:00:05 up\nb | 10:00:09 down\na | banner\na | 10:00:01 up\na |   more\na | 10:00:07 down";
    let (events, notes) = open(log);
    let expected = json!([
        [3, null],
        [4, "10:00:01.000"],
        [5, "10:00:01.000"],
        [1, "10:00:05.000"],
        [6, "10:00:07.000"],
        [2, "10:00:09.000"]
    ]);
    assert_eq!(columns(&events, &["line", "at"]), expected);
    assert!(!notes.concat().contains("backwards"), "{notes:?}");
}

#[test]
fn a_unit_that_logs_in_utc_keeps_its_place_in_a_journal() {
    let raft = "Jan 02 15:30:01 a raft[8]: 2026-01-02T10:00:01.25Z INFO up";
    let [before, after] = [0, 2].map(|second| format!("Jan 02 15:30:0{second} a systemd[1]: note"));
    let expected = json!([[1, "15:30:00.000"], [2, "15:30:01.250"], [3, "15:30:02.000"]]);
    assert_eq!(of_lines(&format!("{before}\n{raft}\n{after}"), &["line", "at"]), expected);
    assert_eq!(each(&format!("{raft}\n{after}"), "ts"), json!([0, 750_000_000]));
}

#[test]
fn days_without_a_year_and_times_without_a_day_keep_their_distance() {
    for (log, hours) in [
        ("Dec 31 23:00:00 up\nJan  2 01:00:00 down", 26),
        ("2026-01-02T23:00:00+02:00 up\n01:00:00 down", 2),
        ("I0102 23:00:00.0 1 a.go:1] up\n2026/01/04 01:00:00 down", 26),
    ] {
        let times = each(log, "ts");
        assert_eq!(times[1].as_u64().unwrap() - times[0].as_u64().unwrap(), hours * DAY / 24, "{log}");
    }
}

#[test]
fn what_was_not_understood_is_counted_and_shown() {
    let (_, notes) = open("10:00:00 S0 a\n10:00:01 up\nS1 b\n10:00:02 INFO S1 has x=1, y=2\nbye");
    let expected = "of 5 lines, 2 have no peer (line 2: `up`); 2 have no time (line 3: `S1 b`); \
        1 has a `key=value` that is kept as text (line 4: `S1 has x=1, y=2`)";
    assert_eq!(notes.last().unwrap(), expected);
    assert!(open("10:00:00 S1 won term=2 role=leader").1.concat().contains("1 has a `key=value`"));
    assert!(!open("10:00:00 S1 won, term=2").1.concat().contains("of 1 line"));
    assert!(!open("10:00:00 INFO up node=1 why=a b=c d").1.concat().contains("of 1 line"));
}

#[test]
fn any_text_that_is_named_like_a_log_opens() {
    let opens = |name: &str, text: &str| {
        let path = PathBuf::from(name);
        detect_bare_log(text.as_bytes(), &Origin::new(&path, &[])).is_some()
    };
    assert!(opens("a.log", "up") && opens("a.log.1.gz", "up") && opens("nohup.out", "{\"up\":true}"));
    assert!(opens("-", "INFO up\nINFO down") && opens("-", "web | up\ndb | up"));
    assert!(!opens("a.py", "up") && !opens("a.log", "\0") && !opens("a.log", "{\"ts\":1,\"ki"));
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn each_line_shows_its_own_time_in_any_order_and_zone(
        lines in prop::collection::vec((0..3usize, 0..4usize, 0..86_400_000u64), 1..8),
        has_containers: bool,
    ) {
        let clock = |ms: u64| time::rfc3339(ms * 1_000_000)[11..23].to_owned();
        let line = |&(writer, form, ms): &(usize, usize, u64)| {
            let prefix = if has_containers { ["a-1 | ", "b-1 | ", "c-1 | "][writer] } else { "" };
            let stamp = ["2026-01-02T?Z", "2026-01-03 ? +0530", "Jan 02 ?", "?"][form].replace('?', &clock(ms));
            format!("{prefix}{stamp} INFO up\n")
        };
        let (mut events, _) = open(&lines.iter().map(line).collect::<String>());
        prop_assert!(events.is_sorted_by_key(|event| event["ts"].as_u64()));
        events.sort_by_key(|event| event["line"].as_u64());
        let expected: Value = lines.iter().map(|(.., ms)| json!([clock(*ms)])).collect();
        prop_assert_eq!(columns(&events, &["at"]), expected);
    }

    #[test]
    fn any_mix_of_headers_and_fields_is_kept(
        parts in prop::collection::vec(r#"[\[\]<>|:,"=é \t]|a-1 \| |INFO|W|0102|10:00:00|Jan 2|2026-01-02|a\.go:1|node=1|x=|, y: |\n    at |\n  |T2|lab::a:"#, 0..24),
    ) {
        let text = format!("up\n{}", parts.concat());
        prop_assert!(import(&FORMAT, &text).0.iter().all(|event| event["line"].as_u64() >= Some(1)));
    }
}
