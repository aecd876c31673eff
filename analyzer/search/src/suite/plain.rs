//! Repeats the tests of a binary in real time, as the user's command runs them.
//!
//! A failure that depends on something which the simulator does not model then lacks its cause, but is still found.

use std::hash::BuildHasher;
use std::time::Duration;

use peerscope_explore::shares::Share;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::{Meeting, TestId};
use rustc_hash::FxBuildHasher;

use super::step::Step;
use super::test::{Role, Searched};
use super::{State, Suite};
use crate::campaign::{Done, Job};
use crate::judge::history::{Purpose, Shown};

/// Whether a plain run of `test` has been stopped for taking too long.
fn is_slow(test: &Searched) -> bool {
    test.history.has(Purpose::Plain, Shown::Nothing)
}

/// Whether the search goes on anyway. Otherwise the user waits only for the plain runs.
pub(super) fn is_searching(state: &State) -> bool {
    state.tests.iter().zip(&state.shares.tests).any(|(test, share)| test.role == Role::Test && !share.is_settled)
}

impl Suite<'_> {
    /// Returns the share of the time for plain runs. It grows with the tests that are too slow for many simulated runs.
    fn plain_share(&self, state: &State) -> f64 {
        let all = state.tests.iter().zip(&state.shares.tests).filter(|(test, _)| test.role == Role::Test);
        let is_starved = |(test, share): &(&Searched, &Share)| {
            let is_simulated = test.real_time.is_none() && test.situation.profile.has_short_tests;
            is_simulated && share.usual() > Some(self.options.time / tuning::STARVED_RUNS)
        };
        let starved = all.clone().filter(is_starved).count() as f64 / all.count().max(1) as f64;
        let least = if is_searching(state) { tuning::PLAIN_SHARE } else { tuning::PLAIN_SHARE / 2.0 };
        least.max(tuning::STARVED_PLAIN_SHARE * starved)
    }

    fn plain_budget(&self, state: &State) -> Duration {
        self.options.time.mul_f64(self.plain_share(state) * self.options.workers as f64)
    }

    fn plain_time(&self, state: &State) -> Duration {
        let entries = state.tests.iter().zip(&state.shares.tests).filter(|(test, _)| test.role.is_plain());
        entries.map(|(_, share)| share.spent).sum()
    }

    /// Returns the longest time that a plain run should take.
    fn longest_plain_run(&self, state: &State) -> Duration {
        let count = state.tests.iter().filter(|test| test.role == Role::Test && !test.is_subtest()).count() as u32;
        tuning::QUICK.max(self.plain_budget(state) / tuning::FEWEST_PLAIN_RUNS / count.max(1))
    }

    /// The same for a run of a whole binary.
    fn longest_whole_run(&self, state: &State) -> Duration {
        let binaries = state.tests.iter().filter(|test| test.role == Role::Plain).count() as u32;
        self.plain_budget(state) / tuning::FEWEST_WHOLE_RUNS / binaries.max(1)
    }

    /// Returns the tests of a binary that pass in simulation, each with its index and its time there.
    fn passing_tests<'s>(
        &self,
        state: &'s State,
        binary: Option<usize>,
    ) -> impl Iterator<Item = (usize, &'s Searched, Duration)> + use<'s> {
        let members = self.members(state, binary).into_iter();
        let simulated = members.filter(|(_, test, _)| test.real_time.is_none() && test.verdict().blame.is_none());
        simulated.filter(|(_, test, _)| test.situation.profile.has_short_tests && test.ledger.failures.is_empty())
    }

    /// Returns the tests of a binary that pass and are quick, each with its index and its likely time.
    fn quick_tests(&self, state: &State, binary: Option<usize>) -> Vec<(usize, Duration)> {
        let (longest, all) = (self.longest_plain_run(state), self.passing_tests(state, binary));
        let likely_time = |test: &Searched, time: Duration| match time + test.simulated_time {
            sum if sum <= longest => Some(sum),
            // A small suite has time to find out whether only the simulation is slow.
            _ => (longest > tuning::QUICK.max(test.simulated_time) && !is_slow(test)).then_some(longest),
        };
        let quick = all.filter_map(|(index, test, time)| Some((index, likely_time(test, time)?)));
        quick.chain(self.stuck_tests(state, binary).map(|index| (index, longest))).collect()
    }

    /// Returns the tests whose first simulated run does not end. They may still be quick in real time.
    fn stuck_tests(&self, state: &State, binary: Option<usize>) -> impl Iterator<Item = usize> {
        let patience = self.options.time.mul_f64(tuning::SHARE_BEFORE_PLAIN);
        (0..state.tests.len()).filter(move |index| {
            let test = &state.tests[*index];
            state.shares.tests[*index].too_short > Some(patience)
                && (test.id.binary, test.role, test.runs()) == (binary, Role::Test, 0)
                && test.real_time.is_none()
                && test.ledger.failures.is_empty()
                && !test.id.is_scenario()
                && !is_slow(test)
        })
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
        self.add_plain_entry(state, id, Role::Plain);
    }

    fn add_plain_entry(&self, state: &mut State, id: TestId, role: Role) {
        let count = state.tests.iter().filter(|test| test.id.binary == id.binary).count();
        state.tests.push(Searched::of_binary(id.clone(), role, self.provoker(&id)));
        let share = self.plain_share(state);
        state.shares.add(count as f64 * share / (1.0 - share), Some(tuning::QUICK / 10));
        state.shares.tests[state.tests.len() - 1].is_exclusive = true;
    }

    /// Adds an entry for the whole binary of the one at `index`, if the `selected` quick tests are not all of it.
    ///
    /// A simulation says little about how long a test computes, so only a run can show whether they all fit in the time.
    fn add_whole(&self, state: &mut State, index: usize, selected: usize) {
        let id = state.tests[index].id.clone();
        if self.target.meeting() != Meeting::Never
            && !state.tests.iter().any(|test| test.role == Role::Whole && test.id == id)
            && self.passing_tests(state, id.binary).count() > selected.max(1)
            && self.longest_whole_run(state) > tuning::QUICK
        {
            self.add_plain_entry(state, id, Role::Whole);
        }
    }

    /// Makes `job` a plain run of some tests of the entry at `index`. It gets none if that entry has had its share.
    pub(super) fn fill_plain(&self, state: &mut State, index: usize, job: &mut Job) {
        let entry = &state.tests[index];
        let (spent, budget) = (self.plain_time(state), self.plain_budget(state));
        // A build does not count as time of the search, but the user still waits for it.
        let is_too_late_to_build =
            entry.position == 1 && !spent.is_zero() && self.target.session().time_of_builds() > budget * 2;
        if spent > budget || is_too_late_to_build || entry.position > tuning::PLAIN_RUNS && !is_searching(state) {
            return;
        }
        let is_whole = entry.role == Role::Whole;
        let (mut tests, longest) = if is_whole {
            let sleeps =
                self.passing_tests(state, entry.id.binary).map(|(index, test, _)| (index, test.simulated_time));
            (sleeps.collect(), self.longest_whole_run(state))
        } else {
            (self.quick_tests(state, entry.id.binary), self.longest_plain_run(state))
        };
        tests.sort_by_key(|(index, _)| {
            (state.tests[*index].plain_runs().0, FxBuildHasher.hash_one((entry.position, index)))
        });
        tests.truncate(if self.target.meeting() == Meeting::Never { 1 } else { tuning::TESTS_IN_ORDER });
        // Half of a whole run is for computing.
        let planned = if is_whole { longest / 2 } else { longest };
        let mut left = planned;
        tests.retain(|(_, time)| left.checked_sub(*time).map(|rest| left = rest).is_some());
        tests.sort();
        let mut names = tests.iter().filter_map(|(index, _)| state.tests[*index].id.name.clone());
        job.test = names.next();
        job.others = names.collect();
        job.plan = None;
        job.run.seed = None;
        job.run.is_plain = true;
        job.run.keeps_tmpdir = tests.iter().any(|(index, _)| state.tests[*index].keeps_tmpdir());
        if !is_whole && tests.iter().all(|(index, time)| *time < longest || state.tests[*index].plain_runs().0 > 0) {
            job.fail_after(tuning::hang_time(planned - left));
        } else {
            job.run.allowance.iter_mut().for_each(|allowance| allowance.each = longest);
        }
        if !is_whole {
            self.add_whole(state, index, tests.len());
        }
    }

    /// Adds a plain run to the histories of its tests. Returns it unless its files are to be kept.
    pub(super) fn count_plain(&self, state: &mut State, index: usize, mut done: Done) -> Option<Done> {
        let names = Vec::from_iter(done.test.iter().chain(&done.others).cloned());
        let binary = done.run.binary;
        let has_run = |test: &&mut Searched| test.id.binary == binary && names.contains(&test.id.to_string());
        if !done.verdict.has_failed() {
            for test in state.tests.iter_mut().filter(has_run) {
                test.history.add(Purpose::Plain, Shown::Pass);
                test.observe_tmpdir(&done);
            }
            return Some(done);
        }
        let victim = self.victim(state, &mut done).unwrap_or(index);
        state.tests[victim].is_replaced = false;
        state.tests[victim].count_in_real_time(Step::Plain, done)
    }
}
