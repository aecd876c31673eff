//! Passes on to the shares of time what each entry needs next: whether it is urgent, must run alone, or has had enough.

use peerscope_explore::tuning::suite as tuning;

use super::context::Context;
use super::kind::RunKind;
use super::members;
use super::state::State;
use super::test::{Role, Searched, agenda};
use crate::judge::test::Blame;

/// Updates the share of the entry at `index`, after a run has changed what is known about it.
pub(super) fn update(context: &Context<'_>, state: &mut State, index: usize) {
    match state.tests[index].role {
        Role::Test | Role::Race => match state.tests[index].stub() {
            Some(line) => update_stub(context, state, index, &line),
            None => update_test(context, state, index),
        },
        Role::Group => update_group(context, state, index),
        // These end when they have no tests for their next run.
        Role::Batch | Role::Plain | Role::Whole => {}
    }
}

/// Updates the shares of all tests that have only failed by reaching the stub at `line`, such as a `todo!()`, as the one at
/// `index` has. They need no more runs once it is clear that the code is not written yet.
fn update_stub(context: &Context<'_>, state: &mut State, index: usize, line: &str) {
    let has_same_stub = |test_index: &usize| state.tests[*test_index].stub().as_deref() == Some(line);
    let with_same_stub = Vec::from_iter((0..state.tests.len()).filter(has_same_stub));
    // A single test may have reached that line by chance, so it needs some more runs first.
    let is_settled = with_same_stub.len() > 1 || state.tests[index].is_settled(context.options.runs_before_opinion());
    for test_index in with_same_stub {
        state.shares.tests[test_index].is_settled = is_settled;
    }
}

/// Whether `test` has no concurrency, and would only take time from the tests that have.
pub(super) fn needs_few_runs(context: &Context<'_>, state: &State, test: &Searched) -> bool {
    // A failure needs further runs to be explained, and the user's own number of runs applies to every test.
    if test.is_concurrent || !test.ledger.failures.is_empty() || context.options.limits_runs() {
        return false;
    }
    state.entries().any(|(other, share)| other.role == Role::Test && other.is_concurrent && !share.is_settled)
}

/// Plans the runs that the failures of the test at `index` still need, and updates its share.
fn update_test(context: &Context<'_>, state: &mut State, index: usize) {
    let has_other_entries = state.tests.len() > 1;
    let needs_few_runs = needs_few_runs(context, state, &state.tests[index]);
    let test = &mut state.tests[index];
    let share = &mut state.shares.tests[index];

    // A test that has only failed gets a second opinion: a run in another way, which shows whether we are what breaks it.
    let has_enough_runs = test.runs() >= context.options.runs_before_opinion() || !test.has_choices;
    let has_enough_time = share.spent > context.part_of_time(tuning::SHARE_BEFORE_OPINION);
    let is_slowed = test.verdict().blame == Some(Blame::Slowdown);
    let is_opinion_due = has_enough_runs || has_enough_time || is_slowed;
    if is_opinion_due
        && test.planned.is_empty()
        && let Some(opinion) = test.next_opinion()
    {
        test.planned.push_back(RunKind::Opinion(opinion));
    }
    agenda::repeat_early_failures(test);

    let has_follow_up = test.runs() > 0 && !test.planned.is_empty();
    share.is_urgent = has_follow_up || test.next_opinion().is_some();

    // Runs in real time could meet on a port or a file, so they must not overlap.
    let is_next_in_real_time = test.planned.front().is_some_and(|kind| kind.is_in_real_time());
    share.is_exclusive |= test.real_time.is_some() || is_next_in_real_time;

    let mut most_runs = context.options.most_runs;
    // Each run of doc tests compiles them again.
    if test.id.is_doc_tests() && has_other_entries {
        most_runs = most_runs.min(tuning::FEW_RUNS);
    }
    if needs_few_runs {
        most_runs = tuning::RUNS_WITHOUT_CONCURRENCY;
    }
    share.is_settled = test.is_settled(most_runs);
    // A failed test gets less time. One that has failed only in real time keeps its share, because that failure has no replay
    // yet.
    share.has_failed = !test.ledger.failures.is_empty() && !test.fails_only_in_plain_runs();
}

/// Updates the share of the group at `index`, which runs the tests of a binary in one process.
fn update_group(context: &Context<'_>, state: &mut State, index: usize) {
    let group = &state.tests[index];
    let members = members::of_group(state, group);
    let can_meet = members.len() >= 2;
    let in_real_time = members.iter().filter(|member| !member.is_simulated()).count();
    let is_at_once = members::run_at_once(context.target, group);

    let mut most_runs = if is_at_once { tuning::RUNS_AT_ONCE } else { tuning::RUNS_IN_ORDER };
    // A race between tests shows in no other run, so it keeps its share for as long as the search goes on.
    if is_at_once && state.is_searching() {
        most_runs = u64::MAX;
    }
    let share = &mut state.shares.tests[index];
    // In real time, parallel tests meet only by chance, so they need many runs. Those can take the time of the tests' own
    // runs, because a run together tries all that a run alone does.
    if is_at_once && in_real_time > 0 {
        share.weight = share.weight.max(in_real_time as f64 * tuning::REAL_GROUP_WEIGHT);
        share.is_always_new = true;
        most_runs = u64::MAX;
    }
    share.is_exclusive |= in_real_time > 0;
    let has_enough_runs = group.position >= most_runs.min(context.options.most_runs);
    share.is_settled = has_enough_runs || !can_meet;
}
