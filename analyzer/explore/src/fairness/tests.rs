//! Which failures count, on small traces with and without a delay.

use peerscope_report::report::{Options, check};

use super::*;

/// An event's time in milliseconds, and its fields.
type Step<'s> = (u64, &'s str);

/// Task 2 is delayed from 1 ms to 600 ms. Task 1 is the test's own.
const DELAY: Step<'_> = (1, r#""kind":"fault","task":2,"what":"delay","point":"lock","for":599000000,"rule":0"#);
const WAIT: Step<'_> = (1, r#""kind":"group.wait","task":1,"group":1"#);
const JOINED: Step<'_> = (700, r#""kind":"group.pass","task":1,"group":1"#);
const SELECT: [&str; 2] = [
    r#""kind":"chan.recv","task":3,"chan":1,"select":1,"src":"lib.go:7""#,
    r#""kind":"timer.set","task":3,"timer":1,"select":1,"src":"lib.go:9""#,
];
const EXPIRES: &str = r#""kind":"timer.fire","task":3,"timer":1,"select":1,"src":"lib.go:9""#;
const RECEIVES: &str = r#""kind":"chan.received","task":3,"chan":1,"seq":1,"select":1,"src":"lib.go:7""#;

fn trace(meta: &str, steps: &[Step<'_>]) -> Trace {
    let mut steps = [&[(0, r#""kind":"test.begin","task":1,"name":"T""#)], steps].concat();
    steps.sort_by_key(|step| step.0);
    let lines = steps.iter().map(|(ms, fields)| format!("{{\"ts\":{},\"test\":\"T\",{fields}}}\n", ms * 1_000_000));
    peerscope_trace::testing::trace_from_jsonl(&format!(
        "{{\"peerscope\":1,\"meta\":{{{meta}}}}}\n{}",
        String::from_iter(lines)
    ))
}

/// The doubt about a test that does `steps` and fails at 700 ms, and that does `plain` without delays.
fn doubt_in(meta: &str, steps: &[Step<'_>], plain: &[Step<'_>], message: &str) -> Option<Doubt> {
    let (topic, src) = if meta.contains("go") { ("test", "a_test.go:3") } else { ("panic", "a.rs:3") };
    let log = format!(r#""kind":"log","task":1,"topic":"{topic}","level":"error","msg":"{message}","src":"{src}""#);
    let end = format!(r#""kind":"test.end","task":1,"name":"T","verdict":"fail","why":"{message}""#);
    let failing = trace(meta, &[steps, &[(700, &log), (700, &end)]].concat());
    let report = check(&failing, &[], &Options::default());
    let mut baseline = Baseline::default();
    baseline.add(&trace(meta, plain));
    let failure = report.findings.iter().find(|it| it.detector == TEST_FAILED).expect("a failure");
    let source = format!("fn test() {{\n    {message}\n    assert!(ok);\n}}\n");
    doubt(&failing, failure, &baseline, &|file| (file == "a.rs").then(|| source.clone()))
}

/// As [`doubt_in`], for a Go test that waits for the program while it is delayed. The message must not matter.
fn doubt_of(steps: &[Step<'_>], plain: &[Step<'_>]) -> Option<Doubt> {
    doubt_in(r#""language":"go""#, &[&[DELAY, WAIT], steps, &[JOINED]].concat(), plain, "timed out")
}

/// A `select` from `begin` that ends at `end` with `how`.
fn select(begin: u64, end: u64, how: &str) -> [Step<'_>; 3] {
    [(begin, SELECT[0]), (begin, SELECT[1]), (end, how)]
}

#[test]
fn a_failure_counts_if_no_clock_took_part_whatever_its_message() {
    assert_eq!(doubt_of(&[], &[]), None);
    assert_eq!(doubt_of(&select(1, 600, RECEIVES), &select(1, 2, RECEIVES)), None);
}

#[test]
fn a_timeout_is_ours_unless_it_also_wins_without_delays() {
    let (timeout, ours) = (select(1, 500, EXPIRES), Some(Doubt::Timeout("lib.go:9".into())));
    assert_eq!(doubt_of(&timeout, &select(1, 2, RECEIVES)), ours);
    assert_eq!(doubt_of(&timeout, &timeout), None);
    assert_eq!(doubt_of(&timeout, &select(400, 900, EXPIRES)), ours, "it came too early");
    assert_eq!(doubt_of(&select(600, 650, EXPIRES), &select(1, 51, EXPIRES)), None, "it was only postponed");
}

#[test]
fn a_ticker_is_no_timeout_even_if_the_delay_gives_it_more_ticks() {
    let ticks = |count: u64| Vec::from_iter((0..count).flat_map(|n| select(100 * n, 100 * n + 100, EXPIRES)));
    assert_eq!(doubt_of(&ticks(6), &ticks(3)), None);
}

#[test]
fn a_comparison_of_times_is_ours_if_it_comes_out_differently() {
    let compared = |result| format!(r#""kind":"log","task":3,"topic":"clock","compared":{result},"src":"lease.go:4""#);
    let (late, early) = (compared(true), compared(false));
    assert_eq!(doubt_of(&[(650, &late)], &[(2, &early)]), Some(Doubt::Deadline("lease.go:4".into())));
    assert_eq!(doubt_of(&[(650, &early)], &[(2, &early)]), None);
}

#[test]
fn a_context_expires_unless_it_is_cancelled_first() {
    let cancel = r#""kind":"log","task":3,"topic":"clock","deadline":1,"src":"ctx.go:4""#;
    let set = format!(r#"{cancel},"after":2000000"#);
    let in_time = [(1, &*set), (2, cancel)];
    assert_eq!(doubt_of(&[(1, &set)], &in_time), Some(Doubt::Timeout("ctx.go:4".into())));
    assert_eq!(doubt_of(&in_time, &in_time), None);
}

#[test]
fn a_sleep_matters_only_in_the_test() {
    let sleep = |src: &str| ["sleep", "sleep.end"].map(|kind| format!(r#""kind":"{kind}","task":3,"src":"{src}""#));
    let [begin, end] = sleep("lib.go:5");
    assert_eq!(doubt_of(&[(1, &begin), (6, &end)], &[]), None);
    let [begin, end] = sleep("a_test.go:5");
    assert_eq!(doubt_of(&[(1, &begin), (6, &end)], &[]), Some(Doubt::Slept("a_test.go:5".into())));
}

#[test]
fn a_sleep_that_orders_tasks_does_not_excuse_a_stale_check() {
    let lock = |kind: &str, task: u32| format!(r#""kind":"lock.{kind}","task":{task},"lock":1"#);
    let [acquire, release, other_acquires, other_releases] =
        [lock("acquire", 2), lock("release", 2), lock("acquire", 3), lock("release", 3)];
    let sleep = ["sleep", "sleep.end"].map(|kind| format!(r#""kind":"{kind}","task":3,"src":"a_test.go:5""#));
    let own = [(0, &*acquire), (0, &release), (600, &acquire), (1, &sleep[0]), (300, &sleep[1])];
    assert_eq!(doubt_of(&own, &[]), Some(Doubt::Slept("a_test.go:5".into())));
    assert_eq!(doubt_of(&[&own[..], &[(300, &other_acquires), (300, &other_releases)]].concat(), &[]), None);
}

#[test]
fn a_wait_in_a_library_is_a_sleep_unless_a_task_ended_it() {
    let go = r#""language":"go""#;
    assert_eq!(doubt_in(go, &[DELAY], &[], "leak"), Some(Doubt::Slept("a_test.go:3".into())));
    assert_eq!(doubt_in(go, &[DELAY, (700, r#""kind":"task.end","task":2"#)], &[], "wrong"), None);
}

#[test]
fn a_preemption_does_not_hide_a_wait_in_a_library() {
    let preemption = (2, r#""kind":"fault","task":1,"what":"preempt","before":"sync","rule":1"#);
    let doubt = doubt_in(r#""language":"go""#, &[DELAY, preemption], &[], "leak");
    assert_eq!(doubt, Some(Doubt::Slept("a_test.go:3".into())));
}

#[test]
fn an_assertion_of_a_delayed_test_is_in_doubt_and_none_without_a_delay_is() {
    let (go, own) = (r#""language":"go""#, DELAY.1.replace(r#""task":2"#, r#""task":1,"own":true"#));
    assert_eq!(doubt_in(go, &[(1, &own)], &[], "wrong"), Some(Doubt::TestDelayed));
    let timeout = [&[(1, &*own)], &select(1, 500, EXPIRES)[..]].concat();
    assert!(matches!(doubt_in(go, &timeout, &[], "timed out"), Some(Doubt::Timeout(_))));
    assert_eq!(doubt_in(go, &select(1, 500, EXPIRES), &[], "timed out"), None);
}

#[test]
fn a_rust_test_that_reads_the_clock_is_in_doubt() {
    let steps = [DELAY, WAIT, JOINED];
    assert_eq!(doubt_in("", &steps, &[], "let ok = sum == 2;"), None);
    assert_eq!(doubt_in("", &steps, &[], "let ok = start.elapsed() < LIMIT;"), Some(Doubt::Deadline("a.rs:2".into())));
}

#[test]
fn every_assertion_of_a_lab_counts_unless_it_assumes_timing() {
    let delay = DELAY.1.replace(r#""task":2"#, r#""task":2,"peer":0"#);
    let doubt = |more: &[Step<'_>], message| {
        doubt_in(r#""language":"go","lab":true"#, &[&[(1, &*delay)], more].concat(), &[], message)
    };
    assert_eq!(doubt(&[], "leader rejected Start()"), Some(Doubt::LabTiming));
    assert_eq!(doubt(&select(1, 500, EXPIRES), "a message of the next edition"), None);
    let raft = (2, r#""kind":"term","task":2,"peer":0,"term":1"#);
    assert_eq!(doubt(&[raft], "a message of the next edition"), Some(Doubt::Paused));
    assert_eq!(doubt(&[raft], "history is not linearizable"), None);
    assert_eq!(doubt(&[raft], "one(7) failed to reach agreement"), Some(Doubt::LabTiming));
    assert_eq!(doubt(&[raft], "failed to reach agreement 30s after the last fault: peer 0 is behind"), None);
    assert_eq!(doubt(&[raft], "an operation of clerk 1 has not returned 30s after the last fault"), None);
    assert_eq!(doubt(&[], "logs were not trimmed"), Some(Doubt::LabTiming));
    assert_eq!(doubt_in(r#""language":"go","lab":true"#, &[DELAY], &[], "logs were not trimmed"), None);
    assert_eq!(doubt(&[], "server 0 apply out of order 3"), None);
    let stop = (5, r#""kind":"peer.stop","task":1,"peer":0"#);
    assert_eq!(doubt(&[stop], "server 0 apply out of order 3"), Some(Doubt::LabTiming));
}

#[test]
fn a_wait_that_begins_after_a_failed_assertion_only_follows_it() {
    const ERROR: &str = r#""kind":"log","task":1,"topic":"test","level":"error","msg":"timed out","src":"a_test.go:3""#;
    let meta = r#""language":"go","stopped_at":9000000000,"stopped_why":"hang""#;
    let hung = trace(meta, &[WAIT, JOINED, (701, ERROR), (702, WAIT.1)]);
    let findings = check(&hung, &[], &Options::default()).findings;
    let failure = findings.iter().find(|it| it.detector == TEST_FAILED).unwrap();
    assert_eq!(failure.title, "test `T` failed: timed out");
    let follows = |event: u32| {
        let mut stuck = FindingNote { id: "stuck-task/9".into(), detector: "stuck-task", ..failure.clone() };
        stuck.witnesses.iter_mut().for_each(|witness| witness.event = event);
        failure_before(&hung, &stuck, &findings).is_some_and(|it| it.id == failure.id)
    };
    assert!(follows(4) && !follows(1));
}

#[test]
fn a_delay_can_outlast_the_tests() {
    let ending_at = |ms| trace("", &[DELAY, (ms, r#""kind":"test.end","task":1,"name":"T","verdict":"pass""#)]);
    assert!(has_delay_after_tests(&ending_at(500)) && !has_delay_after_tests(&ending_at(700)));
}

#[test]
fn a_timeout_is_ours_if_another_wait_at_its_line_expires_without_delays() {
    let plain = [select(1, 2, RECEIVES), select(2, 501, EXPIRES)].concat();
    assert_eq!(doubt_of(&select(1, 500, EXPIRES), &plain), Some(Doubt::Timeout("lib.go:9".into())));
    assert_eq!(doubt_of(&plain, &plain), None);
    let of_other = select(1, 500, EXPIRES).map(|(ms, fields)| (ms, fields.replace(r#""task":3"#, r#""task":4"#)));
    let of_other = of_other.each_ref().map(|(ms, fields)| (*ms, &**fields));
    assert_eq!(doubt_of(&select(1, 500, EXPIRES), &of_other), Some(Doubt::Timeout("lib.go:9".into())));
}

#[test]
fn a_pause_of_another_task_is_in_doubt_only_if_the_clock_is_read() {
    let doubt = |what: &str, more: &[Step<'_>]| {
        let hold = DELAY.1.replace("delay", what);
        doubt_in(r#""language":"go""#, &[&[(1, &*hold), WAIT], more, &[JOINED]].concat(), &[], "wrong")
    };
    let reading = (650, r#""kind":"log","topic":"clock","read":true"#);
    assert_eq!(doubt("pause", &[]), None);
    assert_eq!(doubt("pause", &[reading]), Some(Doubt::Paused));
    assert_eq!(doubt("stall", &[]), Some(Doubt::TestDelayed));
}

/// The delayed task ends at 600 ms, and a goroutine of uninstrumented code begins at `ms`.
fn adopted_at(ms: u64, last: &str) -> Trace {
    let begin = format!(r#""kind":"task.begin","task":3,"name":"{}""#, unrecorded::ADOPTED_GOROUTINE);
    trace(r#""language":"go""#, &[DELAY, WAIT, (600, r#""kind":"task.end","task":2"#), (ms, &begin), (ms, last)])
}

#[test]
fn a_panic_in_uninstrumented_code_counts_unless_a_timer_may_have_started_it() {
    let doubt_at = |ms| {
        let trace = adopted_at(ms, r#""kind":"log","task":3,"topic":"panic","level":"error","msg":"too slow""#);
        let failure = trace.events_of(&[Kind::Log]).next().unwrap();
        let delays = Vec::from_iter(delay_events(&trace));
        deciding_limit(failure, &delays, clocks::read(&trace).into_iter(), &Baseline::default(), &|_| None)
    };
    assert_eq!((doubt_at(600), doubt_at(650)), (None, Some(Doubt::Paused)));
}

#[test]
fn an_unexplained_exit_counts_unless_time_may_have_decided_it() {
    const EXIT: &str = r#""kind":"process.end","task":1,"how":"exit 3""#;
    let doubt = |trace: Trace| doubt_of_exit(&trace, &Baseline::default(), &|_| None);
    let after = |steps: &[Step<'_>]| doubt(trace(r#""language":"go""#, &[&[DELAY, WAIT], steps].concat()));
    assert_eq!(after(&[JOINED, (700, EXIT)]), None);
    assert_eq!(doubt(adopted_at(600, EXIT)), None);

    let timeout = [&select(1, 500, EXPIRES)[..], &[(500, EXIT)]].concat();
    assert_eq!(after(&timeout), Some(Doubt::Timeout("lib.go:9".into())));
    assert_eq!(doubt(adopted_at(650, EXIT)), Some(Doubt::Paused), "a watchdog has started");
    assert_eq!(after(&[(500, EXIT)]), Some(Doubt::Paused), "a watchdog has woken up");
    assert_eq!(after(&[JOINED]), Some(Doubt::Paused), "the exit is not recorded");
}

#[test]
fn an_entry_from_a_killed_peer_is_the_testers_race() {
    let steps = |incarnation: u32, report: &str| {
        let send = format!(r#""kind":"chan.send","task":2,"peer":0,"inc":{incarnation},"chan":1"#);
        let failure = format!(r#""task":3,"level":"error",{report}"#);
        let steps = [
            (1, r#""kind":"peer.stop","task":1,"peer":0,"inc":0"#),
            (2, &send),
            (3, r#""kind":"chan.received","task":3,"chan":1,"seq":1"#),
            (4, &failure),
        ];
        trace(r#""language":"go","lab":true"#, &steps)
    };
    for report in [
        r#""kind":"log","topic":"test","msg":"server 0 apply out of order 32""#,
        r#""kind":"log","topic":"panic","msg":"panicked: {message}","args":{"message":"server 0 apply out of order 32"}"#,
        r#""kind":"test.end","name":"T","verdict":"fail","why":"apply error: server 0 apply out of order 32""#,
    ] {
        assert!(fails_on_killed_peer(&steps(0, report)), "{report}");
        assert!(!fails_on_killed_peer(&steps(1, report)), "{report}");
    }
    assert!(!fails_on_killed_peer(&steps(
        0,
        r#""kind":"log","topic":"test","msg":"server 0 has another command at index 32""#
    )));
}
