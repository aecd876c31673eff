//! Tests waits with a timeout in programs that were killed. A task whose wait would have timed out must not be reported
//! as stuck.

use crate::testing::verdict::check;

const ALL: &str = r#"{"peerscope":1,"unit":"ns","meta":{"tasks":"all"}}"#;

#[test]
fn a_ticker_that_waits_with_a_timeout_continues() {
    let ticker = |outcome: &str, verdict: &str| {
        check(&format!(
            r#"{ALL}
            {{"ts":1,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}}
            {{"ts":2,"task":1,"kind":"cond.wait","cond":"changed","lock":"raft","src":"raft.rs:9"}}
            {{"ts":3,"task":1,"kind":"lock.release","lock":"raft","seq":1}}
            {{"ts":4,"task":1,"kind":"cond.wake","cond":"changed","lock":"raft",{outcome}"src":"raft.rs:9"}}
            {{"ts":5,"task":1,"kind":"lock.acquire","lock":"raft","seq":2}}
            {{"ts":6,"task":1,"kind":"cond.wait","cond":"changed","lock":"raft","src":"raft.rs:9"}}
            {{"ts":7,"task":1,"kind":"lock.release","lock":"raft","seq":2}}

            {verdict}
            "#
        ));
    };
    ticker(
        r#""outcome":"timeout","#,
        "gap stuck-task: the trace is truncated; later events are unknown
        gap stuck-task: a task waits where the trace is truncated and may yet continue: task 1 waits on condition `changed`, with a timeout",
    );
    // Without a timeout, it waits forever.
    ticker(
        "",
        "error stuck-task: task 1 waits on condition `changed`, and no task can end the wait
          raft.rs:9 task 1 waits on condition `changed`
        gap stuck-task: the trace is truncated; later events are unknown",
    );
}

#[test]
fn relocking_with_a_timeout_gives_up() {
    check(
        r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
        {"ts":2,"task":1,"kind":"lock.wait","lock":"raft","src":"raft.rs:9"}
        {"ts":3,"task":1,"kind":"lock.acquire","lock":"raft","outcome":"timeout","src":"raft.rs:9"}
        {"ts":4,"task":1,"kind":"lock.wait","lock":"raft","src":"raft.rs:9"}

        gap self-deadlock: the trace is truncated; later events are unknown
        "#,
    );
}

#[test]
fn a_timed_out_wait_reacquires_its_lock_without_a_timeout() {
    check(
        r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"raft","seq":1}
        {"ts":2,"task":1,"kind":"cond.wait","cond":"changed","lock":"raft","src":"raft.rs:9"}
        {"ts":3,"task":1,"kind":"lock.release","lock":"raft","seq":1}
        {"ts":4,"task":2,"kind":"lock.acquire","lock":"raft","seq":2,"src":"main.rs:1"}
        {"ts":5,"task":1,"kind":"cond.wake","cond":"changed","lock":"raft","outcome":"timeout","src":"raft.rs:9"}
        {"ts":6,"task":1,"kind":"lock.wait","lock":"raft","src":"raft.rs:9"}
        {"ts":7,"task":2,"kind":"task.join","child":1,"src":"main.rs:2"}
        {"ts":99,"task":9,"kind":"process.end","how":"exit 1"}

        error deadlock-cycle: task 1 and task 2 wait for each other: task 1 waits for lock `raft` and task 2 waits to join task 1
          main.rs:1 task 2 acquires lock `raft`
          raft.rs:9 task 1 waits for lock `raft`
          main.rs:2 task 2 waits to join task 1
        "#,
    );
}
