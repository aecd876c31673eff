//! Tests hang detection for tasks that wait on sockets, and for RPCs between servers. An idle server must not be
//! reported, but two ends that wait for each other must be.

use crate::finding::Severity;
use crate::test_support::fixture::detect_all;
use crate::testing::hangs::{LATER, assert_roots};
use crate::testing::trace_from_jsonl;

const STILL: &str = r#""census_at":99"#;
const SOCKETS: &str = "1 chan.new chan=l external=true socket=listener; \
    1 chan.new chan=up external=true socket=stream reverse=down; \
    1 chan.new chan=down external=true socket=stream reverse=up; 1 task.end";

#[test]
fn an_idle_server_is_not_hung() {
    for wait in ["chan=l idle=true", "chan=up idle=true", "chan=up serving=true"] {
        assert_roots(STILL, &format!("{SOCKETS}; 2 chan.recv {wait}"), &[]);
    }
}

#[test]
fn ends_that_wait_for_each_other_are_hung_unless_a_timer_is_pending() {
    for waits in
        ["2 chan.recv chan=up serving=true; 3 chan.recv chan=down", "2 chan.send chan=up; 3 chan.send chan=down"]
    {
        let events = format!("{SOCKETS}; 4 chan.recv chan=l idle=true; {waits}");
        assert_roots(STILL, &events, &["stuck-task"]);
        assert_roots(&format!(r#"{STILL},"census_untracked":1"#), &events, &[]);
    }
}

#[test]
fn a_call_with_a_time_limit_closes_no_cycle() {
    let events = |limit: &str| format!("1 rpc.send rpc=7 {limit}; 2 rpc.recv rpc=7; 2 task.join child=1; 9 sleep");
    assert_roots(LATER, &events(""), &["deadlock-cycle"]);
    assert_roots(LATER, &events("limit=60000000000"), &[]);
}

#[test]
fn a_client_may_hold_a_lock_that_no_handler_needs() {
    let warnings = |user: u32| {
        let trace = trace_from_jsonl(&format!(
            r#"{{"peerscope":1,"unit":"ns"}}
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"m"}}
            {{"ts":2,"task":1,"kind":"rpc.send","rpc":7,"method":"GET /","protocol":"http"}}
            {{"ts":3,"task":2,"peer":"s","kind":"rpc.recv","rpc":7}}
            {{"ts":4,"task":2,"peer":"s","kind":"rpc.reply","rpc":7}}
            {{"ts":5,"task":1,"kind":"rpc.return","rpc":7}}
            {{"ts":6,"task":1,"kind":"lock.release","lock":"m"}}
            {{"ts":7,"task":{user},"kind":"lock.acquire","lock":"m"}}
            {{"ts":8,"task":{user},"kind":"lock.release","lock":"m"}}"#
        ));
        let findings = detect_all(&trace, &[]).findings;
        findings.iter().filter(|it| it.finding.severity() != Severity::Info).map(|it| it.detector).collect::<Vec<_>>()
    };
    assert_eq!(warnings(2), ["lock-held-across-rpc"]);
    assert_eq!(warnings(3), [""; 0]);
}
