//! Searches the short tests of a Go package in one process, whose start costs far more than such a test.
//!
//! A batch only screens. Each test has a seed of its own there, so one that fails can be repeated alone with the same
//! plan, and only that run is judged.

use std::hash::BuildHasher;
use std::sync::Arc;
use std::time::Duration;

use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::suite as tuning;
use peerscope_explore::{choices, order};
use peerscope_run::target::{Meeting, TestId};
use rustc_hash::FxBuildHasher;

use super::step::Step;
use super::test::{Role, Searched};
use super::{State, Suite};
use crate::campaign::{Done, Job, Plan};
use crate::causes;
use crate::judge::account::Weight;
use crate::judge::history::{Purpose, Shown};
use crate::report::verdicts::Verdict;

/// The seeds of batches are this far from those of the runs alone.
const SEED_OFFSET: u64 = 1_000_000;

impl Suite<'_> {
    /// Adds an entry for the batches of a binary. A search of a number of runs, or of a change, has none.
    pub(super) fn add_batch(&self, state: &mut State, id: TestId) {
        let is_wanted = self.options.most_runs == u64::MAX && self.options.focus.is_none();
        if is_wanted && self.target.has_seed_per_test() {
            let provoker = Arc::new(self.new_provoker().screening());
            state.tests.push(Searched::of_binary(id, Role::Batch, provoker));
            state.shares.add(1.0, Some(Duration::ZERO));
        }
    }

    /// The indexes of the tests that take little longer than the start of their process.
    fn short_tests(&self, state: &State, binary: Option<usize>) -> Vec<usize> {
        let mut members = self.members(state, binary);
        members.retain(|(_, test, _)| test.real_time.is_none());
        let shortest = members.iter().map(|(.., time)| *time).fold(tuning::LONGEST_START, Duration::min);
        members.retain(|(index, test, time)| {
            let can_share = !test.needs_own_process && !state.shares.tests[*index].is_exclusive;
            can_share && test.has_choices && test.steps.is_empty() && *time <= shortest * tuning::SHORT_FACTOR
        });
        members.into_iter().map(|(index, ..)| index).collect()
    }

    /// Makes `job` a batch of the entry at `index`. It has too few tests if there is nothing to gain.
    pub(super) fn fill_batch(&self, state: &mut State, index: usize, job: &mut Job) {
        let batch = &state.tests[index];
        let (position, provoker) = (batch.position, batch.provoker.clone());
        let seed = self.options.seed.wrapping_add(SEED_OFFSET + position);
        // Its history has the batches in which most tests have passed.
        let is_wasteful = position > 2 * batch.batched() + tuning::SPARE_BATCHES;
        let mut members = if is_wasteful { Vec::new() } else { self.short_tests(state, batch.id.binary) };
        state.shares.tests[index].weight = tuning::BATCH_WEIGHT * members.len().max(1) as f64;
        members.sort_by_key(|index| FxBuildHasher.hash_one((FxBuildHasher.hash_one(seed), index)));
        members.truncate(tuning::TESTS_IN_ORDER);
        members.sort();
        // In turn: preemptions, pauses, and both.
        let mut injections = if position % 3 == 1 { Vec::new() } else { order::sample() };
        for test in members.iter().map(|index| &state.tests[*index]).filter(|_| position % 3 > 0) {
            let pause_ns = test.provoker.judge.policy.pause_ns();
            injections.extend(test.provoker.search().pauses(seed, pause_ns).into_iter().map(|mut it| {
                it.rule.test.clone_from(&test.id.name);
                // A stall would hold up the parallel tests too.
                it.with_effect(Effect::Pause)
            }));
        }
        injections.extend(choices::all(seed));
        let mut names = members.iter().filter_map(|index| state.tests[*index].id.name.clone());
        (job.test, job.others) = (names.next(), names.collect());
        (job.run.seed, job.run.shuffle) =
            (Some(seed), (self.target.meeting() == Meeting::Shuffled).then_some(seed >> 1));
        job.plan = Some(Plan::new(provoker, seed, injections));
    }

    /// Reports a failure of a batch or a survey that no test can repeat alone. Returns whether there is one.
    pub(super) fn note_failure_outside_tests(&self, state: &mut State, done: &Done) -> bool {
        let checks = self.target.session().checks();
        if done.outcome.failed_tests(checks).next().is_some() {
            return false;
        }
        let Some((cause, _)) = causes::of_outcome(&done.outcome, checks) else { return false };
        state.gaps.add(Weight::Lesser, format!("why a process with several tests failed outside all of them: {cause}"));
        true
    }

    /// Counts a run for each test that has passed in a batch of the entry at `index`, and plans to repeat the others.
    pub(super) fn count_batch(&self, state: &mut State, index: usize, done: &Done) {
        let failed = Vec::from_iter(done.outcome.failed_tests(self.target.session().checks()).map(|it| &it.name));
        let mut passed = 0;
        self.note_failure_outside_tests(state, done);
        for own in 0..state.tests.len() {
            let test = &mut state.tests[own];
            let name = test.id.name.as_deref().filter(|_| test.id.binary == done.run.binary);
            let top = name.and_then(|name| name.split('/').next());
            let Some(result) = done.outcome.tests.iter().find(|it| Some(&*it.name) == top) else { continue };
            if result.verdict == Verdict::Passed && !failed.contains(&&result.name) {
                test.history.add(Purpose::Batch, Shown::Pass);
                passed += usize::from(!test.is_subtest());
            } else if result.verdict != Verdict::Skipped && !test.is_subtest() && test.suspected.is_none() {
                if failed.contains(&&result.name) {
                    test.history.add(Purpose::Batch, Shown::Unjudged);
                } else if self.is_over() {
                    continue;
                }
                let is_own = |it: &&Injection| it.rule.test.is_none() || it.rule.test == test.id.name;
                let plan = done.origin.iter().filter(is_own).cloned().collect();
                test.suspected = done.run.seed.map(|seed| (seed, plan));
                test.steps.push_back(Step::Suspected);
                self.update(state, own);
            }
        }
        if 2 * passed > done.others.len() {
            state.tests[index].history.add(Purpose::Batch, Shown::Pass);
        }
    }
}

/// The gap for a test that has failed only in a batch. The cause may be shared state, or our pauses in other tests.
pub(super) fn gap(test: &Searched) -> Option<String> {
    let why = "it failed in a batch with them, and has not failed alone";
    (test.needs_own_process && test.ledger.failures.is_empty())
        .then(|| format!("whether {} depends on other tests; {why}", test.id))
}
