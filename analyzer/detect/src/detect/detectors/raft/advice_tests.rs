//! Tests that a piece of advice appears if the trace shows its premise, and that the same detector is silent otherwise.

use crate::test_support::fixture::{END, detect_all};
use crate::testing::trace_from_jsonl;

/// Checks the advice of `detector` for each `(text, advice)`, with `text` in place of the `?` in `events`. An empty
/// `advice` stands for none.
#[track_caller]
fn check(detector: &str, events: &str, cases: &[(&str, &str)]) {
    for (text, advice) in cases {
        let found = detect_all(&trace_from_jsonl(&format!("{}\n{END}", events.replace('?', text))), &[]).findings;
        let own = found.iter().find(|it| it.detector == detector);
        let fix = &own.unwrap_or_else(|| panic!("no finding with `{text}`")).finding.fix;
        assert!(fix.contains(advice) && fix.is_empty() == advice.is_empty(), "with `{text}`: `{fix}`");
    }
}

fn events_of(example: &str) -> &str {
    example.split_once("\n\n").unwrap().0
}

#[test]
fn a_vote_that_is_cleared() {
    let events = r#"{"ts":1,"peer":2,"term":3,"kind":"vote","for":0}
        {"ts":2,"peer":2,"term":3,"kind":"vote","for":?}
        {"ts":3,"peer":2,"term":3,"kind":"vote","for":1}"#;
    check("double-vote", events, &[("null", "clear votedFor only"), ("0", "")]);
}

#[test]
fn a_reply_to_a_request_of_an_earlier_term() {
    let events = r#"{"ts":1,"peer":0,"task":1,"term":1,"kind":"role","role":"candidate"}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"rpc.send","rpc":1,"method":"RequestVote","to":1}
        {"ts":3,"peer":1,"task":2,"term":1,"kind":"rpc.recv","rpc":1,"from":0}
        {"ts":4,"peer":1,"task":2,"term":1,"kind":"rpc.reply","rpc":1,"granted":true}
        {"ts":5,"peer":0,"task":1,"term":?,"kind":"role","role":"follower"}
        {"ts":6,"peer":0,"task":1,"term":?,"kind":"rpc.return","rpc":1,"from":1}
        {"ts":7,"peer":0,"task":1,"term":?,"kind":"reply.used","rpc":1}"#;
    check("stale-reply-acted-on", events, &[("2", "keep the term of the request"), ("1", "")]);
}

#[test]
fn a_sender_that_waits_for_a_reply() {
    let connect = r#"{"ts":1000001000,"#;
    let events =
        events_of(include_str!("liveness/examples/silent_peer.txt")).replace(connect, &format!("?\n{connect}"));
    let ends = r#"{"ts":3000,"peer":0,"task":2,"kind":"task.end","how":"ok"}"#;
    check("silent-peer", &events, &[("", "a task of its own"), (ends, "")]);
}

#[test]
fn a_step_that_follows_a_sleep() {
    let events =
        events_of(include_str!("liveness/examples/slow_operations.txt")).replace(r#""kind":"sleep""#, r#""kind":"?""#);
    check("slow-operations", &events, &[("sleep", "wake the task"), ("log", "")]);
}

#[test]
fn a_commit_beyond_the_request() {
    let events = r#"{"ts":1,"peer":2,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":2,"peer":2,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
        {"ts":3,"peer":2,"term":2,"kind":"rpc.recv","rpc":2,"from":0,"method":"AppendEntries","prev_index":0,"count":1}
        {"ts":4,"peer":2,"term":2,"kind":"commit","index":?}
        {"ts":5,"peer":2,"term":2,"kind":"rpc.reply","rpc":2,"success":true}"#;
    check("commit-beyond-log", events, &[("2", "limit commitIndex"), ("3", "")]);
}

#[test]
fn a_commit_index_or_a_committed_entry_that_a_snapshot_takes_back() {
    let events = r#"{"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1}]}
        {"ts":2,"peer":1,"term":1,"kind":"commit","index":2}
        {"ts":3,"peer":1,"term":1,"kind":"rpc.recv","rpc":1,"method":"?"}
        {"ts":4,"peer":1,"term":1,STEP}
        {"ts":5,"peer":1,"term":1,"kind":"rpc.reply","rpc":1}"#;
    let cases = [("InstallSnapshot", "ignore a snapshot"), ("AppendEntries", "")];
    check("commit-regression", &events.replace("STEP", r#""kind":"commit","index":1"#), &cases);
    check("committed-entry-lost", &events.replace("STEP", r#""kind":"log.truncate","from":2"#), &cases);
}

#[test]
fn a_match_index_from_the_leaders_log_or_from_its_election() {
    let events = r#"{"ts":0,"peer":0,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":0,"peer":0,"term":1,"kind":"role","role":"follower"}
        {"ts":1,"peer":0,"term":2,"kind":"log.append","first":1,"entries":[{"term":2},{"term":2},{"term":2}]}
        {"ts":2,"peer":0,"term":2,"kind":"rpc.send","rpc":1,"method":"AppendEntries","to":1,"prev_index":0,"count":1}
        {"ts":3,"peer":0,"term":2,"kind":"rpc.return","rpc":1,"from":1,"success":true}
        ?"#;
    let sets = |index| format!(r#"{{"ts":4,"peer":0,"term":2,"kind":"progress","of":1,"match":{index}}}"#);
    let elected = r#"{"ts":4,"peer":0,"term":3,"kind":"lock.acquire","lock":1}
        {"ts":5,"peer":0,"term":3,"kind":"role","role":"leader"}
        {"ts":6,"peer":0,"term":3,"kind":"progress","of":1,"match":3}
        {"ts":7,"peer":0,"term":3,"kind":"lock.release","lock":1}"#;
    let cases = [(&*sets(3), "the leader's own log"), (&sets(2), ""), (elected, "after each election")];
    check("stale-index-from-reply", events, &cases);
}

#[test]
fn a_write_without_the_vote() {
    let events = r#"{"ts":1,"peer":2,"term":2,"kind":"term"}
        {"ts":2,"peer":2,"term":3,"kind":"vote","for":0}
        {"ts":3,"peer":2,"term":3,"kind":"rpc.reply","rpc":1,"to":0,"granted":true}
        {"ts":4,"peer":2,"term":3,"kind":"persist","durable_term":3,"vote":?}"#;
    check("answer-before-persist", events, &[("-1", "include votedFor"), ("0", "")]);
}

#[test]
fn an_entry_that_is_applied_too_late() {
    let events = r#"{"peerscope":1,"meta":{"language":"go"}}
        {"ts":1,"peer":0,"term":1,?}
        {"ts":2,"peer":0,"task":1,"term":1,"kind":"apply","index":1}"#;
    let cases = [
        (r#""task":2,"kind":"apply","index":2"#, "from one task"),
        (r#""task":1,"kind":"apply","index":2"#, ""),
        (r#""task":1,"kind":"snapshot","how":"installed","last_index":2"#, "deliver snapshots and entries"),
        (r#""task":1,"kind":"snapshot","how":"installed","last_index":2,"restored":true"#, "set lastApplied"),
    ];
    check("apply-repeated", events, &cases);
}

#[test]
fn entries_that_are_skipped() {
    let events = r#"{"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{},{},{}]}
        {"ts":1,"peer":1,"term":1,"kind":"log.append","first":1,"entries":[{},{},{}]}
        {"ts":2,"peer":0,"term":1,"kind":"apply","index":1}
        {"ts":2,"peer":0,"term":1,"kind":"apply","index":2}
        {"ts":3,"peer":1,"term":1,"kind":"apply","index":1}
        ?
        {"ts":5,"peer":1,"term":1,"kind":"apply","index":3}"#;
    let old_snapshot = r#"{"ts":4,"peer":1,"term":1,"kind":"apply","index":2}
        {"ts":4,"peer":1,"term":1,"kind":"snapshot","how":"installed","last_index":1}"#;
    let restored = r#"{"ts":4,"peer":1,"kind":"log","topic":"state","msg":"restarts","restored_applied":2}"#;
    check("apply-gap", events, &[(old_snapshot, "deliver snapshots"), (restored, "lastApplied is volatile"), ("", "")]);
}
