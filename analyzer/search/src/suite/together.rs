//! Runs the tests of one binary in one process, as the user's command does. Tests that share state meet only there.

use std::hash::BuildHasher;
use std::time::Duration;

use peerscope_explore::tuning::suite as tuning;
use peerscope_explore::{choices, order};
use peerscope_run::target::{Meeting, TestId};
use peerscope_run::transcript;
use rustc_hash::FxBuildHasher;

use super::plain::is_searching;
use super::step::Step;
use super::test::{Role, Searched, shown_in};
use super::{State, Suite};
use crate::campaign::{Done, Job, Plan};
use crate::judge::test::TestResult;

/// A test, with its index and the time that it takes.
type Member<'s> = (usize, &'s Searched, Duration);

/// Returns the tests of a binary that can share a process, and that pass in the search or are `also` wanted.
fn members(state: &State, binary: Option<usize>, also: impl Fn(&Searched) -> bool) -> Vec<Member<'_>> {
    let is_member = |test: &Searched| {
        let is_own = test.id.binary == binary
            && test.role == Role::Test
            && test.id.name.is_some()
            && !test.is_subtest()
            && !test.is_scenario();
        let passes = test.ledger.failures.is_empty() && (test.result() == TestResult::Passed || test.awaits_control());
        is_own && test.obstacle.is_none() && (passes || test.fails_only_in_plain_runs() || also(test))
    };
    let members = state.tests.iter().zip(&state.shares.tests).enumerate().filter(|(_, (test, _))| is_member(test));
    members.filter_map(|(index, (test, share))| Some((index, test, share.usual()?))).collect()
}

/// Returns the members of a `group`. A test that has failed only among the others stays until that is explained.
fn members_of<'s>(state: &'s State, group: &Searched) -> Vec<Member<'s>> {
    let is_open = |done: &Done| {
        let failure = done.verdict.failure.as_ref().filter(|_| !done.others.is_empty());
        failure.is_some_and(|(cause, _)| group.provoker.wants_again(cause))
    };
    members(state, group.id.binary, |test| !test.ledger.failures.is_empty() && test.ledger.failures.iter().all(is_open))
}

impl Suite<'_> {
    /// The tests of a binary that pass in the search.
    pub(super) fn members<'s>(&self, state: &'s State, binary: Option<usize>) -> Vec<Member<'s>> {
        members(state, binary, |_| false)
    }

    /// Adds the entries for the binary of the test at `index`, once two of its tests have passed.
    pub(super) fn add_group(&self, state: &mut State, index: usize) {
        let id = TestId { name: None, ..state.tests[index].id.clone() };
        if self.target.meeting() == Meeting::Never
            || id.binary.is_none()
            || state.tests.iter().any(|it| it.id == id && !it.role.is_plain())
        {
            return;
        }
        if let [(.., one), (.., other), ..] = self.members(state, id.binary)[..] {
            let count = state.tests.iter().filter(|test| test.id.binary == id.binary).count();
            state.tests.push(Searched::of_binary(id.clone(), Role::Group, self.provoker(&id)));
            state.shares.add((count as f64).sqrt(), Some(one + other));
            self.update(state, state.tests.len() - 1);
            self.add_batch(state, id);
        }
    }

    /// Makes `job` a run of some tests of the group at `index`. It has too few if they have all failed meanwhile.
    pub(super) fn fill(&self, state: &mut State, index: usize, job: &mut Job) {
        let group = &state.tests[index];
        let meeting = self.target.meeting();
        let is_at_once = self.is_at_once(group);
        let (position, seed) = (group.position, self.options.seed.wrapping_add(group.position));
        let mut members = members_of(state, group);
        // A test that cannot be simulated meets the others in real time, in half of the runs.
        let simulated = members.iter().filter(|(_, test, _)| test.real_time.is_none()).count();
        let is_real = simulated < members.len() && (simulated < 2 || position % 4 > 1);
        members.retain(|(_, test, _)| is_real || test.real_time.is_none());
        members.iter_mut().filter(|_| is_real).for_each(|(_, test, time)| *time += test.simulated_time);
        members.sort_by_key(|(index, ..)| FxBuildHasher.hash_one((FxBuildHasher.hash_one(seed), index)));
        // Two slow tests must meet too.
        let pair = members.iter().take(2).map(|(.., time)| *time).sum::<Duration>();
        let [usual, most] = [tuning::TOGETHER_SHARE, tuning::PAIR_SHARE].map(|share| self.options.time.mul_f64(share));
        let mut left = pair.clamp(usual, most);
        members.retain(|(.., time)| left.checked_sub(*time).map(|rest| left = rest).is_some());
        // Go's parallel tests follow its other ones, whose order needs some runs too.
        let is_at_once = is_at_once && (meeting == Meeting::AtOnce || position % 5 != 0);
        members.truncate(if is_at_once { tuning::TESTS_AT_ONCE } else { tuning::TESTS_IN_ORDER });
        members.sort_by_key(|(index, ..)| *index);
        let mut names = members.iter().filter_map(|(_, test, _)| test.id.name.clone());
        (job.test, job.others) = (names.next(), names.collect());
        let is_shuffled = meeting == Meeting::Shuffled || !is_at_once && position % 2 == 0;
        job.run.seed = (!is_real).then_some(seed);
        job.run.keeps_tmpdir = is_real && members.iter().any(|(_, test, _)| test.keeps_tmpdir());
        job.run.shuffle = (is_shuffled && self.target.session().is_go()).then_some(seed >> 1);
        let injections = match (is_real, is_at_once) {
            (true, _) => Vec::new(),
            (false, true) => group.provoker.plan(position, seed),
            // A goroutine that is preempted can outlive its test, and disturb a later one.
            (false, false) if position % 4 == 3 => [order::sample(), choices::all(seed)].concat(),
            (false, false) => choices::all(seed),
        };
        job.plan = Some(Plan::new(group.provoker.clone(), seed, injections));
        let time = members.iter().map(|(.., time)| *time).sum::<Duration>();
        job.run.allowance.iter_mut().for_each(|allowance| allowance.each = allowance.each.max(3 * time));
        if is_real {
            job.fail_after(tuning::hang_time(time));
        }
    }

    fn is_at_once(&self, group: &Searched) -> bool {
        self.target.meeting() == Meeting::AtOnce || group.has_parallel_tests
    }

    /// Passes on to the shares what the group at `index` needs.
    pub(super) fn update_group(&self, state: &mut State, index: usize) {
        let group = &state.tests[index];
        let members = members_of(state, group);
        let (count, real) = (members.len(), members.iter().filter(|(_, test, _)| test.real_time.is_some()).count());
        let is_at_once = self.is_at_once(group);
        let mut most = if is_at_once { tuning::RUNS_AT_ONCE } else { tuning::RUNS_IN_ORDER };
        // A race between tests shows in no other run, so it keeps its share for as long as the search goes on.
        if is_at_once && is_searching(state) {
            most = u64::MAX;
        }
        let share = &mut state.shares.tests[index];
        // In real time, tests meet only by chance, and a run together tries all that one alone does.
        if real > 0 && is_at_once {
            (share.weight, share.is_always_new) = (share.weight.max(real as f64 * tuning::REAL_GROUP_WEIGHT), true);
            most = u64::MAX;
        }
        share.is_exclusive |= real > 0;
        share.is_settled = group.position >= most.min(self.options.most_runs) || count < 2;
    }

    /// Returns the index of the test that has failed in a process with several, and makes it the first one of `done`.
    pub(super) fn victim(&self, state: &State, done: &mut Done) -> Option<usize> {
        let mut failed = transcript::failed_tests(&done.folder);
        failed.extend(done.outcome.failed_tests(self.target.session().checks()).map(|test| test.name.clone()));
        let mut names = Vec::from_iter([done.test.clone()?].into_iter().chain(done.others.drain(..)));
        // A crash outside any test still counts. The first test of the process then stands for all.
        done.test = Some(names.remove(names.iter().position(|name| failed.contains(name)).unwrap_or(0)));
        done.others = names;
        state.position(done.run.binary, done.test.as_ref()?)
    }

    /// Passes a new failure of a group's run on to the test that failed. Returns the run unless its files are to be kept.
    pub(super) fn count_together(&self, state: &mut State, index: usize, mut done: Done) -> Option<Done> {
        let is_kept = |other: &Done| other.verdict.cause() == done.verdict.cause();
        let of_binary = state.tests.iter().filter(|test| test.id.binary == done.run.binary);
        let is_new = done.verdict.has_failed() && !of_binary.flat_map(|test| &test.ledger.failures).any(is_kept);
        if !(is_new || done.verdict.provocation.shrunk) {
            state.tests[index].history.add(Step::Together.purpose(), shown_in(&done));
            return Some(done);
        }
        let victim = self.victim(state, &mut done).unwrap_or(index);
        state.tests[victim].is_replaced = false;
        state.tests[victim].count(Step::Together, done)
    }
}
