//! Tests that predicted deadlocks are real.
//!
//! An interpreter runs random programs, and the detectors predict deadlocks from the traces. Each program is then run
//! again with the finding's schedule, and must hang.

mod cycles;
mod races;
mod reference;

use std::collections::{BTreeSet, VecDeque};

use peerscope_trace::model::{Event, EventId, Trace};
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;

use crate::detect::detector::Thresholds;
use crate::detect::registry;
use crate::facts::Facts;
use crate::finding::{Class, Finding};
use crate::test_support::campaign_size;
use crate::test_support::program::{
    Program, Run, nesting_programs, run_by, run_scheduled, schedules, talking_programs,
};
use crate::testing::trace_from_jsonl;

/// The interpreter's number for the task of `event`.
fn task(event: Event<'_>) -> usize {
    let id = event.task().map(|task| event.trace().tasks().id(task).to_string());
    id.and_then(|id| id.parse().ok()).expect("the machine numbers its tasks")
}

/// Converts a finding's schedule to the sequence of tasks that take a step. The interpreter uses each event's index as
/// its timestamp.
fn steps(trace: &Trace, run: &Run, schedule: &[EventId], cycle: &BTreeSet<usize>) -> VecDeque<usize> {
    let last = |wanted: usize| {
        let last = schedule.iter().map(|event| trace.event(*event)).find(|event| task(*event) == wanted);
        last.map_or(0, |event| event.ts() as usize + 1)
    };
    // The first line of the trace is its header.
    let ends: Vec<usize> = run.steps.iter().map(|lines| lines - 1).collect();
    let begin = |step: usize| step.checked_sub(1).map_or(0, |before| ends[before]);
    let lines: Vec<&str> = run.jsonl.lines().collect();
    // A step that records several events may extend past the schedule, unless the excess acquires a lock. For the tasks
    // of the cycle, the excess is the request for their next lock.
    let is_kept = |step: usize| {
        let (by, writes) = (run.by[step], begin(step) < ends[step]);
        let takes = || (last(by)..ends[step]).any(|event| lines[event + 1].contains(r#""lock.acquire""#));
        writes && if cycle.contains(&by) { ends[step] <= last(by) } else { begin(step) < last(by) && !takes() }
    };
    // A step that writes nothing belongs to the next of its task that does.
    let goes_on = |step: usize| (step..run.by.len()).any(|later| run.by[later] == run.by[step] && is_kept(later));
    // A task that waited for a lock could now find it free and take it too early, so it requests the lock only when it
    // originally acquired it. A task that never got the lock waits as before.
    let waits = |step: usize| {
        let own = format!(r#""task":{},"#, run.by[step]);
        let mut later = lines[ends[step] + 1..].iter().filter(|line| line.contains(&own));
        let is_wait = begin(step) < ends[step] && lines[ends[step]].contains(r#""lock.wait""#);
        is_wait && later.next().is_some_and(|line| !line.contains("outcome"))
    };
    (0..run.by.len()).filter(|step| goes_on(*step) && !waits(*step)).map(|step| run.by[step]).collect()
}

/// Runs `program` by the schedule `steps`. After that, the tasks of `cycle` run first, and others only if those are
/// blocked. Returns the tasks that hang at the end, and the trace.
fn replay(program: &Program, mut steps: VecDeque<usize>, cycle: &BTreeSet<usize>) -> (BTreeSet<usize>, String) {
    let run = run_by(program, |ready| {
        let planned = steps.pop_front().filter(|task| ready.contains(task));
        let in_cycle = || ready.iter().copied().find(|task| cycle.contains(task));
        planned.or_else(in_cycle).unwrap_or(ready[0])
    });
    (run.blocked.into_iter().collect(), run.jsonl)
}

fn predicted(detector: &str, trace: &Trace) -> Vec<Finding> {
    let facts = Facts::new(trace, &[]);
    let detector = registry::find(detector).expect("it is there");
    let outcome = (detector.run)(&facts, &Thresholds::default());
    outcome.findings.into_iter().filter(|finding| finding.class == Class::Predicted).collect()
}

/// Asserts that every deadlock that `detector` predicts for `programs` occurs under the predicted schedule.
fn is_brought_about(detector: &str, programs: &impl Strategy<Value = Program>) {
    let mut runner = TestRunner::deterministic();
    let mut brought_about = 0;
    for _ in 0..campaign_size(4_000) {
        let (program, schedule) = (programs, schedules()).new_tree(&mut runner).expect("there are programs").current();
        let run = run_scheduled(&program, &schedule);
        let trace = trace_from_jsonl(&run.jsonl);
        for finding in predicted(detector, &trace) {
            let cycle: BTreeSet<usize> =
                finding.witnesses.iter().map(|witness| task(trace.event(witness.event))).collect();
            let (hang, replayed) = replay(&program, steps(&trace, &run, &finding.schedule, &cycle), &cycle);
            let traces = || format!("{:#?}\n{}\nreplayed:\n{replayed}", finding.witnesses, run.jsonl);
            assert!(hang.is_superset(&cycle), "{}: {hang:?} hang\n{}", finding.title, traces());
            brought_about += 1;
        }
    }
    println!("{brought_about} predictions of {detector}, all brought about");
    assert!(brought_about > campaign_size(100), "only {brought_about} were predicted: that proves little");
}

#[test]
fn tasks_that_take_locks_in_opposite_orders_can_hang() {
    is_brought_about("lock-order-inversion", &nesting_programs());
}

#[test]
fn tasks_that_communicate_while_holding_a_lock_can_hang() {
    is_brought_about("lock-held-across-channel", &talking_programs());
}
