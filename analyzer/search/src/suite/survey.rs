//! Gives many tests their first run in one process, if a process for each would take too much of the time.
//!
//! That helps with thousands of trivial tests, and with work that each process does once. A test that does not pass
//! there, or that makes choices, still gets runs of its own.

use std::time::Duration;

use peerscope_explore::choices;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::Meeting;

use super::observations::is_sequential;
use super::step::Step;
use super::test::{Role, Searched};
use super::{State, Suite};
use crate::campaign::{Done, Job, Plan};
use crate::causes;
use crate::judge::history::{Purpose, Shown};
use crate::report::verdicts::Verdict;

/// What is known about the surveys of one binary.
#[derive(Default)]
pub(super) struct Surveys {
    /// The time of its shortest first run, which bounds that of starting a process.
    pub(super) start: Option<Duration>,
    /// The same in earlier searches.
    pub(super) earlier_start: Option<Duration>,
    pub(super) is_running: bool,
    /// How many have not got through most of their tests.
    lost: u32,
}

impl Suite<'_> {
    /// Returns a survey in place of the first run of the test at `index`, if that is worth it.
    pub(super) fn survey(&self, state: &mut State, index: usize, number: usize) -> Option<Job> {
        // A survey would undo the order of first runs in a Rust lab.
        if state.shares.tests[index].rank > 0 {
            return None;
        }
        let binary = state.tests[index].id.binary;
        let surveys = state.surveys.get_mut(&binary)?;
        let is_due = |test: &Searched| {
            let is_new = test.runs() == 0 && !test.is_surveyed && test.real_time.is_none() && !test.id.is_scenario();
            test.id.binary == binary && test.role == Role::Test && !test.is_subtest() && is_new
        };
        let is_wanted = self.options.most_runs == u64::MAX && self.target.meeting() != Meeting::Never;
        if !is_wanted || surveys.is_running || surveys.lost >= tuning::LOST_SURVEYS || !is_due(&state.tests[index]) {
            return None;
        }
        let start = surveys.start?.min(surveys.earlier_start.unwrap_or(Duration::MAX));
        let count = state.tests.iter().filter(|test| is_due(test)).count();
        if count < tuning::SURVEY_TESTS || start * (count as u32) < self.options.time.mul_f64(tuning::SURVEY_SHARE) {
            return None;
        }
        let mut names = Vec::new();
        for test in state.tests.iter_mut().filter(|test| is_due(test)).take(tuning::TESTS_IN_ORDER) {
            test.is_surveyed = true;
            names.extend(test.id.name.clone());
        }
        surveys.is_running = true;
        surveys.lost += 1;
        let limit = start * tuning::LOW_OUTLIER_FACTOR + tuning::SURVEY_TIME_PER_TEST * names.len() as u32;
        let job = self.job(&mut state.tests[index], Step::Survey, limit, number);
        let seed = self.options.seed;
        let plan = Plan::new(self.new_provoker().screening().into(), seed, choices::all(seed));
        Some(Job { test: names.pop(), others: names, plan: Some(plan), ..job })
    }

    /// Counts the failure of a survey that has written files. Those may keep a run alone from showing it again.
    pub(super) fn count_writing_survey(
        &self,
        state: &mut State,
        mut done: Done,
        neighbors: Vec<usize>,
    ) -> Option<Done> {
        done.verdict.failure = causes::of_outcome(&done.outcome, self.target.session().checks());
        if !done.verdict.has_failed() {
            return Some(done);
        }
        let Some(victim) = self.victim(state, &mut done) else { return Some(done) };
        state.shares.tests[victim].is_exclusive = true;
        done.outcome.traces.clear();
        self.count_first(state, victim, done, neighbors)
    }

    /// Counts a run for each test that has passed in a survey.
    pub(super) fn count_survey(&self, state: &mut State, done: &Done) {
        let failed = Vec::from_iter(done.outcome.failed_tests(self.target.session().checks()).map(|it| &it.name));
        let surveys = state.surveys.entry(done.run.binary).or_default();
        surveys.lost -= u32::from(2 * done.outcome.tests.len() > done.others.len());
        let start = surveys.start.unwrap_or_default();
        // A failure that belongs to no test may be any test's.
        if self.note_failure_outside_tests(state, done) {
            return;
        }
        let with_nodes = Vec::from_iter(done.outcome.traces.iter().flat_map(crate::nodes::tests));
        // Only a first run alone lets a test get scenarios.
        for result in done.outcome.tests.iter().filter(|test| !with_nodes.contains(&test.name)) {
            let Some(index) = state.position(done.run.binary, &result.name) else { continue };
            let test = &mut state.tests[index];
            if failed.contains(&&result.name) {
                test.history.add(Purpose::Batch, Shown::Unjudged);
                test.needs_own_process = true;
            } else if result.verdict == Verdict::Passed {
                test.history.add(Purpose::Batch, Shown::Pass);
                if is_sequential(&done.outcome, &result.name) && test.steps == [Step::First] {
                    test.has_choices = false;
                    test.steps.clear();
                }
                state.shares.tests[index].guess(start);
                self.update(state, index);
            }
        }
    }
}
