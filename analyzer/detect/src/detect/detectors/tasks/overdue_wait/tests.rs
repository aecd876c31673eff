//! Tests each rule for overdue waits, on runs in which a ticker keeps every hang unproved.

use crate::detect::{self, detector::Thresholds};
use crate::facts::Facts;
use crate::finding::{OVERDUE_WAIT, Severity, TEST_FAILED};
use crate::testing::hangs::{LATER, TICKER, killed_run};

const LIMIT: &str = r#""stopped_at":5000000000,"stopped_why":"time-limit""#;
const HOLDS: &str = "1 lock.acquire lock=l src=hold:1";
const WANTS: &str = "2 lock.wait lock=l src=want:2";
const TEST: &str = "1 test.begin test=t name=t";

/// The line and the title of each overdue wait of a [`killed_run`].
fn overdue(meta: &str, events: &str) -> Vec<String> {
    let (trace, killed) = killed_run(meta, &format!("{TICKER}; {events}"));
    let findings = detect::run(&Facts::new(&trace, &killed), &Thresholds::default(), |_| true).findings;
    let is_proof =
        |it: &&detect::linker::Linked| it.finding.severity() == Severity::Error && it.detector != TEST_FAILED;
    assert_eq!(findings.iter().find(is_proof).map(|it| it.detector), None, "nothing is proved");
    let found = findings.iter().filter(|it| it.detector == OVERDUE_WAIT).map(|it| &it.finding);
    found.map(|it| format!("{} {}", trace.event(it.key_event).src().unwrap_or_default(), it.title)).collect()
}

fn lines(meta: &str, events: &str) -> Vec<String> {
    overdue(meta, events).iter().map(|text| text.split(' ').next().unwrap_or_default().to_owned()).collect()
}

#[track_caller]
fn assert_silent(meta: &str, events: &str) {
    assert_eq!(overdue(meta, events), [""; 0]);
}

#[test]
fn a_wait_is_overdue_after_a_second_and_five_times_the_longest_at_its_line() {
    let send = "1 chan.send chan=c src=a:1";
    assert_eq!(overdue(LATER, send), ["a:1 task 1 has waited 5 s to send on channel `c`"]);
    assert_silent(&LATER.replace("5000000000", "999000000"), send);
    assert_eq!(lines(LATER, &format!("{send}; 1 chan.sent chan=c ms=800; {send}")), ["a:1"]);
    assert_silent(LATER, &format!("{send}; 1 chan.sent chan=c ms=900; {send}"));
    assert_silent(LATER, &format!("{send} for=9000000000"));
}

#[test]
fn only_an_owed_wait_is_reported() {
    let ask = "1 chan.sent chan=queue seq=1; 1 chan.recv chan=reply src=a:1";
    for (owed, idle) in [
        (ask, &*format!("2 chan.sent chan=reply; 1 chan.received chan=reply; {ask}")),
        (
            "1 sem.new sem=s permits=1; 2 sem.acquire sem=s src=a:1; 1 sem.wait sem=s",
            "1 sem.new sem=s permits=0; 1 sem.wait sem=s",
        ),
        ("1 rpc.recv rpc=7; 1 cond.wait cond=c src=a:1", "1 rpc.recv rpc=7; 1 rpc.reply rpc=7; 1 cond.wait cond=c"),
        ("1 chan.send chan=c src=a:1", "1 chan.recv chan=c"),
    ] {
        assert_eq!(lines(LATER, owed), ["a:1"], "{owed}");
        assert_silent(LATER, idle);
    }
}

#[test]
fn marks_and_stops_silence_a_wait() {
    let send = "1 chan.send chan=c peer=0";
    for reason in ["1 task.begin daemon=true", "1 chan.new chan=c external=true", "2 peer.stop peer=0 how=killed"] {
        assert_silent(LATER, &format!("{reason}; {send}"));
    }
    let blocks_others = format!("1 task.begin daemon=true; {HOLDS}; 1 chan.recv chan=c src=a:1; {WANTS}");
    assert_eq!(lines(LATER, &blocks_others), ["a:1"]);
}

#[test]
fn the_wait_of_a_test_counts_at_a_limit_and_that_of_a_handler_after_a_pass() {
    let waits = format!("{TEST}; 1 chan.recv chan=done test=t src=a:1");
    assert_eq!(lines(LIMIT, &waits), ["a:1"]);
    assert_silent(LATER, &waits);
    assert_eq!(lines(LIMIT, &format!("{waits}; 2 chan.send chan=c test=t src=b:2")), ["b:2"]);

    let left = "2 chan.send chan=c test=t src=a:1; 3 rpc.recv rpc=7 test=t; 3 chan.recv chan=d test=t src=b:2";
    assert_eq!(lines(LATER, &format!("{TEST}; {left}; 1 test.end test=t verdict=pass ms=2000")), ["b:2"]);
    assert_silent(LATER, &format!("{TEST}; {left}; 1 test.end test=t verdict=pass"));
}

#[test]
fn a_chain_is_dropped_at_a_task_that_still_works() {
    assert_eq!(
        overdue(LATER, &format!("{HOLDS}; {WANTS}")),
        ["hold:1 task 2 has waited 5 s for lock `l`, held by task 1, which was last seen 5 s earlier"]
    );
    assert_silent(LATER, &format!("{HOLDS}; {WANTS}; 1 log msg=progress ms=4500"));
    assert_silent(LATER, &format!("{HOLDS}; {WANTS}; 1 sleep"));
    assert_silent(LIMIT, &format!("{TEST}; 1 task.join child=2 test=t; 2 sleep test=t"));
    assert_silent(LATER, "1 chan.send chan=c; 2 chan.received chan=c ms=4500");
    let pool = "1 lock.acquire lock=l src=a:1; 1 chan.recv chan=jobs; 2 lock.wait lock=l src=a:1";
    assert_silent(LATER, pool);
}

#[test]
fn a_chain_leads_through_groups_joins_and_other_peers() {
    let group = "1 group.add group=g n=1 test=t; 1 task.spawn child=2 test=t; 1 group.wait group=g test=t";
    let call = "2 rpc.send rpc=7 peer=0 to=1; 3 rpc.recv rpc=7 peer=1; 3 task.join child=4 peer=1";
    assert_eq!(
        overdue(LIMIT, &format!("{TEST}; {group}; {call}; 4 cond.wait cond=c peer=1 src=a:1")),
        ["a:1 task 4 of peer 1 has waited 5 s on condition `c`; 3 more tasks wait with it"]
    );
}

#[test]
fn a_test_waits_for_the_task_that_it_has_just_spawned() {
    let waits = "1 task.spawn child=2 test=t; 1 chan.recv chan=done test=t src=a:1; 2 cond.wait cond=c test=t src=b:2";
    assert_eq!(lines(LIMIT, &format!("{TEST}; {waits}")), ["b:2"]);
    let with_sibling = waits.replace("1 chan.recv", "1 task.spawn child=3 test=t; 3 task.end; 1 chan.recv");
    assert_eq!(lines(LIMIT, &format!("{TEST}; {with_sibling}")), ["b:2"]);
}

#[test]
fn at_a_limit_a_holder_that_went_on_is_shown_where_it_took_the_lock() {
    assert_eq!(lines(LIMIT, &format!("{HOLDS}; {WANTS}; 1 sleep src=elsewhere:3")), ["hold:1"]);
}

#[test]
fn the_waits_that_the_rust_simulator_infers_are_enough() {
    let events = format!("{HOLDS} scheduler=true; 1 cond.wait cond=c scheduler=true src=a:1; {WANTS} scheduler=true");
    assert_eq!(lines(LATER, &events), ["a:1"]);
}

#[test]
fn chains_that_end_at_one_line_are_one_finding() {
    let senders = "1 chan.send chan=a src=a:1; 2 chan.send chan=b src=b:2; 3 chan.send chan=c src=b:2";
    assert_eq!(lines(LATER, senders), ["b:2", "a:1"]);
}

#[test]
fn a_wait_that_timed_out_counts_if_its_task_then_failed() {
    let select = "1 chan.recv chan=c select=1 test=t src=a:1; 1 timer.set timer=t select=1 test=t";
    let expired = format!("{TEST}; {select}; 1 timer.fire timer=t select=1 test=t ms=2000");
    let fails = "1 test.end test=t verdict=fail";
    assert_eq!(
        overdue(LATER, &format!("{expired}; {fails}")),
        ["a:1 task 1 gave up after waiting 2 s to receive from channel `c`"]
    );
    assert_silent(LATER, &format!("{expired}; 1 test.end test=t verdict=pass"));
    assert_silent(LATER, &format!("{expired}; {fails} ms=4000"));
    assert_silent(LATER, &format!("{expired}; 1 chan.recv chan=d; 1 chan.received chan=d; {fails}"));
    assert_silent(LATER, &format!("{TEST}; {select}; 1 chan.received chan=c select=1 test=t ms=2000; {fails}"));
}

#[test]
fn the_chain_explains_a_failure_although_the_clean_up_has_ended_it() {
    let stuck = "2 chan.send chan=c test=t src=a:1; 1 log topic=test level=error test=t ms=2000";
    let events = format!("{TEST}; {stuck}; 1 chan.received chan=c; 2 chan.sent chan=c; 1 test.end test=t verdict=fail");
    let (trace, killed) = killed_run(LATER, &events);
    let findings = detect::run(&Facts::new(&trace, &killed), &Thresholds::default(), |_| true).findings;
    let links = Vec::from_iter(findings.iter().map(|it| (it.detector, &it.caused_by[..])));
    assert_eq!(links, [(OVERDUE_WAIT, &[][..]), (TEST_FAILED, &[0][..])]);
}

#[test]
fn in_a_lab_a_request_may_wait_for_a_partition_to_heal() {
    let lab = format!(r#"{LIMIT},"lab":true"#);
    assert_silent(&lab, "1 rpc.recv rpc=7 peer=0; 1 chan.recv chan=applied peer=0; 2 chan.send chan=votes peer=0");
    assert_eq!(lines(&lab, &format!("{HOLDS} peer=0; 1 chan.send chan=apply peer=0 src=a:1; {WANTS} peer=0")), ["a:1"]);
}

#[test]
fn a_task_with_some_permits_waits_for_those_of_the_others() {
    let hold = "1 sem.new sem=s permits=2; 1 sem.acquire sem=s; 2 sem.acquire sem=s";
    let found = overdue(LATER, &format!("{hold}; 1 sem.wait sem=s src=a:1; 2 sem.wait sem=s src=a:1"));
    assert!(matches!(&found[..], [title] if title.contains("; it needs task ")), "{found:?}");
}

#[test]
fn a_semaphore_without_permits_is_called_a_signal() {
    let events = format!("{TEST}; 1 sem.new sem=s permits=0; 1 sem.wait sem=s test=t src=a:1");
    assert_eq!(overdue(LIMIT, &events), ["a:1 task 1 has waited 5 s for a signal on `s`"]);
}

#[test]
fn a_stopped_test_fails_at_its_wait_and_not_at_the_lock_that_this_releases() {
    let waits = "1 cond.wait cond=c lock=l test=t src=a:1; 1 lock.release lock=l test=t src=hold:1";
    let (trace, killed) = killed_run(LIMIT, &format!("{TICKER}; {TEST}; {HOLDS} test=t; {waits}"));
    let findings = detect::run(&Facts::new(&trace, &killed), &Thresholds::default(), |_| true).findings;
    let failure = findings.iter().find(|it| it.detector == TEST_FAILED).expect("the limit");
    assert_eq!(trace.event(failure.finding.key_event).src(), Some("a:1"));
}

#[test]
fn a_stage_that_has_passed_a_value_on_is_idle_in_its_select() {
    let passes_on = "2 chan.sent chan=in; 1 chan.received chan=in; 1 chan.sent chan=out";
    assert_silent(LATER, &format!("{passes_on}; 1 chan.recv chan=quit select=1; 1 chan.recv chan=in select=1"));
}

#[test]
fn a_select_waits_for_its_reply_and_not_for_its_way_out() {
    let asks = "1 chan.new chan=quit; 1 chan.new chan=reply; 1 chan.sent chan=queue";
    let events = format!("{asks}; 1 chan.recv chan=quit select=1 src=a:1; 1 chan.recv chan=reply select=1 src=a:2");
    assert_eq!(lines(LATER, &events), ["a:2"]);
    let (trace, killed) = killed_run(LATER, &format!("{TICKER}; {events}"));
    let facts = Facts::new(&trace, &killed);
    assert!(facts.wait_graph().stuck().iter().any(|stuck| trace.event(stuck.wait.begin).src() == Some("a:2")));
}

#[test]
fn a_blocked_send_shows_the_send_that_has_filled_the_buffer() {
    for others in [TICKER, "2 task.end"] {
        let events = format!("{others}; 1 chan.new chan=c capacity=1; 1 chan.sent chan=c src=a:1; 1 chan.send chan=c");
        let (trace, killed) = killed_run(LATER, &events);
        let findings = detect::run(&Facts::new(&trace, &killed), &Thresholds::default(), |_| true).findings;
        assert!(findings[0].finding.witnesses.iter().any(|it| it.text == "task 1 fills the channel's buffer"));
    }
}

#[test]
fn a_request_is_called_untaken_only_if_its_value_can_be_told_from_others() {
    let is_untaken = |events: &str| {
        let found = overdue(LATER, &format!("{events}; 1 chan.recv chan=reply"));
        found[0].ends_with("no task has taken its request")
    };
    assert!(is_untaken("1 chan.sent chan=queue seq=1"));
    assert!(!is_untaken("1 chan.sent chan=queue; 2 chan.received chan=queue"));
}

#[test]
fn a_chain_that_was_not_followed_to_its_end_says_so_and_comes_last() {
    let holds = (100..170).map(|task| format!("{task} lock.acquire lock={task}"));
    let waits = (100..169).map(|task| format!("{task} lock.wait lock={} src=middle:1", task + 1));
    let events = Vec::from_iter(holds.chain(waits)).join("; ");
    let found = overdue(LATER, &format!("{events}; 169 cond.wait cond=c src=end:1"));
    assert!(found[0].starts_with("end:1 "), "{found:?}");
    assert!(found[1].contains("the chain was followed for only 64 waits"), "{found:?}");
}
