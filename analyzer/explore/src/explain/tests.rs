//! Checks the words for each kind of deciding choice.

use super::*;
use crate::{plan, trace_of};

fn cause(events: &[&str], limit: Option<&Doubt>) -> Cause {
    let mut trace = trace_of(&[&[r#""kind":"test.begin","task":1,"name":"T""#], events].concat());
    trace.assume("language", &"go".into());
    let fired = plan::fired(&trace);
    Deciding {
        trace: &trace,
        fired: &fired,
        limit,
        needs_clock: false,
        effects: Effects::default(),
        sources: &|_| None,
    }
    .cause()
    .unwrap()
}

#[test]
fn a_pause_names_its_margin_and_the_sleep() {
    let sleep = r#""kind":"sleep","task":1,"for":3000000,"src":"a_test.go:11""#;
    let pause =
        r#""kind":"fault","task":2,"what":"pause","point":"lock","for":3240000,"rule":0,"nth":1,"src":"a.go:13""#;
    let cause = cause(&[sleep, pause], Some(&Doubt::Slept("a_test.go:11".into())));
    assert_eq!((cause.kind, cause.margin_ms), (CauseKind::Pause, Some(3.3)));
    assert_eq!(cause.text, "fails if the goroutine at a.go:13 is 3.3 ms late; the test sleeps 3 ms at a_test.go:11");
}

#[test]
fn only_a_line_that_waits_is_called_a_wait() {
    let pause = r#""kind":"fault","task":2,"what":"pause","point":"lock","for":5,"rule":0,"nth":1,"src":"a.go:13""#;
    let limit = |kind: &str| {
        let event = format!(r#""kind":"{kind}","task":1,"src":"a.go:7""#);
        cause(&[pause, &event], Some(&Doubt::Timeout("a.go:7".into()))).text.split_once("; ").unwrap().1.to_owned()
    };
    assert_eq!(limit("timer.fire"), "a timer then ends the wait at a.go:7");
    assert_eq!(limit("lock.acquire"), "a timer meanwhile wakes a task, which goes on at a.go:7");
}

#[test]
fn an_order_without_a_shared_object_names_only_the_task_that_is_held_up() {
    let events = [
        r#""kind":"task.begin","task":2,"src":"a.go:12""#,
        r#""kind":"fault","task":1,"what":"preempt","before":"sync","rank":1,"rule":0,"nth":1,"src":"a_test.go:9""#,
        r#""kind":"chan.send","task":2,"chan":1,"src":"a.go:14""#,
        r#""kind":"log","task":1,"msg":"canceled","src":"a_test.go:10""#,
    ];
    let text = "fails if the test is held up at a_test.go:9 while other tasks continue";
    assert_eq!(cause(&events, None).text, text);
}

#[test]
fn a_pause_that_crashes_the_program_is_its_race_unless_the_test_has_relied_on_time() {
    let pause = r#""kind":"fault","task":2,"what":"pause","point":"lock","for":9,"rule":0,"nth":1,"src":"a.go:13""#;
    let is_race = |src: &str, limit: &str| {
        let panic = format!(r#""kind":"log","task":3,"topic":"panic","msg":"closed","src":"{src}""#);
        cause(&[pause, &panic], Some(&Doubt::Slept(limit.into()))).is_race_in_program
    };
    assert!(is_race("a.go:20", "a.go:5") && !is_race("a.go:20", "a_test.go:5") && !is_race("a_test.go:9", "a.go:5"));
}

#[test]
fn a_worker_that_is_late_for_its_next_job_does_not_race() {
    let is_race = |start: &str, point: &str, next: &str| {
        let begin = format!(r#""kind":"task.begin","task":2,"src":"{start}""#);
        let late = format!(r#""kind":"fault","task":2,"what":"preempt","before":"{point}","rule":0,"src":"a.go:14""#);
        let next = format!(r#""kind":"{next}","task":2,"chan":1,"lock":1,"src":"a.go:14""#);
        let test = r#""kind":"chan.sent","task":1,"chan":1,"src":"a.go:30""#;
        cause(&[&begin, &late, test, &next], None).is_race_in_program
    };
    assert!(!is_race("a.go:12", "channel", "chan.received"));
    assert!(is_race("a.go:12", "lock", "lock.acquire") && is_race("a_test.go:5", "channel", "chan.received"));
}

#[test]
fn a_pause_has_the_length_that_the_trace_shows() {
    let text = |next_ns: u64| {
        let trace = peerscope_trace::testing::trace_from_jsonl(&format!(
            r#"{{"ts":0,"kind":"fault","task":2,"what":"pause","point":"lock","for":28000,"rule":0,"nth":1,"src":"a.rs:1"}}
            {{"ts":{next_ns},"kind":"log","task":2,"msg":"next"}}"#
        ));
        let (fired, effects) = (&plan::fired(&trace), Effects::default());
        Deciding { trace: &trace, fired, limit: None, needs_clock: false, effects, sources: &|_| None }
            .cause()
            .unwrap()
            .text
    };
    assert_eq!(text(520_000), "fails if the thread at a.rs:1 is 520 µs late");
    assert_eq!(text(9_000_000), "fails if the thread at a.rs:1 is 28 µs late");
}

#[test]
fn only_a_sleep_of_the_test_gets_advice() {
    let pause = r#""kind":"fault","task":2,"what":"pause","point":"lock","for":9,"rule":0,"nth":12,"src":"a.go:13""#;
    let with_sleep = |src: &str| {
        let sleep = format!(r#""kind":"sleep","task":1,"for":5,"src":"{src}""#);
        cause(&[&sleep, pause], Some(&Doubt::Slept(src.into())))
    };
    assert!(with_sleep("a_test.go:11").remedy.ends_with("instead of sleeping."));
    assert_eq!(with_sleep("a.go:11").remedy, "");
    let alone = cause(&[pause], None);
    assert_eq!(alone.remedy, "");
    assert!(alone.text.ends_with("late (the 12th operation at that line)"), "{}", alone.text);
}

#[test]
fn the_test_is_told_to_wait_only_if_it_checks_while_the_task_is_held_up() {
    let late = r#""kind":"fault","task":2,"what":"preempt","before":"lock","rule":0,"src":"a.go:14""#;
    let check = r#""kind":"log","task":1,"topic":"test","level":"error","msg":"no","src":"a_test.go:9""#;
    assert_eq!(cause(&[late, check], None).remedy, UNAWAITED);
    assert_eq!(cause(&[late], None).remedy, "");
}

/// An order of two operations at these lines. The second one has the event with this number.
fn order(lines: [&str; 2], event: u32) -> Order {
    let [first, second] = lines.map(|src| Operation {
        task: 2,
        who: "a goroutine".into(),
        call: "Lock".into(),
        src: src.into(),
        caller: None,
        called_by: None,
        before_event: Some(event),
        is_in_passing_run: true,
    });
    Order { first, second }
}

fn remedy_with(order: Order, events: &[&str]) -> String {
    let trace = trace_of(events);
    let (fired, effects) = (&plan::fired(&trace), Effects { order: Some(order), ..Effects::default() });
    Deciding { trace: &trace, fired, limit: None, needs_clock: false, effects, sources: &|_| None }
        .cause()
        .unwrap()
        .remedy
}

#[test]
fn two_lines_of_the_test_are_not_blamed_on_it() {
    let late = r#""kind":"fault","task":2,"what":"preempt","before":"lock","rule":0,"src":"a.go:14""#;
    assert_eq!(remedy_with(order(["a_test.go:1", "a_test.go:2"], 0), &[late]), "");
}

#[test]
fn a_second_check_is_advised_only_between_two_acquisitions_of_one_lock() {
    let remedy = |first_lock: u32| {
        let events: [&str; 4] = [
            &format!(r#""kind":"lock.acquire","task":2,"lock":{first_lock},"src":"a.go:1""#),
            r#""kind":"fault","task":2,"what":"pause","point":"lock","for":9,"rule":0,"nth":1,"src":"a.go:5""#,
            r#""kind":"lock.acquire","task":2,"lock":1,"src":"a.go:5""#,
            r#""kind":"log","task":2,"topic":"panic","msg":"stale","src":"a.go:6""#,
        ];
        remedy_with(order(["a.go:9", "a.go:5"], 2), &events)
    };
    assert_eq!([remedy(1), remedy(2)], [RECHECK, ""]);
}

#[test]
fn tests_that_run_at_once_need_a_race_for_advice() {
    let has_advice = |are_at_once, order| !other_tests(&["B".into()], are_at_once, order).remedy.is_empty();
    assert!(has_advice(true, Some(order(["a.go:1", "a.go:2"], 0))) && has_advice(false, None));
    assert!(!has_advice(true, None));
}

#[test]
fn a_choice_gets_advice_only_if_its_kind_has_one_fix() {
    let trace = trace_of(&[r#""kind":"log","msg":"chosen","src":"a.go:1""#]);
    let has_advice = |kind| !value(kind, trace.event(EventId(0))).2.is_empty();
    assert_eq!([Choice::MapOrder, Choice::Select].map(has_advice), [true; 2]);
    assert_eq!([Choice::Random, Choice::Clock].map(has_advice), [false; 2]);
}

#[test]
fn a_sleep_of_the_test_gets_no_advice_if_the_program_has_panicked() {
    let sleep = r#""kind":"sleep","task":1,"for":5,"src":"a_test.go:11""#;
    let pause = r#""kind":"fault","task":2,"what":"pause","point":"lock","for":9,"rule":0,"nth":1,"src":"a.go:13""#;
    let panic = r#""kind":"log","task":2,"topic":"panic","msg":"send on closed channel","src":"a.go:14""#;
    assert_eq!(cause(&[sleep, pause, panic], Some(&Doubt::Slept("a_test.go:11".into()))).remedy, "");
}

#[test]
fn a_test_that_has_timed_out_is_not_told_to_wait() {
    let remedy = |failure_ns: u64| {
        let trace = peerscope_trace::testing::trace_from_jsonl(&format!(
            r#"{{"peerscope":1,"unit":"ns","meta":{{"language":"go"}}}}
            {{"ts":0,"kind":"test.begin","task":1,"name":"T"}}
            {{"ts":1,"kind":"fault","task":2,"what":"preempt","before":"lock","rule":0,"src":"a.go:14"}}
            {{"ts":{failure_ns},"kind":"log","task":1,"topic":"test","level":"error","msg":"no","src":"a_test.go:9"}}"#
        ));
        let effects = Effects { order: Some(order(["a.go:1", "a.go:14"], 0)), ..Effects::default() };
        let fired = &plan::fired(&trace);
        let deciding = Deciding { trace: &trace, fired, limit: None, needs_clock: false, effects, sources: &|_| None };
        deciding.cause().unwrap().remedy
    };
    assert_eq!([remedy(2), remedy(5_000_000_000)], [UNAWAITED, ""]);
}
