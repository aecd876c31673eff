//! Finds the tests of a binary that can share a process, and chooses among them.

use std::hash::BuildHasher;
use std::time::Duration;

use peerscope_run::target::{Meeting, Target};
use rustc_hash::FxBuildHasher;

use super::state::State;
use super::test::{Role, Searched};
use crate::campaign::{Done, Job};
use crate::judge::test::TestResult;

/// A test that can run in one process with others.
#[derive(Clone, Copy)]
pub(super) struct Member<'s> {
    /// Its index in [`State::tests`].
    pub(super) index: usize,
    pub(super) test: &'s Searched,
    /// How long it is likely to take.
    pub(super) time: Duration,
}

impl Member<'_> {
    pub(super) fn is_simulated(&self) -> bool {
        self.test.real_time.is_none()
    }
}

/// Returns the tests of a binary that can share a process, and that pass in the search.
pub(super) fn passing(state: &State, binary: Option<usize>) -> Vec<Member<'_>> {
    select(state, binary, passes)
}

/// Returns the members of a `group`. A test that has failed only among the others stays until that is explained.
pub(super) fn of_group<'s>(state: &'s State, group: &Searched) -> Vec<Member<'s>> {
    select(state, group.id.binary, |test| passes(test) || awaits_explanation(test, group))
}

/// Returns the wanted tests of a binary that can share a process, and whose time is known.
fn select(state: &State, binary: Option<usize>, is_wanted: impl Fn(&Searched) -> bool) -> Vec<Member<'_>> {
    let mut members = Vec::new();
    for (index, (test, share)) in state.entries().enumerate() {
        let is_member = test.id.binary == binary && can_share_process(test) && is_wanted(test);
        if is_member && let Some(time) = share.usual() {
            members.push(Member { index, test, time });
        }
    }
    members
}

fn can_share_process(test: &Searched) -> bool {
    let is_top_level_test = test.role == Role::Test && test.id.name.is_some() && !test.is_subtest();
    is_top_level_test && !test.is_scenario() && test.obstacle.is_none()
}

/// Whether `test` passes in the search. Two kinds of failure are ignored: one that the search itself may have caused, until a
/// control run has decided that, and one in a plain run, which is in real time and has no replay.
fn passes(test: &Searched) -> bool {
    if test.ledger.failures.is_empty() {
        test.result() == TestResult::Passed || test.awaits_control()
    } else {
        test.fails_only_in_plain_runs()
    }
}

/// Whether `test` has failed only among other tests, and its `group` would examine each of those failures again.
fn awaits_explanation(test: &Searched, group: &Searched) -> bool {
    let is_unexplained = |done: &Done| {
        let Some((cause, _)) = &done.verdict.failure else { return false };
        !done.others.is_empty() && group.provoker.wants_again(cause)
    };
    !test.ledger.failures.is_empty() && test.ledger.failures.iter().all(is_unexplained)
}

/// Whether some tests of `group` run in parallel under the user's command.
pub(super) fn run_at_once(target: &dyn Target, group: &Searched) -> bool {
    target.meeting() == Meeting::AtOnce || group.has_parallel_tests
}

/// Puts `members` in a random order that `seed` decides.
pub(super) fn shuffle(members: &mut [Member<'_>], seed: u64) {
    let salt = FxBuildHasher.hash_one(seed);
    members.sort_by_key(|member| FxBuildHasher.hash_one((salt, member.index)));
}

/// Goes through `members` in order, and returns each one that still fits in the `budget`.
pub(super) fn fitting(members: Vec<Member<'_>>, budget: Duration) -> Vec<Member<'_>> {
    let mut left = budget;
    let mut chosen = Vec::new();
    for member in members {
        if member.time <= left {
            left -= member.time;
            chosen.push(member);
        }
    }
    chosen
}

pub(super) fn total_time(members: &[Member<'_>]) -> Duration {
    members.iter().map(|member| member.time).sum()
}

/// Makes `members` the tests of `job`.
pub(super) fn assign(members: &[Member<'_>], job: &mut Job) {
    let mut names = members.iter().filter_map(|member| member.test.id.name.clone());
    job.test = names.next();
    job.others = names.collect();
}
