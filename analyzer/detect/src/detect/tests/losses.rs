//! Tests the detectors on traces with lost events.
//!
//! A detector must not conclude that something never happened if it could be among those events, such as a reply, a
//! poll, an election or a synchronization.

use crate::testing::verdict::check;

const END: &str = r#"{"ts":9999,"kind":"process.end","how":"exit 0"}"#;
/// A loss that names no task, so it may have affected any task.
const LOST: &str = r#"{"ts":50,"kind":"lost","events":9}"#;
const WHY: &str = "events of unknown peers were lost while recording";

/// Checks that `begin` followed by `end` gives `finding`, but not if events were lost between the two.
fn only_if_whole(begin: &str, end: &str, name: &str, finding: &str) {
    check(&format!("{begin}\n{end}\n{END}\n\n{finding}"));
    check(&format!("{begin}\n{LOST}\n{end}\n{END}\n\ngap {name}: {WHY}"));
}

#[test]
fn a_loss_may_hide_a_reply() {
    only_if_whole(
        r#"
        {"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Append","to":1}
        {"ts":2,"peer":1,"task":2,"kind":"rpc.recv","rpc":1}
        {"ts":3,"peer":1,"task":2,"kind":"rpc.reply","rpc":1}
        {"ts":4,"peer":0,"task":1,"kind":"rpc.return","rpc":1}
        {"ts":5,"peer":0,"task":1,"kind":"rpc.send","rpc":2,"method":"Append","to":1,"src":"raft.rs:10"}
        {"ts":6,"peer":1,"task":3,"kind":"rpc.recv","rpc":2,"src":"raft.rs:80"}"#,
        r#"{"ts":60,"peer":1,"task":3,"kind":"task.end","how":"ok","src":"raft.rs:99"}"#,
        "unanswered-rpc",
        "error unanswered-rpc: peer 1 never replies to Append from peer 0, whose call has not returned: the handler has exited
           raft.rs:10 task 1 of peer 0 sends Append
           raft.rs:80 task 3 of peer 1 starts handling Append
           raft.rs:99 task 3 of peer 1 exits without replying",
    );
}

#[test]
fn a_loss_may_hide_the_reply_of_a_task_that_panicked() {
    let panics = |lost: &str, verdict: &str| {
        check(&format!(
            r#"
            {{"ts":1,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"method":"Vote","to":1}}
            {{"ts":2,"peer":1,"task":2,"kind":"rpc.recv","rpc":1}}
            {{"ts":3,"peer":1,"task":2,"kind":"rpc.reply","rpc":1}}
            {{"ts":5,"peer":0,"task":1,"kind":"rpc.send","rpc":2,"method":"Vote","to":1}}
            {{"ts":6,"peer":1,"task":3,"kind":"rpc.recv","rpc":2,"src":"raft.rs:80"}}
            {lost}
            {{"ts":60,"peer":1,"task":3,"kind":"task.end","how":"panic: no entry 7","src":"raft.rs:99"}}
            {END}

            {verdict}
            "#
        ));
    };
    panics(
        "",
        "error task-panicked: task 3 of peer 1 panicked: no entry 7; it never replies to the Vote from peer 0
           raft.rs:80 task 3 of peer 1 starts handling the Vote from peer 0
           raft.rs:99 task 3 of peer 1 panics: no entry 7",
    );
    panics(
        LOST,
        &format!(
            "error task-panicked: task 3 of peer 1 panicked: no entry 7
               raft.rs:99 task 3 of peer 1 panics: no entry 7
             gap task-panicked: {WHY}"
        ),
    );
}

#[test]
fn a_loss_may_hide_a_wakeup() {
    only_if_whole(
        r#"
        {"ts":1,"task":2,"kind":"task.poll","by":3,"seq":1}
        {"ts":2,"task":2,"kind":"task.pend","wakers":0}"#,
        r#"{"ts":60,"task":1,"kind":"task.join","child":2,"src":"main.rs:2"}"#,
        "lost-waker",
        "error lost-waker: task 2 is pending with no waker; task 1 waits for it
           task.pend task 2 returns `Pending`, and no copy of its waker exists
           main.rs:2 task 1 waits to join task 2",
    );
}

#[test]
fn a_loss_may_hide_a_poll() {
    let others: String = (0..1_000)
        .map(|round| format!("{{\"ts\":{},\"task\":3,\"kind\":\"task.poll\",\"by\":1}}\n", 100 + round))
        .collect();
    only_if_whole(
        r#"
        {"ts":1,"task":2,"kind":"task.poll","by":1,"seq":1}
        {"ts":2,"task":2,"kind":"task.pend"}
        {"ts":3,"task":2,"kind":"task.wake","by":3}"#,
        &format!("{others}{{\"ts\":9000,\"task\":4,\"kind\":\"task.join\",\"child\":2}}"),
        "task-never-polled-again",
        "error task-never-polled-again: task 2 was woken and never polled again, although its thread has since polled task 3 1000 times
           task.wake task 2 is woken
           task.join task 4 waits to join task 2",
    );
    let blocks = r#"
        {"ts":60,"task":1,"kind":"task.poll","by":1,"seq":9}
        {"ts":61,"task":1,"kind":"sleep","for":1000,"thread":1,"src":"main.rs:9"}
        {"ts":62,"task":1,"kind":"sleep.end"}"#;
    only_if_whole(
        r#"
        {"ts":1,"task":1,"kind":"task.poll","by":1,"seq":1}
        {"ts":2,"task":1,"kind":"task.spawn","child":2,"thread":1,"src":"main.rs:1"}
        {"ts":3,"task":1,"kind":"task.pend"}"#,
        blocks,
        "blocking-poll",
        "warning blocking-poll: task 1 waits for a sleep to end during a poll, while task 2 is runnable and pinned to the same thread
           main.rs:1 task 2 is runnable
           main.rs:9 task 1 waits for a sleep to end",
    );
}

#[test]
fn a_loss_may_hide_synchronization() {
    only_if_whole(
        r#"{"ts":1,"task":1,"kind":"group.pass","group":"g","seq":0,"src":"main.rs:9"}"#,
        r#"{"ts":60,"task":2,"kind":"group.add","group":"g","n":1,"now":1,"seq":1,"src":"main.rs:4"}"#,
        "wait-group-add-after-wait",
        "error wait-group-add-after-wait: task 1 does not wait for task 2, which adds to group `g` too late
           main.rs:9 task 1 finishes waiting for group `g`, whose counter is 0
           main.rs:4 task 2 adds 1 to group `g`, which is empty",
    );
    only_if_whole(
        r#"{"ts":1,"task":1,"kind":"task.begin"}
           {"ts":2,"task":1,"kind":"chan.sent","chan":"c","seq":1,"src":"main.go:5"}"#,
        r#"{"ts":60,"task":2,"kind":"chan.close","chan":"c","src":"main.go:8"}"#,
        "channel-misuse",
        "info channel-misuse: task 2 closes channel `c`, and nothing prevents task 1 from sending afterwards, as far as the trace shows
           main.go:5 task 1 sends on channel `c`
           main.go:8 task 2 closes channel `c`",
    );
}

#[test]
fn a_loss_may_hide_a_write() {
    only_if_whole(
        r#"
        {"ts":1,"task":1,"kind":"lock.acquire","lock":"mu","seq":1}
        {"ts":2,"task":1,"kind":"var.read","var":"votes","value":0,"version":0,"src":"raft.rs:2"}"#,
        r#"
        {"ts":61,"task":1,"kind":"cond.wait","cond":"c","lock":"mu","src":"raft.rs:3"}
        {"ts":62,"task":1,"kind":"lock.release","lock":"mu","seq":1}
        {"ts":63,"task":2,"kind":"lock.acquire","lock":"mu","seq":2}
        {"ts":64,"task":2,"kind":"var.write","var":"refused","value":1,"version":1}
        {"ts":65,"task":2,"kind":"lock.release","lock":"mu","seq":2}
        {"ts":70,"task":1,"kind":"cond.wake","cond":"c","lock":"mu","src":"raft.rs:3"}
        {"ts":71,"task":1,"kind":"lock.acquire","lock":"mu","seq":3}
        {"ts":72,"task":1,"kind":"var.read","var":"votes","value":0,"version":0}
        {"ts":73,"task":1,"kind":"lock.release","lock":"mu","seq":3,"src":"raft.rs:6"}"#,
        "wait-without-recheck",
        "warning wait-without-recheck: task 1 wakes from condition `c` and continues, although `votes` is unchanged since it decided to wait
           raft.rs:2 task 1 reads `votes` = 0 and decides to wait
           raft.rs:3 task 1 waits on condition `c`
           raft.rs:3 task 1 wakes; no task has written `votes` since
           raft.rs:6 task 1 releases the lock without waiting again",
    );
}

#[test]
fn a_loss_may_hide_a_leader() {
    let votes = |terms: std::ops::Range<u32>| {
        let vote = |term: u32, voter: u32, candidate: u32| {
            let whose = format!(r#""ts":{term},"peer":{voter},"term":{term}"#);
            format!("{{{whose},\"kind\":\"vote\",\"for\":{candidate},\"src\":\"raft.rs:{voter}\"}}\n")
        };
        let split = |term: u32| [vote(term, 0, 0), vote(term, 1, 1), vote(term, 2, 0), vote(term, 3, 1)].concat();
        terms.map(split).collect::<String>()
    };
    let follower =
        |peer: u32| format!("{{\"ts\":0,\"peer\":{peer},\"term\":0,\"kind\":\"role\",\"role\":\"follower\"}}\n");
    let followers: String = (0..4).map(follower).collect();
    only_if_whole(
        &(followers + &votes(1..4)),
        &votes(51..54),
        "election-livelock",
        "error election-livelock: terms 1 to 53 have no leader: 6 consecutive split votes among peers 0 and 1
           raft.rs:0 peer 0 votes for itself in term 1
           raft.rs:1 peer 1 votes for itself in term 1
           raft.rs:0 peer 0 votes for itself in term 53
           raft.rs:1 peer 1 votes for itself in term 53",
    );
}

#[test]
fn a_loss_may_hide_a_task_that_could_end_a_wait() {
    let waits = |lost: &str, severity: &str, left: &str, gap: &str| {
        check(&format!(
            r#"
            {{"peerscope":1,"unit":"ns","meta":{{"tasks":"all"}}}}
            {lost}
            {{"ts":60,"task":1,"kind":"chan.recv","chan":"votes","src":"main.rs:2"}}

            {severity} stuck-task: task 1 waits to receive from channel `votes`, and {left} can end the wait
               main.rs:2 task 1 waits to receive from channel `votes`
               because of channel-without-partner
            {gap}
            gap stuck-task: the trace is truncated; later events are unknown
            "#
        ));
    };
    waits("", "error", "no task", "");
    waits(LOST, "info", "no recorded task", &format!("gap stuck-task: {WHY}"));
}

#[test]
fn a_loss_may_hide_the_end_of_a_wait() {
    let read = |ts: u32| {
        format!(
            r#"
            {{"ts":{ts},"task":2,"kind":"lock.acquire","lock":"table","mode":"shared","seq":{ts},"src":"a.rs:5"}}
            {{"ts":{ts},"task":2,"kind":"lock.release","lock":"table","mode":"shared","seq":{ts}}}"#
        )
    };
    only_if_whole(
        r#"{"ts":1,"task":3,"kind":"lock.acquire","lock":"table","mode":"shared","seq":1}
           {"ts":2,"task":1,"kind":"lock.wait","lock":"table","src":"a.rs:9"}"#,
        &(100..200).map(read).collect::<String>(),
        "writer-starvation",
        "warning writer-starvation: task 1 is still waiting to acquire lock `table` for writing, while 100 later readers overtake it
           a.rs:9 task 1 tries to acquire lock `table` for writing
           a.rs:5 task 2 is the last of 100 readers to overtake it",
    );
}
