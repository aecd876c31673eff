//! Gives tests their entries in a search: at its start, and when a test is split into its subtests.

use std::cmp::Reverse;
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::go::map_reduce;
use peerscope_run::target::{Run, Sharing, Target, TestId};

use super::context::Context;
use super::focus::Relation;
use super::kind::RunKind;
use super::memory::{Memory, Remembered};
use super::scenarios::parts;
use super::state::State;
use super::test::{Searched, agenda};
use crate::identity::is_of_test;
use crate::judge::account::Weight;
use crate::judge::inquiry::Situation;

/// Puts `tests` in the order of their first runs.
pub(super) fn sort_for_first_runs(tests: &mut [TestId], target: &dyn Target, saved: &[Aim], memory: &Memory) {
    // Among equals, those with the fewest and shortest runs in earlier searches go first. The second sort keeps this order.
    tests.sort_by_cached_key(|id| match memory.of(id) {
        Some(earlier) => (earlier.tally.runs, earlier.cost),
        None => (0, Duration::ZERO),
    });
    tests.sort_by_key(|id| {
        // The first run of doc tests costs no time of the search, so it must not wait for long first runs.
        let is_free = id.is_doc_tests();
        let has_failed = saved.iter().any(|aim| is_of_test(aim, id, target));
        let is_users_own = !id.is_scenario();
        let is_needed_by_scenarios = parts::is_key(id);
        // MadRaft has its services in the same binary, and their tests take much longer.
        let is_of_raft = id.module() == "raft::tests";
        // Each is a reason to go first, in the order of importance.
        Reverse([is_free, has_failed, is_users_own, is_needed_by_scenarios, is_of_raft])
    });
}

/// Adds the entry of a test, with a share of this `weight`.
///
/// With a `guess` of how long a run takes, it gets no first run ahead of the others.
pub(super) fn add_test(context: &Context<'_>, state: &mut State, id: TestId, weight: f64, guess: Option<Duration>) {
    let relation = match &context.options.focus {
        Some(focus) => focus.of_name(&id),
        None => Relation::RunsFunction,
    };
    let mut test = Searched::new(id.clone(), first_runs(context, &id), context.provoker(&id));
    test.relation = relation;
    test.situation = situation(context, &id);
    let index = state.add(test, weight * relation.weight(), guess);

    // Only the MapReduce lab is searched without the simulator. Treat it as a test that the simulator has refused, which runs
    // in real time and beside no other such test.
    if !context.simulates() {
        agenda::note_refusal(&mut state.tests[index], RunKind::First, map_reduce::REASON.into());
        state.shares.tests[index].is_exclusive = true;
    }
    if let Some(earlier) = context.options.memory.of(&id) {
        resume(state, index, earlier);
    }
}

/// Returns the runs with which a test begins: one without injections, and one for each of its saved failures.
fn first_runs(context: &Context<'_>, id: &TestId) -> VecDeque<RunKind> {
    let mut planned = VecDeque::from([RunKind::First]);
    for (index, aim) in context.saved.iter().enumerate() {
        if is_of_test(aim, id, context.target) {
            planned.push_back(RunKind::Saved(index));
        }
    }
    planned
}

/// Returns the facts about a test that decide which second opinions suit it, as far as they are known before it has run.
///
/// A second opinion runs a failing test in another way, to see whether our way of running it is what breaks it.
fn situation(context: &Context<'_>, id: &TestId) -> Situation {
    // The search itself tries other seeds, and keeps apart the tests that use files.
    Situation {
        // A run of the whole package would lack the steps of a scenario, so its pass would clear a real failure.
        is_isolated: id.name.is_some() && !id.is_scenario() && context.target.sharing() != Sharing::Never,
        has_plain_build: context.target.session().is_go(),
        // A run in real time would lack the steps of a scenario.
        can_run_in_real_time: !id.is_scenario(),
        repeats_in_real_time: context.options.has_plain_runs,
        ..Situation::default()
    }
}

/// Lets the test at `index` continue where `earlier` searches have left it.
fn resume(state: &mut State, index: usize, earlier: &Remembered) {
    let test = &mut state.tests[index];
    let surveys = state.surveys.entry(test.id.binary).or_default();
    if earlier.tally.runs > 0 {
        surveys.add_earlier_run(earlier.cost);
    }
    test.position = earlier.position;
    test.earlier = earlier.tally;
    test.provoker.search().resume(&earlier.tried);
    state.shares.tests[index].earlier_runs = earlier.tally.runs;
}

/// Searches the parts of the entry at `index` by themselves: the subtests of a test, or the tests of a whole command.
///
/// Does nothing if there are too few or too many `names`, or if the command cannot run one of them alone.
pub(super) fn split(context: &Context<'_>, state: &mut State, index: usize, names: Vec<String>) {
    let names = without_repeats(names);
    let whole = &mut state.tests[index];
    let id = whole.id.clone();
    let is_command = id.name.is_none();
    let has_useful_count =
        if is_command { !names.is_empty() } else { names.len() > 1 && names.len() <= tuning::MAX_SUBTESTS };
    if !has_useful_count || !can_select(context.target, &names[0]) {
        return;
    }

    // Subtests can affect each other, so a test that can be simulated as a whole is searched as a whole too.
    whole.is_replaced = is_command || whole.runs() == 0 || whole.real_time.is_some();
    let count = names.len() as u32;
    let time_of_whole = state.shares.tests[index].usual().unwrap_or_default();
    let guess = if whole.is_replaced { None } else { Some(time_of_whole / count) };
    // Together, the subtests of a test weigh the square root of their number.
    let weight = if is_command { 1.0 } else { f64::from(count).sqrt().recip() };
    for name in names {
        add_test(context, state, TestId { name: Some(name), ..id.clone() }, weight, guess);
    }
}

/// Keeps the first occurrence of each name.
fn without_repeats(names: Vec<String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut unique = Vec::new();
    for name in names {
        if seen.insert(name.clone()) {
            unique.push(name);
        }
    }
    unique
}

/// Whether the command can run the test with this name alone.
fn can_select(target: &dyn Target, name: &str) -> bool {
    target.command(&Run { test: Some(name), ..Run::default() }).is_some()
}

/// Gives up on the subtest at `index` by itself, because it needs what runs before it. Its parent stands for it again.
pub(super) fn rejoin(state: &mut State, index: usize) {
    let Some(parent_id) = state.tests[index].id.parent() else { return };
    // The parent of a top-level test is its whole binary.
    if parent_id.name.is_none() {
        return;
    }
    let Some(parent) = state.tests.iter().position(|test| test.id == parent_id) else { return };
    state.tests[index].is_replaced = true;
    state.tests[parent].is_replaced = false;
    state.shares.tests[parent].is_settled = false;
    let text = format!("some subtests of {parent_id} by themselves; they fail alone, and pass after the others");
    state.gaps.add(Weight::Lesser, text);
}
