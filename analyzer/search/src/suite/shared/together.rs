//! Runs the tests of one binary in one process, as the user's command does. Tests that share state meet only there.

use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::suite as tuning;
use peerscope_explore::{choices, order};
use peerscope_run::target::Meeting;

use super::blame;
use crate::campaign::{Done, Job, Plan};
use crate::suite::context::Context;
use crate::suite::kind::RunKind;
use crate::suite::members::{self, Member};
use crate::suite::state::State;
use crate::suite::test::{Searched, failures, shown_in};

/// A run may take at least this many times as long as its tests take alone.
const TIME_FACTOR: u32 = 3;
/// In a Go package with parallel tests, one run in this many is for the order of the other tests.
const PERIOD_OF_RUNS_IN_ORDER: u64 = 5;

/// Makes `job` a run of some tests of the group at `index`, in one process. If too few of them still pass, `job` gets fewer
/// than two, and the caller drops it.
pub(in crate::suite) fn fill(context: &Context<'_>, state: &State, index: usize, job: &mut Job) {
    let group = &state.tests[index];
    let seed = context.options.seed.wrapping_add(group.position);

    // 1. Choose the tests.
    let mut members = members::of_group(state, group);
    let is_in_real_time = is_in_real_time(&members, group.position);
    if is_in_real_time {
        // Their sleeps take real time too.
        for member in &mut members {
            member.time += member.test.simulated_time;
        }
    } else {
        members.retain(Member::is_simulated);
    }
    let is_at_once = is_next_run_at_once(context, group);
    let most_tests = if is_at_once { tuning::TESTS_AT_ONCE } else { tuning::TESTS_IN_ORDER };
    let members = sample(context, members, seed, most_tests);
    members::assign(&members, job);

    // 2. Choose their order and the injections. Every second run in order is shuffled.
    let varies_order = !is_at_once && group.position.is_multiple_of(2);
    let is_shuffled = context.target.meeting() == Meeting::Shuffled || varies_order;
    let can_shuffle = context.target.session().is_go();
    job.run.shuffle = (is_shuffled && can_shuffle).then_some(super::shuffle_seed(seed));
    // A run without a seed is in real time.
    job.run.seed = if is_in_real_time { None } else { Some(seed) };
    job.run.keeps_tmpdir = is_in_real_time && members.iter().any(|member| member.test.keeps_tmpdir());
    let injections = if is_in_real_time {
        Vec::new()
    } else if is_at_once {
        group.provoker.plan(group.position, seed)
    } else {
        injections_in_order(group.position, seed)
    };
    job.plan = Some(Plan::new(group.provoker.clone(), seed, injections));

    // 3. Give the run enough time for all of them.
    let time = members::total_time(&members);
    if let Some(allowance) = &mut job.run.allowance {
        allowance.each = allowance.each.max(TIME_FACTOR * time);
    }
    if is_in_real_time {
        job.fail_after(tuning::hang_time(time));
    }
}

/// Whether the run of these `members` at this `position` is in real time.
///
/// A test that cannot be simulated meets the others in real time, in half of the runs.
fn is_in_real_time(members: &[Member<'_>], position: u64) -> bool {
    let simulated = members.iter().filter(|member| member.is_simulated()).count();
    if simulated == members.len() {
        return false;
    }
    let can_meet_in_simulation = simulated >= 2;
    let is_turn_of_real_time = matches!(position % 4, 2 | 3);
    is_turn_of_real_time || !can_meet_in_simulation
}

/// Whether the next run of `group` looks for races between parallel tests. Otherwise it is about the order of tests.
fn is_next_run_at_once(context: &Context<'_>, group: &Searched) -> bool {
    if context.target.meeting() == Meeting::AtOnce {
        return true;
    }
    // Go's parallel tests follow its other ones, whose order needs some runs too.
    group.has_parallel_tests && !group.position.is_multiple_of(PERIOD_OF_RUNS_IN_ORDER)
}

/// Draws at most `most_tests` of the `members` that fit in the time of one run. They keep their order.
fn sample<'s>(context: &Context<'_>, mut members: Vec<Member<'s>>, seed: u64, most_tests: usize) -> Vec<Member<'s>> {
    members::shuffle(&mut members, seed);
    // Two slow tests must meet too, so the first two may take longer than a run usually does.
    let time_of_pair = members::total_time(&members[..members.len().min(2)]);
    let usual = context.part_of_time(tuning::TOGETHER_SHARE);
    let longest = context.part_of_time(tuning::PAIR_SHARE);
    let mut chosen = members::fitting(members, time_of_pair.clamp(usual, longest));
    chosen.truncate(most_tests);
    chosen.sort_by_key(|member| member.index);
    chosen
}

/// Returns the injections of a simulated run of one test after another. Every fourth has preemptions.
fn injections_in_order(position: u64, seed: u64) -> Vec<Injection> {
    // A goroutine that is preempted can outlive its test, and disturb a later one.
    let has_preemptions = position % 4 == 3;
    let mut injections = if has_preemptions { order::sample() } else { Vec::new() };
    injections.extend(choices::all(seed));
    injections
}

/// Counts a run of the group at `index`, and passes a new failure on to the test that failed.
///
/// Returns the run unless its files are to be kept.
pub(in crate::suite) fn count(context: &Context<'_>, state: &mut State, index: usize, mut done: Done) -> Option<Done> {
    state.tests[index].has_parallel_tests |= done.outcome.has_parallel_tests();
    done.outcome.traces.clear();

    // A failure that some test already has is only counted, unless the search has spent the time to shrink this run.
    let is_new_failure = done.verdict.has_failed() && !is_known_failure(state, &done);
    let is_worth_keeping = is_new_failure || done.verdict.provocation.shrunk;
    // An excused failure is listed under the name of its test, and a crash between two tests has none.
    let is_excused = is_worth_keeping && done.verdict.provocation.doubt.is_some();
    let is_nameless = is_excused && blame::note_failure_outside_tests(context, state, &done);
    if !is_worth_keeping || is_nameless {
        state.tests[index].history.add(RunKind::Together.purpose(), shown_in(&done));
        return Some(done);
    }
    let victim = blame::victim(context, state, &mut done).unwrap_or(index);
    let test = &mut state.tests[victim];
    // The report must list the entry that has the failure, even if others stood for it so far.
    test.is_replaced = false;
    failures::count(test, RunKind::Together, done)
}

/// Whether any test of the same binary already has the failure of `done`.
fn is_known_failure(state: &State, done: &Done) -> bool {
    let mut known = state.entries_of(done.run.binary).flat_map(|test| &test.ledger.failures);
    known.any(|failure| failure.verdict.cause() == done.verdict.cause())
}
