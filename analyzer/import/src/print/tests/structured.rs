//! Tests the reader of structured logs on the layouts that the libraries document.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::{FORMAT, columns, import};
use crate::detect;

/// A warning of peer `node` at a.go:7, with the JSON string `message` and the fields `txn` and `why`.
fn in_each_layout(node: u64, message: &str, txn: i64, why: &str) -> Vec<(&'static str, String)> {
    let time = "2026-01-02T10:00:00.5Z";
    let quoted = Value::from(message);
    let why = Value::from(why);
    let object = format!(r#""node":{node},"txn":{txn},"why":{why}"#);
    let pairs = format!("node={node} txn={txn} why={why}");
    let source = r#"{"function":"main.f","file":"a.go","line":7}"#;
    vec![
        // slog
        ("json-log", format!(r#"{{"time":"{time}","level":"WARN","source":{source},"msg":{quoted},{object}}}"#)),
        ("key-value-log", format!("time={time} level=WARN+1 source=a.go:7 msg={quoted} {pairs}")),
        ("tracing", format!("2026/01/02 10:00:00 a.go:7: WARN {message} {pairs}")),
        // zap
        ("json-log", format!(r#"{{"level":"warn","ts":1767348000.5,"caller":"a.go:7","msg":{quoted},{object}}}"#)),
        ("tracing", format!("2026-01-02T10:00:00.500+0100\tWARN\traft\ta.go:7\t{message}\t{{{object}}}")),
        ("tracing", format!("1.7673480005e+09\twarn\ta.go:7\t{message}\t{{{object}}}")),
        // zerolog
        (
            "json-log",
            format!(r#"{{"level":"warn",{object},"time":1767348000500,"caller":"a.go:7","message":{quoted}}}"#),
        ),
        ("tracing", format!("10:00AM WRN a.go:7 > {message} {pairs}")),
        // logrus
        ("json-log", format!(r#"{{"file":"a.go:7","level":"warning","msg":{quoted},{object},"time":"{time}"}}"#)),
        ("key-value-log", format!(r#"time="{time}" level=warning msg={quoted} file="a.go:7" {pairs}"#)),
        // tracing
        ("tracing", format!("{time}  WARN lab: a.go:7: {message} {pairs}")),
        (
            "tracing-json",
            format!(
                r#"{{"timestamp":"{time}","level":"WARN","fields":{{"message":{quoted},{object}}},"filename":"a.go","line_number":7}}"#
            ),
        ),
    ]
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn every_layout_gives_the_same_line(node in 0..999u64, message in "[a-zé界]{1,6}( [a-z]{1,6}){0,2}", txn: i64, why in "\\PC{0,12}") {
        for (name, line) in in_each_layout(node, &message, txn, &why) {
            let format = detect(line.as_bytes(), &[]).unwrap();
            prop_assert_eq!(format.name, name, "{}", line);
            let (events, summary) = import(format, &line);
            let expected = json!([["log", node, "warn", "a.go:7", {"node": node, "txn": txn, "why": why}]]);
            prop_assert_eq!(columns(&events, &["kind", "peer", "level", "src", "args"]), expected, "{}", line);
            let text = events[0]["msg"].as_str().unwrap();
            prop_assert!(text.starts_with(&format!("{message} node={node} txn={txn} why=")), "{}", text);
            prop_assert!(summary.gaps.is_empty());
        }
    }

    #[test]
    fn a_truncated_line_is_kept(at in 1..140usize) {
        for (_, line) in in_each_layout(1, "decided", 7, "é \" b") {
            let events = import(&FORMAT, &line[..line.floor_char_boundary(at)]).0;
            prop_assert_eq!(&events.last().unwrap()["kind"], "log");
        }
    }
}

#[test]
fn a_time_may_be_a_date_or_a_number_in_any_unit() {
    for [first, second] in [
        ["\"2014-03-10 19:57:38.5 -0400 EDT\"", "\"2014-03-10 19:57:40 -0400 EDT\""],
        ["1767348000.5", "1767348002"],
        ["1767348000500", "1767348002000"],
        ["1767348000500000", "1767348002000000"],
        ["1767348000500000000", "1767348002000000000"],
    ] {
        let log = [first, second].map(|time| format!("{{\"time\":{time},\"msg\":\"m\"}}\n")).concat();
        assert_eq!(columns(&import(&FORMAT, &log).0, &["ts"]), json!([[0], [1_500_000_000]]), "{first}");
    }
}

#[test]
fn a_line_may_lack_a_message_and_name_its_topic() {
    for line in [r#"{"level":"debug","topic":"decide","time":1562212768}"#, "DEBU[0003] topic=decide"] {
        let found = columns(&import(&FORMAT, line).0, &["level", "topic", "msg"]);
        assert_eq!(found, json!([["debug", "decide", "topic=decide"]]), "{line}");
    }
}

#[test]
fn a_trace_and_other_data_are_not_logs() {
    for line in
        [r#"{"ts":1,"kind":"2pc.vote","msg":"m"}"#, r#"{"ts":1,"type":"log","msg":"m"}"#, r#"{"msg":"m"}"#, "a=1 b=2"]
    {
        assert!(detect(line.as_bytes(), &[]).is_none(), "{line}");
    }
}

#[test]
fn a_damaged_record_is_reported() {
    let summary = import(&FORMAT, "{\"time\":1,\"msg\":\"a\"}\n{\"time\":2,\"msg\":\"b\n{\"time\":3}").1;
    assert_eq!(summary.gaps, ["line 2: invalid JSON log record; kept as text"]);
}

#[test]
fn a_role_that_every_line_repeats_is_one_event() {
    let log = [1, 1, 2].map(|term| format!("level=INFO msg=m node=1 state=leader currentTerm={term}\n")).concat();
    let found = columns(&import(&FORMAT, &log).0, &["kind", "term", "guessed_term"]);
    assert_eq!(found, json!([["role", 1, null], ["log", null, 1], ["role", 2, null]]));
}

#[test]
fn a_record_may_have_a_field_called_kind() {
    let line = r#"{"level":"info","ts":1704179045.2,"msg":"recv","kind":"MsgApp"}"#;
    assert_eq!(detect(line.as_bytes(), &[]).unwrap().name, "json-log");
    assert!(detect(line.replace("MsgApp", "log").as_bytes(), &[]).is_none());
}

#[test]
fn no_text_hides_the_fields_of_a_line() {
    for line in [
        "3:04PM INF smile :( node=1",
        r#"3:04PM INF 5" disk node=1 why="a b""#,
        r#"3:04PM INF say "hi node=1"#,
        "3:04PM INF m node=1 !BADKEY=odd",
        r#"3:04PM INF m node=1 "my key"=5"#,
        "2024/01/02\u{a0}15:04:05\u{a0}INFO\u{a0}m\u{a0}node=1",
        r#"{"level":"info","node":1}"#,
        r#"{"time":1494567715,"node":1}"#,
    ] {
        let event = &import(&FORMAT, line).0[0];
        assert_eq!([&event["peer"], &event["args"]["node"]], [1, 1], "{line}");
    }
}

#[test]
fn a_role_keeps_the_other_fields_of_its_line_once() {
    for start in ["level=INFO msg=decide", "3:04PM INF decide"] {
        let events = import(&FORMAT, &format!("{start} txn=1 peer=2 role=Follower term=3 voted_for=1")).0;
        let expected = json!([["role", "decide", {"txn": 1, "voted_for": 1}], ["vote", null, null]]);
        assert_eq!(columns(&events, &["kind", "text", "args"]), expected, "{start}");
    }
}

#[test]
fn the_names_of_tracing_delete_no_other_field() {
    for (line, expected) in [
        (r#"{"level":"debug","target":"n3","filename":"wal","message":"m"}"#, "m target=n3 filename=wal"),
        (r#"{"level":"debug","fields":[1],"node":2,"message":"m"}"#, "m fields=[1] node=2"),
        (r#"{"level":"debug","fields":{"a":1},"node":2,"message":"m"}"#, r#"m fields={{"a":1}} node=2"#),
        (r#"{"level":"INFO","fields":{"message":"m","msg":"Beat"},"node":2,"target":"t"}"#, "m msg=Beat node=2"),
    ] {
        assert_eq!(import(&FORMAT, line).0[0]["msg"], expected);
    }
}

#[test]
fn only_tracing_has_a_target_before_the_message() {
    for (start, topic, message) in [
        ("2024/01/02 15:04:05 ERROR raft", None, "raft: slow"),
        ("3:04PM WRN raft", None, "raft: slow"),
        ("2024-01-02T15:04:05Z WRN raft", None, "raft: slow"),
        ("2024-01-02T15:04:05.1Z WARN raft", Some("raft"), "slow"),
        ("15:04:05 WARN lab::raft", Some("lab::raft"), "slow"),
    ] {
        let events = import(&FORMAT, &format!("{start}: slow")).0;
        assert_eq!(columns(&events, &["topic", "msg"]), json!([[topic, message]]), "{start}");
    }
}

#[test]
fn a_field_is_not_taken_for_a_scope_a_term_or_a_lost_event() {
    let of_lines = |lines: &[&str], name| {
        let log: String = lines.iter().map(|fields| format!("level=INFO msg=m node=1 {fields}\n")).collect();
        Value::from_iter(import(&FORMAT, &log).0.iter().map(|event| event[name].clone()))
    };
    assert_eq!(of_lines(&["shard=4", "shard=5", "test=foo"], "cluster"), json!([null, null, null]));
    assert_eq!(of_lines(&["", "test=foo"], "test"), json!([null, null]));
    assert_eq!(of_lines(&["shard=4", "shard=5"], "cluster"), json!([4, 5]));
    assert_eq!(of_lines(&["term=1", "t=3", "myTerm=2"], "guessed_term"), json!([1, 1, 2]));
    assert_eq!(of_lines(&["role=proposer term=1"], "kind"), json!(["log"]));
    assert_eq!(of_lines(&["role=chief term=1", "role=leader term=2"], "kind"), json!(["lost", "log", "role"]));
}
