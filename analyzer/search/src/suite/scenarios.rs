//! Fits our scenarios to how far a student has come, by the results of the course's tests.

pub(super) mod parts;
mod ranks;

use std::collections::BTreeSet;
use std::time::Duration;

use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::RAFT_TEST;
use peerscope_explore::scenario::generate::{self, Length, Part};
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::TestId;

use self::parts::{blocking_tests, finished_part, is_rust, is_sharded, part_for};
use super::context::Context;
use super::kind::RunKind;
use super::needs;
use super::state::State;
use super::test::{Role, Searched};
use crate::campaign::Job;
use crate::causes::Cause;

/// How long a scenario is taken to run, until one has.
const LIKELY_TIME: Duration = Duration::from_millis(500);

/// Adds the steps of a new scenario to `job` if the test at `index` needs them, and notes which part of the lab it uses.
pub(super) fn fill(context: &Context<'_>, tests: &mut [Searched], index: usize, kind: RunKind, job: &mut Job) {
    // A run that repeats another already has its steps.
    let needs_steps = tests[index].is_scenario() && matches!(kind, RunKind::First | RunKind::Search);
    if needs_steps && let Some(plan) = &mut job.plan {
        plan.injections.extend(steps(context, tests, &tests[index], plan.seed));
    }
    let injections: &[Injection] = job.plan.as_ref().map_or(&[], |plan| &plan.injections);
    let test = &mut tests[index];
    test.used_part = test.used_part.max(generate::part_used_by(injections));
}

/// Returns the steps of a new scenario for `test`. They use only those parts of a lab whose `tests` pass.
fn steps(context: &Context<'_>, tests: &[Searched], test: &Searched, seed: u64) -> Vec<Injection> {
    let length = Length::at(test.position);
    if test.has_nodes() {
        return generate::nodes::steps(seed, length);
    }
    let scenario = &test.id;
    let mut part = finished_part(tests, scenario).unwrap_or(Part::Elections);
    if let Some(last_part) = context.options.last_part {
        part = part.min(last_part);
    }
    // The old edition of talent-plan has no part 2D. Go's driver sees by itself whether there are snapshots.
    if is_rust(scenario) {
        let last_with_tests = tests.iter().filter_map(|test| part_for(scenario, test)).max();
        if last_with_tests == Some(Part::Persistence) {
            part = part.min(Part::Persistence);
        }
    }
    let has_groups = is_sharded(scenario) && !is_raft_of_service(scenario);
    if has_groups { generate::sharded_steps(seed, part, length) } else { generate::steps(seed, part, length) }
}

/// Gives the scenarios of each package their share of the time, once it can elect a leader.
pub(super) fn update(context: &Context<'_>, state: &mut State) {
    for index in 0..state.tests.len() {
        let test = &state.tests[index];
        if !test.is_scenario() || test.role != Role::Test {
            continue;
        }
        let entries_in_package = state.entries_of(test.id.binary).filter(|entry| entry.role != Role::Race).count();
        let mut weight = entries_in_package as f64 * advantage(state, test);
        let binary = test.id.binary;
        let has_passed_course = test.id.is_scenario() && has_passed_course(state, binary);
        if has_passed_course {
            weight = weight.max(weight_after_course(state, binary));
        }
        let share = &mut state.shares.tests[index];
        share.weight = weight * portion(test);
        // Each scenario is like a new test, so no number of runs or failures lowers the share.
        share.is_always_new = true;
        // Only our scenarios for a lab wait for other tests. The user's own tests with nodes do not.
        if test.id.is_scenario() {
            update_in_lab(context, state, index);
        }
        if has_passed_course {
            // A reserved share is half of the time, and no more.
            state.shares.tests[index].is_reserved = false;
            for test in state.tests.iter_mut().filter(|test| is_of_course(test, binary)) {
                test.has_left_time_to_scenarios = true;
            }
        }
    }
}

/// Returns the weight of a test's scenarios beside the others of its binary.
fn portion(scenario: &Searched) -> f64 {
    if is_raft_of_service(&scenario.id) { tuning::RAFT_OF_SERVICE_WEIGHT } else { 1.0 }
}

fn is_raft_of_service(scenario: &TestId) -> bool {
    scenario.name.as_deref() == Some(RAFT_TEST)
}

fn is_of_course(test: &Searched, binary: Option<usize>) -> bool {
    test.id.binary == binary && test.role == Role::Test && !test.is_scenario()
}

/// Whether each test of the course in a binary has passed once, unless it has nothing to run.
fn has_passed_course(state: &State, binary: Option<usize>) -> bool {
    let mut tests = state.tests.iter().filter(|test| is_of_course(test, binary));
    tests.all(|test| test.has_passed_assertions || test.is_replaced || test.stub().is_some())
}

/// Returns the weight, before its [`portion`], with which the scenarios of a binary together get their share of its time.
fn weight_after_course(state: &State, binary: Option<usize>) -> f64 {
    let mut scenarios = 0.0;
    let mut others = 0.0;
    for (entry, share) in state.entries().filter(|(entry, _)| entry.id.binary == binary) {
        if entry.is_scenario() && entry.role == Role::Test {
            scenarios += portion(entry);
        } else {
            others += share.weight;
        }
    }
    others * tuning::SCENARIO_SHARE / (1.0 - tuning::SCENARIO_SHARE) / scenarios
}

/// Returns how many times the time of all other tests of its package `scenario` gets. Time goes where bugs are found.
fn advantage(state: &State, scenario: &Searched) -> f64 {
    let own = BTreeSet::from_iter(root_causes(scenario));
    let all = BTreeSet::from_iter(state.entries_of(scenario.id.binary).flat_map(root_causes));
    let weight = |bugs: usize| 1.0 + tuning::WEIGHT_OF_BUG * bugs as f64;
    // One bug can fail many tests, each at a line of its own, so they never get more than the scenarios.
    (weight(own.len()) / weight(all.len() - own.len())).max(1.0)
}

fn root_causes(test: &Searched) -> impl Iterator<Item = &Cause> {
    test.ledger.failures.iter().filter_map(|done| done.verdict.root_cause())
}

/// Holds back our scenarios at `index` until the tests of the lab's first part pass.
fn update_in_lab(context: &Context<'_>, state: &mut State, index: usize) {
    state.shares.tests[index].guess(LIKELY_TIME);
    let is_own = !is_raft_of_service(&state.tests[index].id);
    state.shares.tests[index].starts_early = context.options.explores_first && is_own;
    state.shares.tests[index].starts_late = !is_own;
    let is_too_early = finished_part(&state.tests, &state.tests[index].id).is_none();
    let scenario = &mut state.tests[index];
    // An entry that is marked as replaced gets no runs, and is not in the report.
    scenario.is_replaced = is_too_early && scenario.runs() == 0;
    needs::update(context, state, index);
    if is_rust(&state.tests[index].id) {
        ranks::reserve_time(state, index);
    }
}

/// Returns a "not checked" line on what the scenarios of `test` have left out, because some of the lab's `tests` have not
/// passed. Returns `None` if nothing was left out, or if the reason is code that is not implemented.
pub(super) fn gap(tests: &[Searched], test: &Searched) -> Option<String> {
    let scenario = &test.id;
    let blocking = blocking_tests(tests, scenario);
    let first_blocked = blocking.iter().map(|(part, _)| *part).min()?;
    // The report has its own line for code that is not implemented.
    let is_unwritten = blocking.iter().any(|(part, test)| *part == first_blocked && test.stub().is_some());
    if is_unwritten {
        return None;
    }

    let finished = finished_part(tests, scenario);
    let (left_out, needed_tests) = match finished {
        None => ("any scenario", "the first tests of the lab"),
        Some(Part::Elections) => ("scenarios with commands", "the tests of the log"),
        Some(Part::Log) => ("scenarios with crashes", "the tests of persistence"),
        Some(Part::Persistence) => ("scenarios with snapshots", "the tests of snapshots"),
        Some(Part::Snapshots) => return None,
    };
    // The blocked part may have had some runs: from a saved failure, or from a scenario before one of its tests failed.
    let has_begun = test.used_part > finished;
    let what = if !has_begun {
        left_out.to_owned()
    } else if finished.is_none() {
        "further scenarios".to_owned()
    } else {
        format!("further {left_out}")
    };
    let module = if is_rust(scenario) { format!(" in {}", scenario.module()) } else { String::new() };
    Some(format!("{what}{module}, because {needed_tests} have not all passed; `--scenarios only` runs them anyway"))
}
