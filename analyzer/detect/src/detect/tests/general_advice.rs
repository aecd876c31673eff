//! Tests that the detectors outside Raft give each piece of advice if the trace shows its premise, and only then.

use crate::detect::registry;
use crate::finding::{Finding, Severity};
use crate::kinds::{Fix, FixKind};
use crate::test_support::fixture::detect_all;
use crate::testing::hangs::{LATER, assert_roots, killed_run};
use crate::testing::trace_from_jsonl;

const GO: &str = r#""language":"go""#;

/// The findings of `detector` in a [`killed_run`].
fn findings(detector: &str, meta: &str, events: &str) -> Vec<Finding> {
    let (trace, killed) = killed_run(meta, events);
    let found = detect_all(&trace, &killed).findings.into_iter();
    found.filter(|it| it.detector == detector).map(|it| it.finding).collect()
}

/// Asserts that `detector` has one finding in a [`killed_run`], with this advice.
#[track_caller]
fn assert_fix(detector: &str, meta: &str, events: &str, expected: &str) {
    assert_eq!(Vec::from_iter(findings(detector, meta, events).into_iter().map(|it| it.fix.to_string())), [expected]);
}

/// The events of the detector's example.
fn example(detector: &str) -> String {
    let lines = registry::find(detector).unwrap().explain.trace.lines();
    lines.filter(|line| line.starts_with('{')).map(|line| format!("{line}\n")).collect()
}

/// The advice of the first finding of `detector` in `jsonl`.
#[track_caller]
fn fix_in(detector: &str, jsonl: &str) -> String {
    let found = detect_all(&trace_from_jsonl(jsonl), &[]).findings;
    found.into_iter().find(|it| it.detector == detector).expect("the detector fires").finding.fix.to_string()
}

/// Asserts the advice for the detector's example, and for the example with one text replaced.
#[track_caller]
fn assert_change(detector: &str, before: &str, (old, new): (&str, &str), after: &str) {
    assert_eq!(fix_in(detector, &example(detector)), before);
    assert_eq!(fix_in(detector, &example(detector).replace(old, new)), after);
}

#[test]
fn the_advice_for_a_cycle_depends_on_its_waits() {
    let locks = "1 lock.acquire lock=a; 2 lock.acquire lock=b; 1 lock.wait lock=b; 2 lock.wait lock=a";
    let order = "acquire these locks in the same order in all tasks, or release one before acquiring the next";
    assert_fix("deadlock-cycle", LATER, locks, order);
    let join = "1 lock.acquire lock=a; 2 lock.wait lock=a; 1 task.join child=2";
    assert_fix("deadlock-cycle", LATER, join, "release lock `a` before joining task 2");
    assert_fix("deadlock-cycle", LATER, "1 task.join child=2; 2 task.join child=1", "");
    let channel = "1 chan.sent chan=c; 2 chan.received chan=c; 2 chan.recv chan=c; 1 task.join child=2";
    assert_fix("deadlock-cycle", LATER, channel, "");
}

#[test]
fn only_a_request_with_a_term_needs_a_check_of_the_term() {
    let fix =
        |state| format!("release lock `raft` before the call; after reacquiring it, check that {state} unchanged");
    let with_term = (r#""kind":"rpc.send""#, r#""kind":"rpc.send","msg_term":1"#);
    for detector in ["lock-held-across-rpc", "distributed-deadlock"] {
        assert_change(detector, &fix("the state is"), with_term, &fix("the term and role are"));
    }
}

#[test]
fn a_call_gets_no_advice_unless_it_is_known_to_wait_under_a_lock() {
    assert_fix("lock-held-across-rpc", "", "1 lock.acquire lock=a peer=0; 1 rpc.send rpc=7 peer=0 to=1", "");
    let calls = "1 rpc.send rpc=7 peer=0 to=1; 2 rpc.recv rpc=7 peer=1; 2 rpc.send rpc=8 peer=1 to=0;
        3 rpc.recv rpc=8 peer=0; 3 task.join child=1 peer=0";
    assert_fix("distributed-deadlock", LATER, calls, "");
}

#[test]
fn only_go_has_nil_channels() {
    let receive = "unless this is an empty `select`, the channel is nil: make it before the receive";
    for detector in ["channel-without-partner", "stuck-task"] {
        assert_fix(detector, GO, "1 chan.send chan=nil", "the channel is nil: make it before the send");
        assert_fix(detector, GO, "1 chan.recv chan=nil", receive);
        assert_fix(detector, GO, "1 chan.send chan=c", "");
        assert_fix(detector, "", "1 chan.send chan=nil", "");
    }
}

#[test]
fn an_async_task_is_not_told_to_use_a_condition_variable() {
    let poll = r#"{"ts":0,"task":1,"kind":"task.poll","by":9}"#;
    for detector in ["busy-wait", "polling-sleep"] {
        assert!(fix_in(detector, &example(detector)).starts_with("wait on a condition variable"));
        assert_eq!(fix_in(detector, &format!("{poll}\n{}", example(detector))), "");
    }
}

#[test]
fn a_possible_ticker_gets_no_advice() {
    let again = r#"{"ts":90000001,"task":1,"kind":"var.read","var":"count","version":1,"src":"main.rs:20"}"#;
    let ticker = example("polling-sleep").replace(r#""elected"}"#, &format!("\"elected\"}}\n{again}"));
    assert_eq!(fix_in("polling-sleep", &ticker), "");
}

#[test]
fn the_call_that_wakes_all_waiters_is_named_in_the_language_of_the_trace() {
    let detector = "notify-one-strands-waiters";
    assert_eq!(fix_in(detector, &example(detector)), "wake every waiter with `notify_all`");
    let in_go = format!("{{\"peerscope\":1,\"unit\":\"ns\",\"meta\":{{{GO}}}}}\n{}", example(detector));
    assert_eq!(fix_in(detector, &in_go), "wake every waiter with `Broadcast`");
}

#[test]
fn an_add_moves_to_the_parent_only_if_the_parent_waits() {
    let by_another = (r#""task":1,"kind":"group.pass""#, r#""task":7,"kind":"group.pass""#);
    assert_change("wait-group-add-after-wait", "call `add` in task 1, before it spawns task 2", by_another, "");
}

#[test]
fn a_missing_done_is_blamed_only_on_a_task_that_has_ended() {
    let events = |end| format!("1 group.add group=g n=1 now=1; 1 task.spawn child=2; 2 {end}; 1 group.wait group=g");
    assert_fix("wait-group-never-done", LATER, &events("task.end"), "call `done` on every exit path of task 2");
    assert_fix("wait-group-never-done", LATER, &events("chan.recv chan=c"), "");
}

#[test]
fn a_pool_gets_advice_only_if_its_users_need_it_twice() {
    let held = "1 sem.new sem=s permits=1; 1 sem.acquire sem=s";
    let nested = "release a permit before waiting for another, or acquire all at once";
    assert_fix("pool-exhausted", LATER, &format!("{held}; 1 sem.wait sem=s"), nested);
    assert_fix("pool-exhausted", LATER, &format!("{held}; 2 sem.wait sem=s; 1 chan.recv chan=c"), "");
    let jobs = "1 task.spawn child=2 pool=1; 2 task.begin; 1 task.join child=2; 2 task.spawn child=3 pool=1";
    let direct =
        "call the work directly, or await it from async code, instead of waiting for it inside `spawn_blocking`";
    assert_fix("pool-exhausted", LATER, &format!("{jobs}; 2 task.join child=3"), direct);
    assert_fix("pool-exhausted", LATER, &format!("{jobs}; 2 chan.recv chan=c"), "");
}

#[test]
fn an_untracked_blocking_call_must_first_be_found() {
    let tracked = "1 task.poll by=1; 1 task.spawn child=2 thread=1; 1 chan.recv chan=c thread=1";
    assert_fix("blocking-poll", "", tracked, "use the async equivalent, or move the blocking call to `spawn_blocking`");
    let untracked = "9 task.begin worker=true; 1 task.poll by=9; 1 sleep for=5; 1 task.pend; 2 task.poll by=9";
    let find = Fix::of(FixKind::FindUntrackedCall);
    assert_fix("blocking-poll", r#""census_at":5000000000,"census_running":0"#, untracked, &find);
}

#[test]
fn a_connection_gets_advice_only_if_both_ends_wait() {
    let ends = "1 chan.new chan=up external=true socket=stream reverse=down;
        1 chan.new chan=down external=true socket=stream reverse=up; 1 task.end";
    let check = |waits, fix| assert_fix("stuck-task", r#""census_at":99"#, &format!("{ends}; {waits}"), fix);
    let write = "both ends of a connection write and its buffers are full: read in another task while writing";
    check("2 chan.send chan=up; 3 chan.send chan=down", write);
    let read = "both ends of a connection read: check which one should write, flush or close first";
    check("2 chan.recv chan=up; 3 chan.recv chan=down", read);
    check("2 chan.recv chan=up; 3 cond.wait cond=c", "");
}

#[test]
fn a_write_that_may_not_depend_on_the_read_gets_no_advice() {
    let reread = "reread `balance` after reacquiring lock `bank`, or hold the lock from the read to the write";
    assert_change("atomicity-violation", reread, (r#""value":90,"version":5"#, r#""value":7,"version":5"#), "");
}

#[test]
fn a_race_names_the_lock_that_only_one_access_holds() {
    let by_another = (r#""task":1,"kind":"lock."#, r#""task":3,"kind":"lock."#);
    assert_change("data-race", "hold lock `mu` at main.rs:7 too", by_another, "");
}

#[test]
fn a_race_from_the_race_detector_makes_no_claim_about_locks() {
    let topic = peerscope_import::go::RACE_TOPIC;
    let found = findings("data-race", GO, &format!("1 var.write var=x topic={topic}; 2 var.read var=x topic={topic}"));
    assert_eq!(found[0].title, "task 1 writes `x`, and task 2 reads it: the accesses are not synchronized");
}

#[test]
fn a_loop_variable_is_blamed_only_if_the_tasks_read_it() {
    let unread = (r#""kind":"var.read""#, r#""kind":"log""#);
    let detector = "shared-loop-index";
    assert_change(detector, "copy `i` before spawning each task", unread, "");
}

#[test]
fn a_wait_that_nothing_can_end_is_confirmed_beside_one_in_doubt() {
    let meta = format!(r#"{GO},"callbacks":true,"blocked_forever_1":"2","stopped_at":99,"stopped_why":"observed""#);
    let found = findings("stuck-task", &meta, "1 cond.wait cond=a; 2 cond.wait cond=b");
    let errors = found.iter().filter(|it| it.severity() == Severity::Error).map(|it| it.title.as_str());
    assert_eq!(Vec::from_iter(errors), ["task 2 waits on condition `b`, and no task can end the wait"]);
}

#[test]
fn a_wait_just_after_the_last_notification_is_a_lost_wakeup_and_no_cycle() {
    let hold = |task, inside: &str| format!("{task} lock.acquire lock=m; {inside} {task} lock.release lock=m");
    let wait = |flags: &str| hold(2, &format!("2 cond.wait cond=c lock=m {flags};"));
    let notify = |waiters| hold(1, &format!("1 cond.notify cond=c waiters={waiters} seq={};", 2 - waiters));
    let first_round = format!("{}; {}; 2 cond.wake cond=c seq=1; {}", wait(""), notify(1), hold(2, ""));
    let check = |rest: String, root| {
        assert_roots(LATER, &format!("{first_round}; {rest}; 1 task.join child=2"), &[root]);
    };
    check(format!("{}; {}", notify(0), wait("")), "lost-wakeup");
    // The simulator may have seen only the lock of the last notification.
    check(format!("{}; {}", hold(1, ""), wait("scheduler=true")), "lost-wakeup");
    check(format!("{}; {}", hold(1, ""), wait("")), "deadlock-cycle");
    // A worker that has seen its last job lacks a notification to stop.
    check(wait(""), "deadlock-cycle");
    check(format!("{}; {}; {}", notify(0), hold(2, ""), wait("")), "deadlock-cycle");
}
