//! Searches the short tests of a Go package in one process, whose start costs far more than such a test.
//!
//! A batch only screens. Each test has a seed of its own there, so one that fails can be repeated alone with the same
//! plan, and only that run is judged.

use std::time::Duration;

use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::suite as tuning;
use peerscope_explore::{choices, order};
use peerscope_report::report::verdicts::Verdict;
use peerscope_run::target::{Meeting, TestId};

use super::blame;
use crate::campaign::{Done, Job, Plan};
use crate::judge::history::{Purpose, Shown};
use crate::suite::context::Context;
use crate::suite::kind::RunKind;
use crate::suite::members::{self, Member};
use crate::suite::needs;
use crate::suite::state::State;
use crate::suite::test::{Recipe, Role, Searched};

/// The seeds of batches are this far from those of the runs alone.
const SEED_OFFSET: u64 = 1_000_000;

/// Adds an entry for the batches of the binary `id`. A search of a number of runs, or of a change, has none.
pub(super) fn add_entry(context: &Context<'_>, state: &mut State, id: TestId) {
    let is_wanted = !context.options.limits_runs() && context.options.focus.is_none();
    if is_wanted && context.target.has_seed_per_test() {
        let entry = Searched::of_binary(id, Role::Batch, context.screening_provoker());
        state.add(entry, 1.0, Some(Duration::ZERO));
    }
}

/// Makes `job` a batch of the entry at `index`: a random sample of the short tests, each with injections of its own.
///
/// If batches do not pay, `job` gets fewer than two tests, and the caller drops it.
pub(in crate::suite) fn fill(context: &Context<'_>, state: &mut State, index: usize, job: &mut Job) {
    let entry = &state.tests[index];
    let seed = context.options.seed.wrapping_add(SEED_OFFSET + entry.position);
    let mut members = if loses_most_batches(entry) { Vec::new() } else { short_tests(context, state, entry.id.binary) };
    // The share of the time follows the number of all short tests, not of those in the sample.
    let weight = tuning::BATCH_WEIGHT * members.len().max(1) as f64;

    // Take a random sample, and keep the order of the tests.
    members::shuffle(&mut members, seed);
    members.truncate(tuning::TESTS_IN_ORDER);
    members.sort_by_key(|member| member.index);
    members::assign(&members, job);

    let is_shuffled = context.target.meeting() == Meeting::Shuffled;
    job.run.seed = Some(seed);
    job.run.shuffle = is_shuffled.then_some(super::shuffle_seed(seed));
    job.plan = Some(Plan::new(entry.provoker.clone(), seed, injections(&members, entry.position, seed)));
    state.shares.tests[index].weight = weight;
}

/// Whether clearly more batches of `entry` were lost than not. A batch is lost unless most of its tests pass.
fn loses_most_batches(entry: &Searched) -> bool {
    let begun = entry.position;
    let useful = entry.batched();
    begun > 2 * useful + tuning::SPARE_BATCHES
}

/// Returns the tests of a binary that can join a batch, and take little longer than the start of their process.
fn short_tests<'s>(context: &Context<'_>, state: &'s State, binary: Option<usize>) -> Vec<Member<'s>> {
    let mut members = members::passing(state, binary);
    members.retain(Member::is_simulated);
    // The shortest test takes about as long as the start of a process.
    let start = members.iter().map(|member| member.time).fold(tuning::LONGEST_START, Duration::min);
    members.retain(|member| {
        let is_short = member.time <= start * tuning::SHORT_FACTOR;
        let can_share = !member.test.needs_own_process && !state.shares.tests[member.index].is_exclusive;
        let needs_usual_runs = member.test.has_choices && member.test.planned.is_empty();
        is_short && can_share && needs_usual_runs && !needs::needs_few_runs(context, state, member.test)
    });
    members
}

/// Returns the injections of the batch at this `position`. In turn, batches have preemptions, pauses, and both.
fn injections(members: &[Member<'_>], position: u64, seed: u64) -> Vec<Injection> {
    let has_preemptions = position % 3 != 1;
    let has_pauses = !position.is_multiple_of(3);
    let mut injections = if has_preemptions { order::sample() } else { Vec::new() };
    if has_pauses {
        for member in members {
            injections.extend(pauses(member.test, seed));
        }
    }
    injections.extend(choices::all(seed));
    injections
}

/// Draws the pauses of `test` in a batch, and restricts them to that test.
fn pauses(test: &Searched, seed: u64) -> Vec<Injection> {
    let pause_ns = test.provoker.judge.pause_ns;
    let drawn = test.provoker.search().pauses(seed, pause_ns);
    let mut pauses = Vec::new();
    for mut pause in drawn {
        pause.rule.test.clone_from(&test.id.name);
        // Pause only the task. A stall of the whole process would hold up the parallel tests too.
        pauses.push(pause.with_effect(Effect::Pause));
    }
    pauses
}

/// Counts a run for each test that has passed in a batch of the entry at `index`, and plans to repeat the others alone.
pub(in crate::suite) fn count(context: &Context<'_>, state: &mut State, index: usize, done: &Done) {
    let failed = blame::failed_tests(context, done);
    blame::note_failure_outside_tests(context, state, done);
    let mut passed = 0;
    for test_index in 0..state.tests.len() {
        let test = &mut state.tests[test_index];
        let Some(name) = top_level_name(&test.id, done.run.binary) else { continue };
        let Some(result) = done.outcome.tests.iter().find(|result| result.name == name) else { continue };
        let has_failed = failed.contains(&&result.name);

        if result.verdict == Verdict::Passed && !has_failed {
            // A subtest passes with its parent.
            test.history.add(Purpose::Batch, Shown::Pass);
            if !test.is_subtest() {
                passed += 1;
            }
            continue;
        }
        let is_already_suspected = test.suspected.is_some();
        // Only a top-level test is repeated, and only for one batch at a time.
        if result.verdict == Verdict::Skipped || test.is_subtest() || is_already_suspected {
            continue;
        }
        if has_failed {
            // Our injections into other tests may have caused the failure, so only the run alone is judged.
            test.history.add(Purpose::Batch, Shown::Unjudged);
        } else if context.clock.is_over() {
            // The end of the search has cut it off.
            continue;
        }
        repeat_alone(test, done);
        needs::update(context, state, test_index);
    }

    // The entry counts its useful batches, and gets no more if too few are.
    let have_most_passed = 2 * passed > done.others.len();
    if have_most_passed {
        state.tests[index].history.add(Purpose::Batch, Shown::Pass);
    }
}

/// Returns the name of a test, or that of its parent if it is a subtest. Returns `None` unless it is in `binary`.
fn top_level_name(id: &TestId, binary: Option<usize>) -> Option<&str> {
    if id.binary != binary {
        return None;
    }
    id.name.as_deref()?.split('/').next()
}

/// Plans a run of `test` alone, with the seed and the injections that it had in a `batch`.
fn repeat_alone(test: &mut Searched, batch: &Done) {
    let applies = |injection: &&Injection| injection.rule.test.is_none() || injection.rule.test == test.id.name;
    let injections = batch.origin.iter().filter(applies).cloned().collect();
    test.suspected = batch.run.seed.map(|seed| Recipe { seed, injections });
    test.planned.push_back(RunKind::Suspected);
}

/// The gap for a test that has failed only in a batch. The cause may be shared state, or our pauses in other tests.
pub(in crate::suite) fn gap(test: &Searched) -> Option<String> {
    let has_failed_only_in_batch = test.needs_own_process && test.ledger.failures.is_empty();
    if !has_failed_only_in_batch {
        return None;
    }
    let why = "it failed in a batch with them, and has not failed alone";
    Some(format!("whether {} depends on other tests; {why}", test.id))
}
