//! Checks the pairs of generated programs against both of their runs.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::test_runner::TestRunner;

use super::*;
use crate::trace_of;

/// An operation of a generated program: its object, and whether it only reads.
type Program = Vec<Vec<(u64, bool)>>;

/// Runs the tasks of `program` in these turns, with `offset` added to all IDs. Returns the trace and its lines in order.
fn execute(program: &Program, turns: &[usize], offset: u64) -> (Trace, Vec<String>) {
    let mut events = Vec::new();
    for id in (0..program.len() as u64).map(|task| task + offset) {
        events.push(format!(r#""kind":"task.spawn","task":1,"child":{id},"src":"a.go:1""#));
        events.push(format!(r#""kind":"task.begin","task":{id}"#));
    }
    let mut lines = Vec::new();
    let mut tasks = Vec::from_iter(program.iter().map(|operations| operations.iter().enumerate()));
    for task in turns.iter().map(|turn| turn % program.len()) {
        let Some((step, (object, reads))) = tasks[task].next() else { continue };
        lines.push(format!("{task}.go:{step}"));
        events.push(format!(
            r#""kind":"log","topic":"access","by":{},"number":{},"object":{},"call":"{object}","reads":{reads},"src":"{task}.go:{step}""#,
            task as u64 + offset,
            lines.len(),
            object + offset,
        ));
    }
    (trace_of(&Vec::from_iter(events.iter().map(String::as_str))), lines)
}

#[test]
fn exactly_the_conflicts_that_change_places_are_printed() {
    let turns = || vec(0..12_usize, 0..20);
    let programs = (vec(vec((0..2_u64, any::<bool>()), 1..4), 2..4), turns(), turns());
    let result = TestRunner::deterministic().run(&programs, |(program, one, other)| {
        let (trace, failing) = execute(&program, &one, 10);
        let (twin, passing) = execute(&program, &other, 20);
        let watched = [&trace, &twin].map(Watched::read);
        let runs = Runs::new(&watched[0], &watched[1]);
        let place = |lines: &[String], line: &String| lines.iter().position(|it| it == line).unwrap_or(usize::MAX);
        for (first, a) in watched[0].accesses.iter().zip(&failing) {
            for (second, b) in watched[1].accesses.iter().zip(&passing) {
                let conflicts = a[..1] != b[..1] && first.call == second.call && !(first.is_read && second.is_read);
                let swaps = place(&failing, a) < place(&failing, b) && place(&passing, b) < place(&passing, a);
                let common = failing.iter().zip(&passing).take_while(|(one, other)| one == other).count();
                let was_used = watched[1].accesses[..common].iter().any(|it| it.call == second.call);
                let is_comparable = failing.contains(b) || passing.contains(a) || was_used;
                let is_expected = conflicts && swaps && is_comparable;
                let commutes = first.call == second.call && !conflicts && is_comparable;
                let text = runs.order([first.key, second.key], &trace, &|_| None).map(|order| order.to_string());
                let call = &first.call;
                let sentence = format!(
                    "the thread started at a.go:1 runs `{call}` at {a} before another thread runs `{call}` at {b}"
                );
                let anywhere = runs.with(Conflicts::Anywhere).order([first.key, second.key], &trace, &|_| None);
                prop_assert_eq!(anywhere.is_some(), swaps && a[..1] != b[..1] && !commutes);
                prop_assert_eq!(text, is_expected.then_some(sentence));
            }
        }
        Ok(())
    });
    result.unwrap();
}

#[test]
fn a_pair_needs_a_line_of_the_users() {
    let is_named = |callers: &str| {
        let access = |task| {
            format!(
                r#""kind":"log","topic":"access","by":{task},"number":1,"object":1,"call":"Lock","src":"vendor/a/a.go:{task}","callers":"{callers}""#
            )
        };
        let run = |[one, other]: [u64; 2]| {
            trace_of(&[
                r#""kind":"task.begin","task":1"#,
                r#""kind":"task.begin","task":2"#,
                &access(one),
                &access(other),
            ])
        };
        let (trace, twin) = (run([1, 2]), run([2, 1]));
        let [failing, passing] = [&trace, &twin].map(Watched::read);
        Runs::new(&failing, &passing)
            .order([0, 1].map(|index| failing.accesses[index].key), &trace, &|_| None)
            .is_some()
    };
    assert_eq!(["", "main.go:3"].map(is_named), [false, true]);
}

#[test]
fn a_task_that_waits_in_a_select_does_not_go_on() {
    let goes_on = |calls: &[(u64, &str)]| {
        let access = |(line, (task, call)): (usize, &(u64, &str))| {
            format!(
                r#""kind":"log","topic":"access","by":{task},"number":1,"object":1,"call":"{call}","src":"a.go:{line}""#
            )
        };
        let begins = [1, 2, 3].map(|task| format!(r#""kind":"task.begin","task":{task}"#));
        let events = Vec::from_iter(begins.into_iter().chain(calls.iter().enumerate().map(access)));
        let run = Watched::read(&trace_of(&Vec::from_iter(events.iter().map(String::as_str))));
        run.goes_on([0, calls.len() - 1].map(|index| run.accesses[index].key))
    };
    assert!(!goes_on(&[(1, "select"), (1, "select"), (3, "Lock"), (2, "close")]));
    assert!(goes_on(&[(1, "select"), (1, "Lock"), (2, "close")]));
}

/// Runs a test that starts one timer for each element of `fires`, and then stops them. A stopped timer does not fire.
fn execute_timers(fires: &[bool], offset: u64) -> Trace {
    let mut events = vec![r#""kind":"task.begin","task":1"#.to_owned()];
    let access = |number: usize, by: u64, call: &str, timer: usize| {
        let object = offset + timer as u64;
        format!(
            r#""kind":"log","topic":"access","by":{by},"number":{number},"object":{object},"call":"{call}","src":"{call}.go:{timer}""#
        )
    };
    (0..fires.len()).for_each(|timer| events.push(access(events.len(), 1, "AfterFunc", timer)));
    for (timer, has_fired) in fires.iter().enumerate() {
        let task = offset + timer as u64;
        if *has_fired {
            events.push(format!(r#""kind":"task.begin","task":{task},"src":"AfterFunc.go:{timer}""#));
            events.push(access(events.len(), task, Operation::FIRE, timer));
        }
        events.push(access(events.len(), 1, "Stop", timer));
    }
    trace_of(&Vec::from_iter(events.iter().map(String::as_str)))
}

#[test]
fn a_timer_is_printed_exactly_if_it_fires_before_its_own_stop_only_in_the_failing_run() {
    let result = TestRunner::deterministic().run(&vec(any::<[bool; 2]>(), 1..5), |timers| {
        let [trace, twin] =
            [0, 1].map(|run| execute_timers(&Vec::from_iter(timers.iter().map(|it| it[run])), 10 << run));
        let watched = [&trace, &twin].map(Watched::read);
        let runs = Runs::new(&watched[0], &watched[1]);
        let pairs = watched[0].accesses.iter().flat_map(|a| watched[1].accesses.iter().map(|b| [a.key, b.key]));
        let orders = pairs.filter_map(|pair| runs.order(pair, &trace, &|_| None));
        let printed =
            orders.filter(|order| order.first.call == Operation::FIRE).map(|it| [it.first.src, it.second.src]);
        let early = (0..timers.len()).filter(|timer| timers[*timer] == [true, false]);
        let expected = early.map(|timer| [Operation::FIRE, "Stop"].map(|call| format!("{call}.go:{timer}")));
        prop_assert_eq!(Vec::from_iter(printed), Vec::from_iter(expected));
        Ok(())
    });
    result.unwrap();
}

#[test]
fn a_task_that_has_ended_without_its_operation_is_not_overtaken() {
    let run = |rest: &[&str]| {
        let begins = [r#""kind":"task.begin","task":1"#, r#""kind":"task.begin","task":2"#];
        Watched::read(&trace_of(&[&begins, rest].concat()))
    };
    let close = r#""kind":"log","topic":"access","by":1,"number":2,"object":1,"call":"close","src":"a.go:1""#;
    let send = r#""kind":"log","topic":"access","by":2,"number":1,"object":1,"call":"send","src":"a.go:2""#;
    let (end, passing) = (r#""kind":"task.end","task":2"#, run(&[send, close]));
    let overtakers = |failing| Runs::new(&run(failing), &passing).overtakers(&passing.accesses[0]).len();
    assert_eq!([&[close, end], &[end, close]].map(|events| overtakers(events)), [1, 0]);
}

#[test]
fn a_side_is_named_by_the_nearest_frame_that_differs() {
    let caller = |own: &str, other: &str| {
        let [own, other] = [own, other].map(|stack| Vec::from_iter(stack.split(' ').map(str::to_owned)));
        caller(&own, &other, &|_| None).cloned()
    };
    assert_eq!(caller("a.go:1 a.go:2 a.go:3", "a.go:1 a.go:2 a.go:4").as_deref(), Some("a.go:3"));
    assert_eq!(caller("a.go:1 a.go:2", "a.go:1 a.go:2").as_deref(), Some("a.go:2"));
    assert_eq!(caller("a.go:1 a.go:2 a_test.go:3", "a.go:9").as_deref(), Some("a_test.go:3"));
    assert_eq!(caller("a_test.go:1 a_test.go:2", "a.go:9"), None);
}

#[test]
fn a_callback_of_the_test_is_named_with_the_line_of_the_program_that_calls_it() {
    let text = |callers: [&str; 2]| {
        let access = |task: usize| {
            let callers = callers[task - 1];
            format!(
                r#""kind":"log","topic":"access","by":{task},"number":1,"object":1,"call":"Add","src":"a_test.go:{task}","callers":"{callers}""#
            )
        };
        let begins = [r#""kind":"task.begin","task":1"#, r#""kind":"task.begin","task":2"#];
        let [trace, twin] =
            [[1, 2], [2, 1]].map(|[one, other]| trace_of(&[begins[0], begins[1], &access(one), &access(other)]));
        let [failing, passing] = [&trace, &twin].map(Watched::read);
        let keys = [0, 1].map(|index| failing.accesses[index].key);
        Runs::new(&failing, &passing).order(keys, &trace, &|_| None).unwrap().to_string()
    };
    let plain = "a thread runs `Add` at a_test.go:1 before another thread runs `Add` at a_test.go:2";
    assert_eq!(text(["a_test.go:9", "vendor/b/b.go:3"]), plain);
    assert_eq!(text(["a.go:7", "a.go:7"]), format!("a.go:7 calls back into the test, where {plain}"));
    assert_eq!(text(["", "a.go:7"]), format!("{plain} (from a.go:7)"));
}
