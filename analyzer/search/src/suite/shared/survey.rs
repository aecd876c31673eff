//! Gives many tests their first run in one process, if a process for each would take too much of the time.
//!
//! That helps with thousands of trivial tests, and with work that each process does once. A test that does not pass
//! there, or that makes choices, still gets runs of its own.

use std::time::Duration;

use peerscope_explore::choices;
use peerscope_explore::tuning::suite as tuning;
use peerscope_report::report::verdicts::Verdict;
use peerscope_run::target::Meeting;

use super::blame;
use crate::campaign::{Done, Job, Plan};
use crate::causes;
use crate::judge::history::{Purpose, Shown};
use crate::suite::context::Context;
use crate::suite::kind::RunKind;
use crate::suite::state::State;
use crate::suite::test::observations::is_sequential;
use crate::suite::test::{Role, Searched};
use crate::suite::{jobs, needs, neighbors};

/// Returns a survey, which gives many tests their first run in one process, in place of the first run of the test at `index`.
/// `number` is that of the run.
///
/// Returns `None` if the test is to run alone. [`is_due`] decides that.
pub(in crate::suite) fn job(context: &Context<'_>, state: &mut State, index: usize, number: usize) -> Option<Job> {
    if !is_due(context, state, index) {
        return None;
    }
    let binary = state.tests[index].id.binary;
    let start = time_of_start(state, binary)?;

    let mut names = take_waiting_tests(state, binary);
    let surveys = state.surveys.entry(binary).or_default();
    surveys.is_running = true;
    // It counts as lost until `count` sees that it has got through most of its tests. Too many lost surveys end them.
    surveys.lost += 1;

    let limit = start * tuning::LOW_OUTLIER_FACTOR + tuning::SURVEY_TIME_PER_TEST * names.len() as u32;
    let job = jobs::job(context, &mut state.tests[index], RunKind::Survey, limit, number);
    let seed = context.options.seed;
    let plan = Plan::new(context.screening_provoker(), seed, choices::all(seed));
    Some(Job { test: names.pop(), others: names, plan: Some(plan), ..job })
}

/// Whether the first run of the test at `index` is to be a survey: many tests are waiting, and a process for each would take
/// too much of the time.
pub(in crate::suite) fn is_due(context: &Context<'_>, state: &State, index: usize) -> bool {
    if !is_allowed(context, state, index) {
        return false;
    }
    let binary = state.tests[index].id.binary;
    let Some(start) = time_of_start(state, binary) else { return false };
    let waiting = state.entries_of(binary).filter(|test| is_waiting(test)).count();
    let time_of_all_starts = start * waiting as u32;
    waiting >= tuning::SURVEY_TESTS && time_of_all_starts >= context.part_of_time(tuning::SURVEY_SHARE)
}

/// Whether a survey may take the place of the next run of the test at `index`.
fn is_allowed(context: &Context<'_>, state: &State, index: usize) -> bool {
    // A survey would undo the order of first runs in a Rust lab.
    if state.shares.tests[index].rank > 0 {
        return false;
    }
    // With a limit on runs, each test gets its runs alone. And tests share a process only if the user's command lets them.
    if context.options.limits_runs() || context.target.meeting() == Meeting::Never {
        return false;
    }
    let test = &state.tests[index];
    let Some(surveys) = state.surveys.get(&test.id.binary) else { return false };
    !surveys.is_running && surveys.lost < tuning::LOST_SURVEYS && is_waiting(test)
}

/// Returns at most how long it takes to start a process of `binary`. That is unknown until one of its tests has run.
fn time_of_start(state: &State, binary: Option<usize>) -> Option<Duration> {
    let surveys = state.surveys.get(&binary)?;
    let in_this_search = surveys.start?;
    let in_earlier_searches = surveys.earlier_start.unwrap_or(Duration::MAX);
    Some(in_this_search.min(in_earlier_searches))
}

/// Whether `test` has had no run yet, and could get its first one in a survey.
fn is_waiting(test: &Searched) -> bool {
    let is_top_level_test = test.role == Role::Test && !test.is_subtest() && !test.id.is_scenario();
    is_top_level_test && test.real_time.is_none() && !test.is_surveyed && test.runs() == 0
}

/// Marks as many waiting tests of `binary` as surveyed as one survey can have, and returns their names.
fn take_waiting_tests(state: &mut State, binary: Option<usize>) -> Vec<String> {
    let waiting = state.tests.iter_mut().filter(|test| test.id.binary == binary && is_waiting(test));
    let mut names = Vec::new();
    for test in waiting.take(tuning::TESTS_IN_ORDER) {
        test.is_surveyed = true;
        names.extend(test.id.name.clone());
    }
    names
}

/// Counts a run for each test that has passed in a survey. One that has failed there gets a process of its own.
pub(in crate::suite) fn count(context: &Context<'_>, state: &mut State, done: &Done) {
    let surveys = state.surveys.entry(done.run.binary).or_default();
    let has_got_through_most = 2 * done.outcome.tests.len() > done.others.len();
    if has_got_through_most {
        // The survey was counted as lost when it began.
        surveys.lost -= 1;
    }
    let start = surveys.start.unwrap_or_default();
    // A failure that belongs to no test may be any test's.
    if blame::note_failure_outside_tests(context, state, done) {
        return;
    }

    let failed = blame::failed_tests(context, done);
    let with_nodes = Vec::from_iter(done.outcome.traces.iter().flat_map(peerscope_detect::nodes::tests));
    for result in &done.outcome.tests {
        // Only a first run alone lets a test get scenarios.
        if with_nodes.contains(&result.name) {
            continue;
        }
        let Some(index) = state.position(done.run.binary, &result.name) else { continue };
        let test = &mut state.tests[index];
        if failed.contains(&&result.name) {
            test.history.add(Purpose::Batch, Shown::Unjudged);
            test.needs_own_process = true;
        } else if result.verdict == Verdict::Passed {
            test.history.add(Purpose::Batch, Shown::Pass);
            // A test without choices would only do the same in a run alone.
            if is_sequential(&done.outcome, &result.name) && test.planned == [RunKind::First] {
                test.has_choices = false;
                test.planned.clear();
            }
            // With a guess of its time, the test no longer gets a first run ahead of the others.
            state.shares.tests[index].guess(start);
            needs::update(context, state, index);
        }
    }
}

/// Counts the failure of a survey that has written files. Those may keep a run alone from showing it again.
///
/// Returns the run unless its files are to be kept.
pub(in crate::suite) fn count_failure_with_files(
    context: &Context<'_>,
    state: &mut State,
    mut done: Done,
    neighbors: Vec<usize>,
) -> Option<Done> {
    // The provoker of a survey only screens, and has not judged the run.
    done.verdict.set_failure(causes::of_outcome(&done.outcome, context.checks()), &done.outcome);
    if !done.verdict.has_failed() {
        return Some(done);
    }
    let Some(failed_index) = blame::victim(context, state, &mut done) else { return Some(done) };
    // The runs of a test that may write files must not overlap.
    state.shares.tests[failed_index].is_exclusive = true;
    done.outcome.traces.clear();
    neighbors::count_first_run(context, state, failed_index, done, neighbors)
}
