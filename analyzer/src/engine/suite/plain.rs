//! Repeats the quick tests of a binary in real time, as the user's command runs them.
//!
//! A failure that depends on something which the simulator does not model then lacks its cause, but is still found.

use std::hash::BuildHasher;
use std::time::Duration;

use rustc_hash::FxBuildHasher;

use super::test::{Role, Searched, Step};
use super::{State, Suite};
use crate::engine::campaign::{Done, Job};
use crate::engine::history::{Purpose, Shown};
use crate::explore::tuning::suite as tuning;
use crate::runner::target::{Meeting, TestId};
use crate::runner::transcript;

impl Suite<'_> {
    /// Returns the tests of a binary that pass and are quick, each with its index and its likely time.
    fn quick_tests(&self, state: &State, binary: Option<usize>) -> Vec<(usize, Duration)> {
        let members = self.members(state, binary).into_iter();
        let simulated = members.filter(|(_, test, _)| test.real_time.is_none() && test.verdict().blame.is_none());
        let all = simulated.filter(|(_, test, _)| !test.situation.is_lab && test.failures.is_empty());
        all.map(|(index, test, time)| (index, time + test.simulated_time)).filter(|it| it.1 <= tuning::QUICK).collect()
    }

    /// Gives the binary of the test at `index` an entry for its plain runs, with a weight that follows its tests.
    pub(super) fn add_plain(&self, state: &mut State, index: usize) {
        let id = TestId { name: None, ..state.tests[index].id.clone() };
        let exists = state.tests.iter().any(|test| test.role == Role::Plain && test.id == id);
        if !self.options.has_plain_runs
            || exists
            || id.binary.is_none()
            || self.quick_tests(state, id.binary).is_empty()
        {
            return;
        }
        let count = state.tests.iter().filter(|test| test.id.binary == id.binary).count();
        state.tests.push(Searched::of_binary(id.clone(), Role::Plain, self.provoker(&id)));
        state.shares.add(count as f64 * tuning::PLAIN_SHARE, Some(tuning::QUICK / 10));
        state.shares.tests[state.tests.len() - 1].is_exclusive = true;
    }

    /// Makes `job` a plain run of some tests of the entry at `index`. It gets none if that entry has had its share.
    pub(super) fn fill_plain(&self, state: &mut State, index: usize, job: &mut Job) {
        let entry = &state.tests[index];
        let entries = state.tests.iter().zip(&state.shares.tests).filter(|(test, _)| test.role == Role::Plain);
        let spent: Duration = entries.map(|(_, share)| share.spent).sum();
        let budget = self.options.time.mul_f64(tuning::PLAIN_SHARE * self.options.workers as f64);
        // A build does not count as time of the search, but the user still waits for it.
        let is_too_late_to_build = entry.position == 1 && self.target.session().time_of_builds() > budget * 2;
        if spent > budget || is_too_late_to_build || entry.position > tuning::PLAIN_RUNS {
            return;
        }
        let mut tests = self.quick_tests(state, entry.id.binary);
        tests.sort_by_key(|(index, _)| {
            (state.tests[*index].plain_runs().0, FxBuildHasher.hash_one((entry.position, index)))
        });
        tests.truncate(if self.target.meeting() == Meeting::Never { 1 } else { tuning::TESTS_IN_ORDER });
        let mut left = tuning::QUICK;
        tests.retain(|(_, time)| left.checked_sub(*time).map(|rest| left = rest).is_some());
        tests.sort();
        let mut names = tests.iter().filter_map(|(index, _)| state.tests[*index].id.name.clone());
        job.test = names.next();
        job.others = names.collect();
        job.plan = None;
        job.run.seed = None;
        job.run.is_plain = true;
        job.run.allowance.iter_mut().for_each(|it| it.each = it.each.max(tuning::QUICK * tuning::OUTLIER_FACTOR));
    }

    /// Adds a plain run to the histories of its tests. Returns it unless its files are to be kept.
    pub(super) fn count_plain(&self, state: &mut State, mut done: Done) -> Option<Done> {
        let names = Vec::from_iter(done.test.iter().chain(&done.others).cloned());
        let binary = done.run.binary;
        let has_run = |test: &&mut Searched| test.id.binary == binary && names.contains(&test.id.to_string());
        let mut tests = Vec::from_iter(state.tests.iter_mut().filter(has_run));
        if !done.verdict.has_failed() {
            tests.iter_mut().for_each(|test| test.history.add(Purpose::Plain, Shown::Pass));
            return Some(done);
        }
        let mut failed = transcript::failed_tests(&done.folder);
        failed.extend(done.outcome.failed_tests(self.target.session().checks()).map(|test| test.name.clone()));
        // A crash outside any test still counts. The first test of the process then stands for all.
        let culprit = tests.iter().position(|test| failed.contains(&test.id.to_string())).unwrap_or(0);
        let Some(test) = tests.get_mut(culprit).filter(|test| test.failures.is_empty()) else { return Some(done) };
        done.test.clone_from(&test.id.name);
        done.others = names.iter().filter(|name| Some(*name) != done.test.as_ref()).cloned().collect();
        test.is_replaced = false;
        test.count(Step::Plain, done)
    }
}
