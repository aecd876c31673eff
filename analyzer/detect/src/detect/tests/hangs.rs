//! Tests the rule that decides whether a blocked task is hung. Each hang must be reported with its root cause, and the
//! same waits must be harmless once the trace shows something that could end them.

use crate::facts::Facts;
use crate::testing::hangs::{LATER, TICKER, assert_only_overdue, assert_roots, killed_run};

#[test]
fn a_wait_is_hung_unless_there_is_evidence_of_a_waker() {
    let wait = "1 chan.recv chan=c";
    assert_roots("", wait, &["channel-without-partner"]);
    assert_roots(r#""census_at":99"#, wait, &["channel-without-partner"]);
    assert_roots(r#""census_at":99,"census_untracked":1"#, wait, &[]);
    assert_roots(r#""census_at":0"#, wait, &[]);
    for evidence in [
        TICKER,
        "1 chan.new chan=c external=true",
        "1 task.begin daemon=true; 2 task.join child=1",
        "1 timer.set timer=t after=1000",
        "2 rpc.recv rpc=7; 2 rpc.reply rpc=7; 2 task.end",
        "2 task.poll by=9; 2 task.pend",
    ] {
        assert_roots("", &format!("{evidence}; {wait}"), &[]);
    }
}

#[test]
fn a_send_on_a_nil_channel_hangs_whatever_else_runs() {
    let go = format!(r#"{LATER},"language":"go""#);
    let send = format!("{TICKER}; 1 chan.new chan=0 name=nil; 1 chan.send chan=0");
    assert_roots(&go, &send, &["channel-without-partner"]);
    assert_roots(&go, &format!("{send} select=1; 1 chan.recv chan=c select=1"), &[]);
}

#[test]
fn leftovers_are_idle() {
    assert_roots("", "1 chan.recv chan=c test=t; 2 test.end test=t verdict=pass; 2 task.end", &[]);
    assert_roots("", "1 chan.send chan=c peer=0; 2 peer.stop peer=0 how=killed; 2 task.end", &[]);
}

#[test]
fn an_async_task_hangs_only_if_its_waits_account_for_all_its_wakers() {
    let wait = "9 task.begin; 1 task.poll by=9; 1 chan.recv chan=c";
    assert_roots("", &format!("{wait}; 1 task.pend"), &["channel-without-partner"]);
    assert_roots("", wait, &[]);
    for end in ["wakers=2", "wakers=1 nested=true", "; 1 task.wake by=9"] {
        assert_roots("", &format!("{wait}; 1 task.pend {end}"), &[]);
    }
    let stale = "1 chan.new chan=d flavor=queue; 1 chan.recv chan=d; 1 chan.received chan=d outcome=cancelled";
    assert_roots("", &format!("{stale}; {wait}; 1 task.pend wakers=2"), &["channel-without-partner"]);
}

#[test]
fn a_cycle_through_channels_is_an_error_only_if_nothing_else_can_run() {
    let used = "1 chan.sent chan=b; 2 chan.received chan=b; 2 chan.sent chan=a; 1 chan.received chan=a";
    let asks = |task, to| {
        format!("{task} chan.sent chan={to}; {task} chan.new chan={task} flavor=oneshot; {task} chan.recv chan={task}")
    };
    let group = "1 group.add group=g n=1 now=1; 1 task.spawn child=2; 2 chan.send chan=a; 1 group.wait group=g";
    for (waits, root) in [
        ("1 chan.send chan=b; 2 chan.send chan=a", "deadlock-cycle"),
        ("1 task.join child=2; 2 chan.send chan=a", "deadlock-cycle"),
        (&format!("{}; {}", asks(1, "b"), asks(2, "a")), "deadlock-cycle"),
        ("1 sem.new sem=s permits=1; 1 sem.acquire sem=s; 1 sem.wait sem=s; 2 task.end", "pool-exhausted"),
        ("1 lock.acquire lock=l; 2 lock.wait lock=l; 1 chan.recv chan=a", "lock-held-across-wait"),
    ] {
        assert_roots(LATER, &format!("{used}; {waits}"), &[root]);
        assert_only_overdue(LATER, &format!("{used}; {waits}; {TICKER}"));
        assert_roots("", &format!("{used}; {waits}; {TICKER}"), &[]);
    }
    let in_group = format!("3 chan.sent chan=a; 3 task.end; 1 chan.received chan=a; {group}");
    assert_roots(LATER, &in_group, &["deadlock-cycle"]);
    assert_only_overdue(LATER, &format!("{in_group}; {TICKER}"));
    assert_roots(LATER, &format!("{used}; 1 chan.recv chan=a; 2 chan.recv chan=b; {TICKER}"), &[]);
    assert_roots(LATER, &format!("{used}; 1 chan.send chan=b; 2 sleep"), &[]);
}

#[test]
fn a_poll_hangs_only_if_its_thread_is_parked() {
    let polls = "9 task.begin worker=true; 1 task.poll by=9; 1 sleep for=5; 1 task.pend; 2 task.poll by=9";
    assert_roots(r#""census_at":5000000000,"census_running":0"#, polls, &["blocking-poll"]);
    assert_roots(r#""census_at":5000000000,"census_running":1"#, polls, &[]);
    assert_roots("", polls, &[]);
}

#[test]
fn a_long_wait_at_a_time_limit_settles_no_doubt() {
    let cycle = "1 lock.acquire lock=a; 3 lock.release lock=a; 1 lock.acquire lock=a; 1 lock.wait lock=a";
    assert_roots(LATER, cycle, &[]);
    assert_only_overdue(&LATER.replace("observed", "time-limit"), cycle);
}

#[test]
fn any_task_that_can_run_may_be_a_sender_that_has_not_sent_yet() {
    let seeded = "1 chan.sent chan=jobs; 2 chan.received chan=jobs; 2 chan.recv chan=jobs; 1 task.join child=2";
    assert_roots(LATER, &format!("{seeded}; {TICKER}"), &[]);
    assert_roots(LATER, seeded, &["deadlock-cycle"]);
    assert_roots(LATER, &format!("{seeded}; 3 sleep"), &[]);
    assert_roots(LATER, &format!("{seeded}; 3 task.begin; {TICKER}"), &[]);
    assert_roots(r#""census_at":5000000000,"census_untracked":1"#, seeded, &[]);
}

#[test]
fn a_broadcast_that_woke_others_is_lost_to_a_later_waiter() {
    let woken = "1 sem.new sem=s permits=0; 2 sem.wait sem=s; 1 sem.release sem=s n=1; 1 sem.release sem=s n=0";
    assert_roots(LATER, &format!("{woken}; 2 sem.acquire sem=s; 2 task.end; 1 sem.wait sem=s"), &["lost-wakeup"]);
}

#[test]
fn a_dropped_signal_is_the_cause_unless_the_receiver_checked_afterwards() {
    let (new, drop) = ("1 chan.new chan=wake capacity=0", "2 chan.sent chan=wake outcome=full; 2 task.end");
    let select = "1 chan.recv chan=quit select=1; 1 chan.recv chan=wake select=1";
    let hold = |task, seq| format!("{task} lock.acquire lock=mu seq={seq}; {task} lock.release lock=mu seq={seq}");
    let missed = format!("{new}; {}; {}; {drop}; {select}", hold(1, 1), hold(2, 2));
    assert_roots("", &missed, &["lost-wakeup"]);
    assert_roots("", &format!("{new}; {drop}; {select}"), &["lost-wakeup"]);
    let checked = format!("{new}; {}; {drop}; {}; {select}", hold(2, 1), hold(1, 2));
    assert_roots("", &checked, &["channel-without-partner"]);
    // A buffer that is full holds a signal already.
    assert_roots("", &missed.replace("capacity=0", "capacity=1"), &["channel-without-partner"]);
}

#[test]
fn a_cancelled_request_is_found_however_often_its_server_was_polled_before() {
    for polls in [0, 1_000] {
        let idle = "1 task.poll by=1; 1 task.wake by=1; 1 task.pend;".repeat(polls);
        let events = format!(
            "1 task.poll by=1; 1 chan.recv chan=queue; 1 sem.wait sem=reload n=1; 1 task.pend; {idle}
             2 task.poll by=3; 2 chan.sent chan=queue item=1; 2 chan.new chan=reply; 2 chan.recv chan=reply; 2 task.pend;
             1 task.poll by=1; 1 chan.received chan=queue item=1; 1 sleep; 1 sem.release sem=reload n=1; 1 task.pend;
             1 task.poll by=1; 1 sem.acquire sem=reload n=1; 1 sleep.end outcome=cancelled;
             1 chan.recv chan=queue; 1 sem.wait sem=reload n=1; 1 task.pend wakers=2"
        );
        let (trace, killed) = killed_run("", &events);
        assert_eq!(Facts::new(&trace, &killed).wait_graph().causes().cancelled.len(), 1, "{polls} polls");
    }
}
