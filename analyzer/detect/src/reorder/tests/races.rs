//! Tests that predicted data races are real.
//!
//! An interpreter runs a random program with the predicted schedule. Both tasks must then be about to make their
//! access, so that either can go first.

use std::collections::{BTreeSet, VecDeque};

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;

use super::{steps, task};
use crate::detect::detectors::races::predicted_races::{PredictedRace, predict};
use crate::facts::Facts;
use crate::test_support::campaign_size;
use crate::test_support::program::{Program, programs, run_by, run_scheduled, schedules, sharing_programs};
use crate::testing::trace_from_jsonl;

/// A work budget that is ample for small programs.
const WORK: usize = 10_000_000;

/// All races that the trace predicts, whether or not they happened.
pub(super) fn all_races(facts: &Facts<'_>) -> Vec<PredictedRace> {
    let (races, is_whole) = predict(facts, std::iter::empty(), |_, _| false, WORK);
    assert!(is_whole, "there was more than enough time");
    races
}

/// Returns the first event that `task` records when it continues after `steps`, without its timestamp.
fn next_line(program: &Program, mut steps: VecDeque<usize>, task: usize) -> String {
    let planned = steps.len();
    let run = run_by(program, |ready| match steps.pop_front() {
        Some(step) => {
            assert!(ready.contains(&step), "task {step} cannot go on as planned");
            step
        }
        None if ready.contains(&task) => task,
        None => ready[0],
    });
    // Skip the header line, and the events with which a task's first step announces its start.
    let written = planned.checked_sub(1).map_or(1, |last| run.steps[last]);
    let begins = |line: &&str| line.contains(r#""task.begin""#) || line.contains(r#""rpc.recv""#);
    let line = run.jsonl.lines().skip(written).find(|line| !begins(line)).unwrap_or_default();
    line.split_once(',').map_or_else(String::new, |(_, rest)| rest.to_owned())
}

fn are_brought_about(programs: &impl Strategy<Value = Program>) {
    let mut runner = TestRunner::deterministic();
    let mut brought_about = 0;
    for _ in 0..campaign_size(3_000) {
        let (program, schedule) = (programs, schedules()).new_tree(&mut runner).expect("there are programs").current();
        let run = run_scheduled(&program, &schedule);
        let trace = trace_from_jsonl(&run.jsonl);
        for race in all_races(&Facts::new(&trace, &[])) {
            let tasks: BTreeSet<usize> = race.accesses.iter().map(|event| task(trace.event(*event))).collect();
            let steps = steps(&trace, &run, &race.last, &tasks);
            for access in race.accesses {
                let access = trace.event(access);
                let next = next_line(&program, steps.clone(), task(access));
                let is_access = next.contains(&format!(r#""src":"{}""#, access.src().unwrap_or_default()))
                    && next.contains(&format!(r#""kind":"{}""#, access.kind_name()));
                assert!(is_access, "task {} does {next}\ninstead of {access:?} in\n{}", task(access), run.jsonl);
            }
            brought_about += 1;
        }
    }
    println!("{brought_about} races, all brought about");
    assert!(brought_about > campaign_size(300), "only {brought_about} were predicted: that proves little");
}

#[test]
fn tasks_that_share_variables_meet_at_them() {
    are_brought_about(&sharing_programs());
}

#[test]
fn whatever_else_they_do() {
    are_brought_about(&programs());
}
