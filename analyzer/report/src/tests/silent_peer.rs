//! Tests when the headline calls a silent peer the root cause.

use peerscope_detect::detect::detectors::silent_peer::DETECTOR;
use peerscope_detect::testing::verdict::check;

fn edited(old: &str, new: &str) -> String {
    let (events, _) = DETECTOR.explain.trace.split_once("\n\n").unwrap();
    assert!(events.contains(old), "{old}");
    events.replace(old, new)
}

#[test]
fn followers_that_start_no_election() {
    let verdict = "error silent-peer: no election is started by peers 0 and 1 in 4 s without a leader
        raft.go:11 the silence begins
        test_test.go:9 the test fails";
    let events = edited(r#""role":"leader""#, r#""role":"follower""#);
    check(&format!("{events}\n\n{verdict}"));
    assert!(headline(&events).ends_with("first: silent-peer (cause unknown)"));
}

fn headline(events: &str) -> String {
    let report = crate::report::check(&peerscope_trace::testing::trace_from_jsonl(events), &[], &Default::default());
    crate::report::text::headline(&report, &report.groups())
}

#[test]
fn only_a_task_that_stopped_is_a_root_cause() {
    let end = r#"{"ts":5000001000,"#;
    assert!(headline(&edited(end, end)).ends_with("root cause: silent-peer at raft.go:95"));
    let busy =
        r#"{"ts":5000000000,"peer":0,"task":2,"term":1,"kind":"timer.set","timer":1,"after":100,"src":"raft.go:80"}"#;
    let returned = r#"{"ts":3000,"peer":0,"task":2,"term":1,"kind":"rpc.return","rpc":1,"outcome":"dropped"}"#;
    let events = edited(end, &format!("{busy}\n{end}"));
    let events = events.replace(r#"{"ts":1000001000,"#, &format!("{returned}\n{}", r#"{"ts":1000001000,"#));
    assert!(headline(&events).ends_with("first: silent-peer (cause unknown)"));
}
