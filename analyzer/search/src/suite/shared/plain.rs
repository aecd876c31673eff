//! Repeats the tests of a binary in real time, as the user's command runs them.
//!
//! A failure that depends on something which the simulator does not model then lacks its cause, but is still found.

mod budget;
mod candidates;

use std::hash::BuildHasher;
use std::time::Duration;

use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::{Meeting, TestId};
use rustc_hash::FxBuildHasher;

use super::blame;
use crate::campaign::{Done, Job};
use crate::judge::history::{Purpose, Shown};
use crate::suite::context::Context;
use crate::suite::kind::RunKind;
use crate::suite::members::{self, Member};
use crate::suite::state::State;
use crate::suite::test::{Role, Searched, suspects};

/// Gives the binary of the test at `index` an entry for its plain runs, which are in real time and have no injections.
///
/// Does nothing if the search has no such runs, if the entry exists, or until the binary has a quick test.
pub(in crate::suite) fn add_entry(context: &Context<'_>, state: &mut State, index: usize) {
    let id = TestId { name: None, ..state.tests[index].id.clone() };
    if !context.options.has_plain_runs || id.binary.is_none() || has_entry(state, &id, Role::Plain) {
        return;
    }
    let has_quick_test = !candidates::quick(context, state, id.binary).is_empty();
    if has_quick_test {
        add_with_role(context, state, id, Role::Plain);
    }
}

/// Adds an entry for plain runs of all tests in the binary of the entry at `index`. That needs more tests than the `selected`
/// quick ones, a command that runs them in one process, and enough time for more than a quick run.
///
/// A simulation says little about how long a test computes, so only a run can show whether they all fit in the time.
fn add_whole_entry(context: &Context<'_>, state: &mut State, index: usize, selected: usize) {
    let id = state.tests[index].id.clone();
    if context.target.meeting() == Meeting::Never || has_entry(state, &id, Role::Whole) {
        return;
    }
    let has_more_tests = candidates::all(state, id.binary).len() > selected.max(1);
    if has_more_tests && budget::longest_whole_run(context, state) > tuning::QUICK {
        add_with_role(context, state, id, Role::Whole);
    }
}

fn has_entry(state: &State, id: &TestId, role: Role) -> bool {
    state.tests.iter().any(|entry| entry.role == role && entry.id == *id)
}

/// Adds an entry for plain runs of the binary `id`, with a weight that follows the number of its tests.
fn add_with_role(context: &Context<'_>, state: &mut State, id: TestId, role: Role) {
    // If each other entry of the binary has a weight of 1, then `weight / (weight + other_entries)` equals `share`.
    let other_entries = state.entries_of(id.binary).count() as f64;
    let share = budget::share(context, state);
    let weight = other_entries * share / (1.0 - share);
    let guess = tuning::QUICK / 10;

    let provoker = context.provoker(&id);
    let index = state.add(Searched::of_binary(id, role, provoker), weight, Some(guess));
    // Runs in real time could meet on a port or a file.
    state.shares.tests[index].is_exclusive = true;
}

/// Makes `job` a plain run of some tests of the entry at `index`. It gets none if that entry has had its share.
pub(in crate::suite) fn fill(context: &Context<'_>, state: &mut State, index: usize, job: &mut Job) {
    let entry = &state.tests[index];
    if budget::is_used_up(context, state, entry) {
        return;
    }
    if entry.role == Role::Whole {
        fill_whole(context, state, entry, job);
    } else {
        let selected = fill_quick(context, state, entry, job);
        add_whole_entry(context, state, index, selected);
    }
}

/// Makes `job` a plain run of as many tests of the binary of `entry` as may fit in the time.
fn fill_whole(context: &Context<'_>, state: &State, entry: &Searched, job: &mut Job) {
    let longest = budget::longest_whole_run(context, state);
    // Only the sleeps of these tests are known. They may fill half of the time, and the rest is left for computing.
    let time_for_sleeps = longest / 2;
    let members = choose(context, candidates::all(state, entry.id.binary), entry.position, time_for_sleeps);
    make_plain(job, &members);
    set_aside_after(job, longest);
}

/// Makes `job` a plain run of some quick tests of the binary of `entry`. Returns their number.
fn fill_quick(context: &Context<'_>, state: &State, entry: &Searched, job: &mut Job) -> usize {
    let longest = budget::longest_quick_run(context, state);
    let members = choose(context, candidates::quick(context, state, entry.id.binary), entry.position, longest);
    make_plain(job, &members);
    // A long run is a hang only if each of its tests is known to be quick.
    let is_known_to_be_quick = |member: &Member<'_>| member.time < longest || plain_runs(member.test) > 0;
    if members.iter().all(is_known_to_be_quick) {
        job.fail_after(tuning::hang_time(members::total_time(&members)));
    } else {
        set_aside_after(job, longest);
    }
    members.len()
}

/// Chooses the `candidates` for the run at this `position`, which may take this `time`. They keep their order.
fn choose<'s>(
    context: &Context<'_>,
    mut candidates: Vec<Member<'s>>,
    position: u64,
    time: Duration,
) -> Vec<Member<'s>> {
    // Those with the fewest plain runs come first, and chance decides among them.
    candidates.sort_by_key(|member| (plain_runs(member.test), FxBuildHasher.hash_one((position, member.index))));
    let most_tests = if context.target.meeting() == Meeting::Never { 1 } else { tuning::TESTS_IN_ORDER };
    candidates.truncate(most_tests);
    let mut chosen = members::fitting(candidates, time);
    chosen.sort_by_key(|member| member.index);
    chosen
}

fn plain_runs(test: &Searched) -> u64 {
    let (all, _failed) = test.plain_runs();
    all
}

/// Makes `job` a run of these `members` without the simulator, and without injections.
fn make_plain(job: &mut Job, members: &[Member<'_>]) {
    members::assign(members, job);
    job.plan = None;
    job.run.seed = None;
    job.run.is_plain = true;
    job.run.keeps_tmpdir = members.iter().any(|member| member.test.keeps_tmpdir());
}

/// Stops `job` after `limit`, without calling that a failure.
fn set_aside_after(job: &mut Job, limit: Duration) {
    if let Some(allowance) = &mut job.run.allowance {
        allowance.each = limit;
    }
}

/// Adds a plain run of the entry at `index` to the histories of its tests. Returns it unless its files are to be kept.
pub(in crate::suite) fn count(context: &Context<'_>, state: &mut State, index: usize, mut done: Done) -> Option<Done> {
    if done.verdict.has_failed() {
        let victim = blame::victim(context, state, &mut done).unwrap_or(index);
        let test = &mut state.tests[victim];
        // The report must list the entry that has the failure, even if others stood for it so far.
        test.is_replaced = false;
        return suspects::count_in_real_time(test, RunKind::Plain, done);
    }
    let names = Vec::from_iter(done.test.iter().chain(&done.others).cloned());
    for test in &mut state.tests {
        let has_run = test.id.binary == done.run.binary && names.contains(&test.id.to_string());
        if has_run {
            test.history.add(Purpose::Plain, Shown::Pass);
            // The pass may also decide whether our temporary directory has caused an earlier failure.
            suspects::observe_tmpdir(test, &done);
        }
    }
    Some(done)
}
