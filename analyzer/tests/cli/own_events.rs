//! Tests how the commands treat the user's own kinds of events, from traces and from plain logs.

use super::common::{Folder, peerscope};

#[test]
fn a_plain_log_is_checked_by_rules_and_lasts_as_long_as_its_lines() {
    let folder = Folder::new();
    let log = folder.file("a.log", "Test (3A): two ...\n15:00:00.0001 S0 commits 7\n15:00:02.0001 S1 aborts 7\nPASS\n");
    let rules = r#"rule = [
        { pattern = 'S(?<peer>\d) (?<verb>\w+) (?<txn>\d)', kind = "2pc.decide" },
        { name = "one-decision", each = "topic:2pc", per = ["txn"], same = "verb" },
    ]"#;
    let run = peerscope(&["check", "--settings", &folder.file("rules.toml", rules), &log]);
    assert!(run.out.contains("error [one-decision/1]"), "{}{}", run.out, run.err);
    assert!(!run.err.contains("unknown event kind"), "{}", run.err);
    assert!(peerscope(&["info", &log]).out.contains("in 2000.000 ms"));
}

#[test]
fn an_own_event_does_not_end_the_wait_for_a_reply() {
    let trace = r#"{"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Prepare","to":1}
        {"ts":2,"peer":0,"task":1,"kind":"KIND"}"#;
    for (kind, waits) in [("2pc.waiting", true), ("rpc.finished", false)] {
        let run = peerscope(&["stuck", &Folder::new().file("a.jsonl", trace.replace("KIND", kind))]);
        assert_eq!(run.out.contains("Prepare"), waits, "{}", run.out);
    }
}

#[test]
fn a_go_node_is_one_peer_inside_and_outside_its_server() {
    let folder = Folder::new();
    let trace = r#"{"peerscope":1,"meta":{"language":"go"}}
        {"ts":1,"task":1,"kind":"log","topic":"decide","msg":"m","args":{"peer":5}}
        {"ts":2,"task":2,"peer":"s0","kind":"log","topic":"decide","msg":"m","args":{"peer":5}}"#;
    let rules = r#"rule = [{ name = "once", each = "topic:decide", per = ["peer"], at_most = 1 }]"#;
    let run = peerscope(&["check", "--settings", &folder.file("rules.toml", rules), &folder.file("a.jsonl", trace)]);
    assert!(run.out.contains("error [once/1]"), "{}{}", run.out, run.err);
}
