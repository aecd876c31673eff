//! Tests of the importers for plain-text logs, and of the user-defined rules that map log lines to events.

mod authors;
mod choices;
mod servers;
mod structured;

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::formats::PLAIN as FORMAT;
use crate::rules::{Rule, RuleBudget, RuleError};
use crate::test_support::{import, import_with};
use crate::{MAX_LINE, detect, time};

fn rule(table: Value) -> Result<Rule, RuleError> {
    Rule::new(table.as_object().unwrap().clone())
}

fn parse_time(text: &str) -> Option<(u64, &str)> {
    time::Stamp::parse(text).map(|(stamp, rest)| (stamp.nanos, rest))
}

fn leader_rule() -> Rule {
    rule(json!({"pattern": r"^S(?<peer>\d+) leads T(?<term>\d+)", "kind": "role", "role": "leader"})).unwrap()
}

fn columns(events: &[Value], names: &[&str]) -> Value {
    events.iter().map(|event| names.iter().map(|&name| event[name].clone()).collect::<Value>()).collect()
}

fn in_each_format(message: &str) -> [(&'static str, String); 7] {
    let time = "2026-01-02T10:00:00.5Z";
    [
        ("go-log", format!("2026/01/02 10:00:00 {message}")),
        ("go-log", format!("\u{feff}10:00:00.000123 raft.go:7: {message}\r\n")),
        ("dslogs", format!("\x1b[1;31m003012 RAFT LEAD {message}\x1b[0m")),
        ("dslogs", format!("003012 {message}")),
        ("env-logger", format!("[{time} INFO  lab::raft src/raft.rs:7] {message}")),
        ("tracing", format!("{time}  INFO main ThreadId(01) lab::raft: src/raft.rs:7: {message}")),
        ("tracing-json", json!({"timestamp": time, "level": "INFO", "fields": {"message": message}}).to_string()),
    ]
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn text_is_kept_and_only_rules_make_events(peer in 0..99u64, term in 0..100_000u64, tail in "[a-zé界{}:\" ]{0,20}x") {
        let message = format!("S{peer} leads T{term} {tail}");
        let (template, rules) = (message.replace('{', "{{").replace('}', "}}"), [leader_rule()]);
        for (name, line) in in_each_format(&message) {
            let format = detect(line.as_bytes(), &[]).unwrap();
            prop_assert_eq!(format.name, name);
            let (events, summary) = import(format, &line);
            let names = ["kind", "peer", "term", "guessed_term", "msg"];
            prop_assert_eq!(columns(&events, &names), json!([["log", peer, null, term, template]]));
            prop_assert!(summary.gaps.is_empty() && summary.notes[0].starts_with("guessed peers"));
            let (events, summary) = import_with(format, &line, &rules);
            prop_assert_eq!(columns(&events, &names), json!([["role", peer, term, null, null]]));
            prop_assert!(summary.gaps.is_empty() && summary.notes[0].ends_with("matched 1 line"));
        }
    }

    #[test]
    fn a_damaged_line_is_still_one_log_event(at in 0..90usize, noise in "\\PC{1,4}") {
        for (_, mut line) in in_each_format("S1 leads T2") {
            line.insert_str(line.floor_char_boundary(at.min(line.trim_end().len())), &noise);
            let events = columns(&import(&FORMAT, &line).0, &["kind", "line"]);
            let is_damaged_json = line.contains('{') && events == json!([["lost", 1], ["log", 1]]);
            prop_assert!(is_damaged_json || events == json!([["log", 1]]), "{events}");
        }
    }

    #[test]
    fn timestamps_round_trip(nanos in 0..9_000_000_000_000_000_000u64) {
        let text = time::rfc3339(nanos);
        prop_assert_eq!(parse_time(&text), Some((nanos, "")));
    }
}

#[test]
fn timestamps_respect_zones() {
    for text in ["2001-09-09T01:46:40Z", "2001/09/09 09:46:40.000 +08:00", "2001-09-08T18:46:40,0-0700"] {
        assert_eq!(parse_time(text), Some((1_000_000_000_000_000_000, "")), "{text}");
    }
}

#[test]
fn time_advances_despite_jitter_and_midnight() {
    let (events, summary) = import(&FORMAT, "23:59:59 a\n23:59:58 b\n00:00:00 c");
    assert!(!summary.notes.concat().contains("backwards"));
    let before = time::DAY - 1_000_000_000;
    assert_eq!(columns(&events, &["ts"]), json!([[before], [before], [time::DAY]]));
}

#[test]
fn guesses_follow_common_conventions() {
    for text in [
        "[Server 1] term=2",
        "L[1] to F[0], Term:[2]",
        "T2 S1 -> S0",
        "[1] prevLogTerm 7, currentTerm: 2",
        "node.id=1 term=2",
    ] {
        assert_eq!(columns(&import(&FORMAT, text).0, &["peer", "guessed_term"]), json!([[1, 2]]), "{text}");
    }
    for text in ["entries 3", "S2831172116 failed", "server 10.0.0.1", "10.0.0.1 connected", "moved partition.id=3"] {
        assert_eq!(import(&FORMAT, text).0[0]["peer"], Value::Null, "{text}");
    }
}

#[test]
fn structured_fields_become_events() {
    for line in [
        r#"0.5s  INFO run:node{peer=1 term=1}:tick: lab: won role=Leader why="a b" term=2 voted_for=Some(1)"#,
        "INFO Connection{peer=Server}: lab: won peer_id=1 role=Leader term=2 voted_for=1",
        "[INFO  lab] won node=1 peer=0 state=leader term=2 voted_for=1",
        r#"{"level":"INFO","message":"won","role":"Leader","term":2,"voted_for":"Some(1)","spans":[{"me":1}]}"#,
    ] {
        let found = columns(&import(&FORMAT, line).0, &["peer", "term", "role", "for"]);
        assert_eq!(found, json!([[1, 2, "leader", null], [1, 2, null, 1]]), "{line}");
    }
    for line in ["INFO lab: S1 role=Leader term=2", "INFO node{peer=1 role=Leader}: lab: request term=2"] {
        assert_eq!(import(&FORMAT, line).0[0]["kind"], "log", "{line}");
    }
}

#[test]
fn bridged_records_keep_their_origin() {
    for bridge in ["log", "slog"] {
        let line =
            r#"{"level":"INFO","fields":{"message":"up","X.target":"raft","X.file":"a.rs","X.line":7},"target":"X"}"#;
        let found = columns(&import(&FORMAT, &line.replace('X', bridge)).0, &["msg", "topic", "src"]);
        assert_eq!(found, json!([["up", "raft", "a.rs:7"]]), "{bridge}");
    }
}

#[test]
fn rules_never_use_a_guess() {
    let rules = [rule(json!({"pattern": "leads", "kind": "role", "role": "leader"})).unwrap(), leader_rule()];
    let (events, summary) = import_with(&FORMAT, "node 1 leads term 2", &rules);
    assert_eq!(columns(&events, &["kind", "peer", "term"]), json!([["role", null, null]]));
    assert!(summary.gaps[0].starts_with("rule 2") && summary.gaps[0].contains("matched 0 lines"));
}

#[test]
fn invalid_rules_name_the_problem() {
    for (table, expected) in [
        (json!({"kind": "role"}), "missing `pattern`"),
        (json!({"pattern": "(", "kind": "role"}), "unclosed group"),
        (json!({"pattern": "a", "kind": "leader"}), "invalid `kind` `leader`"),
        (json!({"pattern": "(?<node>.)", "kind": "role"}), "invalid field `node`"),
        (json!({"pattern": "a", "kind": "lock.aquire"}), "did you mean `lock.acquire`?"),
        (json!({"pattern": "a", "kind": "Comit"}), "did you mean `commit`?"),
        (json!({"pattern": "a", "kind": "2pc."}), "such as `2pc.decide`"),
        (json!({"pattern": "(?<ts>.)", "kind": "2pc.send"}), "invalid field `ts`"),
    ] {
        assert!(rule(table).unwrap_err().to_string().contains(expected), "{expected}");
    }
}

#[test]
fn each_run_of_a_test_has_its_own_scope() {
    for (run, name) in [
        ("=== RUN   A\nS0 leads T1\n--- PASS: A (1s)\nS1 leads T1\n", "A"),
        ("Test (2A): a ...\nS0 leads T1\n  ... Passed --\n", "Test (2A): a"),
        ("test a ... S0 leads T1\nok\n", "a"),
    ] {
        let (mut events, _) = import_with(&FORMAT, &run.repeat(2), &[leader_rule()]);
        events.retain(|event| event["kind"] == "role");
        assert_eq!(columns(&events, &["test"]), json!([[name], [format!("{name}#2")]]));
    }
}

#[test]
fn a_failure_is_reported_once() {
    for (text, why) in [
        ("--- FAIL: A (1s)\n    a.go:1: no\nFAIL\tlab\t1.0s", json!("a.go:1: no")),
        ("=== RUN   A\n    a.go:1: no\n--- FAIL: A (1s)", json!("a.go:1: no")),
        ("Test: a ...\napply error: x\nexit status 1\nFAIL\tlab\t1.0s", json!("apply error: x")),
        ("test a ... FAILED\ntest result: FAILED. 0 passed", Value::Null),
    ] {
        let (mut events, _) = import(&FORMAT, text);
        events.retain(|event| event["verdict"] == "fail");
        assert_eq!(columns(&events, &["why"]), json!([[why]]), "{text}");
    }
}

#[test]
fn an_overlong_line_is_skipped_and_reported() {
    let (events, summary) = import(&FORMAT, &format!("{}\nnext", "x".repeat(MAX_LINE + 9)));
    assert_eq!(columns(&events, &["line", "msg"]), json!([[2, "next"]]));
    assert!(summary.gaps.contains(&"line 1: longer than 8 MiB; skipped".to_owned()));
}

#[test]
fn carriage_returns_alone_end_lines() {
    let (events, _) = import(&FORMAT, "10:00:00 a\r[10:00:01][INFO] b\r");
    assert_eq!(columns(&events, &["line", "msg"]), json!([[1, "a"], [2, "b"]]));
}

#[test]
fn lines_before_the_first_banner_belong_to_its_test() {
    let banner = "Test (2A): a ...\n10:00:01 S1 leads T2\n";
    for (before, test) in [("", json!("Test (2A): a")), ("  ... Passed --\n", Value::Null)] {
        let (mut events, _) =
            import_with(&FORMAT, &format!("10:00:00 S0 leads T1\n{before}{banner}"), &[leader_rule()]);
        events.retain(|event| event["kind"] == "role");
        assert_eq!(columns(&events, &["test"]), json!([[test], ["Test (2A): a"]]));
    }
}

#[test]
fn an_interrupted_log_says_so() {
    let record = |action, test, output| json!({"Action": action, "Package": "lab", "Test": test, "Output": output});
    let json = [record("run", "A", ""), record("output", "A", "signal: interrupt\n"), record("fail", "", "")];
    for (text, failures) in [
        ("Test: a ...\n^Csignal: interrupt\nFAIL\tlab\t4.1s", 1),
        ("=== RUN   A\n    a.go:1: note\nsignal: killed\nFAIL\tlab\t4.1s", 1),
        (&json.map(|record| record.to_string()).join("\n"), 1),
        ("Cancelling due to interrupt: 1 test still running\nSIGINT [ 1.8s] lab a\nerror: test run failed", 1),
        ("running 1 test\ntest a ... ^C", 0),
        ("10:00:00 up\n^C", 0),
    ] {
        let (mut events, summary) = import(detect(text.as_bytes(), &[]).unwrap(), text);
        assert!(summary.gaps[0].contains("the run was interrupted"), "{text}: {summary:?}");
        events.retain(|event| event["verdict"] == "fail");
        assert_eq!(events.len(), failures, "{text}");
        assert!(events.iter().all(|event| event["why"].as_str().unwrap().contains("interrupted")), "{events:?}");
    }
}

#[test]
fn rules_share_one_budget() {
    let table = |pattern: &str| json!({"pattern": pattern, "kind": "role"}).as_object().unwrap().clone();
    let accepted = |pattern| {
        let mut budget = RuleBudget { remaining: 1 << 20 };
        (0..99).position(|_| budget.compile(table(pattern)).is_err_and(|it| it.to_string().contains("together")))
    };
    assert_eq!([accepted("a"), accepted("[ab]{9000}")].map(|count| count.unwrap() > 8), [true, false]);
}

#[test]
fn each_failed_test_in_a_summary_of_gotestsum_is_reported_once() {
    let log = "=== FAIL: kv TestTable/empty (0.00s)\n    a_test.go:20: no row\n    --- FAIL: TestTable/empty (0.00s)\n\n\
        === FAIL: kv TestTable (0.00s)\n\n=== FAIL: kv TestExpiry (0.01s)\n    a_test.go:41: cached\n";
    let mut events = import(&FORMAT, log).0;
    events.retain(|event| event["kind"] == "test.end");
    let expected = json!([["TestTable/empty", "a_test.go:20: no row"], ["TestExpiry", "a_test.go:41: cached"]]);
    assert_eq!(columns(&events, &["name", "why"]), expected);
}

#[test]
fn a_rule_makes_events_of_an_own_kind() {
    let table = json!({"pattern": r"S(?<peer>\d+) commits (?<txn>\d+)", "kind": "2pc.decide", "commit": true});
    let (events, _) = import_with(&FORMAT, "S1 commits 7", &[rule(table).unwrap()]);
    let found = columns(&events, &["kind", "topic", "peer", "txn", "commit"]);
    assert_eq!(found, json!([["2pc.decide", "2pc", 1, 7, true]]));
}

#[test]
fn lines_before_the_first_timestamp_take_its_time() {
    let long = format!("{}\n", "x".repeat(1 << 20));
    for banner in ["Test (3A): initial election ...\n", "starting\n", "=== RUN   TestA\nstarting\n", &long] {
        let (events, _) = import(&FORMAT, &format!("{banner}15:00:00.000100 S0 starts\n15:00:02.000100 S0 leads\n"));
        let times: Vec<_> = events.iter().map(|event| event["ts"].as_u64().unwrap()).collect();
        assert!(times.len() > 2 && times.is_sorted());
        assert_eq!(times[times.len() - 1] - times[0], 2_000_000_000);
    }
}

#[test]
fn a_failed_test_has_its_go_name_its_duration_and_its_first_failure() {
    for (start, messages, why) in [
        ("Test: a (4B) ...", "    a.go:4: no x\n    a.go:9: failure", "a.go:4: no x"),
        ("", "    a.go:1: seed 7\n    a.go:4: got 1, want 2\n    a.go:9: cleaning up", "a.go:4: got 1, want 2"),
        ("", "    a.go:1: seed 7\n    a.go:4: no x", "a.go:4: no x"),
    ] {
        let mut events = import(&FORMAT, &format!("{start}\n--- FAIL: TestA4B (6.83s)\n{messages}\n")).0;
        events.retain(|event| event["kind"] == "test.end");
        assert_eq!(columns(&events, &["name", "duration_ms", "src", "why"]), json!([["TestA4B", 6830, "a.go:4", why]]));
    }
}

#[test]
fn a_time_that_goes_backwards_is_noted() {
    for date in ["", "2024/01/02 "] {
        let summary = import(&FORMAT, &format!("{date}15:04:10 S1 a\n{date}15:04:00 S2 a")).1;
        assert!(summary.notes[0].starts_with("line 2: the time goes backwards"), "{summary:?}");
    }
}
