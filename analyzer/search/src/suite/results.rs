//! Adds the result of each run to the history of its test. Only the judge may excuse a failure.

mod lock_orders;
mod stopped;

use peerscope_explore::shares::Ending;
use peerscope_run::supervisor::End;

use super::backlog::Waiting;
use super::context::Context;
use super::focus::Relation;
use super::kind::RunKind;
use super::shared::{batch, plain, survey, together};
use super::state::State;
use super::test::{Role, failures, observations, suspects};
use super::{entries, gaps, neighbors};
use crate::campaign::Done;
use crate::judge::account::Weight;
use crate::judge::history::{Opinion, Purpose, Shown};
use crate::judge::test::Blame;
use crate::verdict::Recording;

/// What is left to do with a run once its result is entered.
pub(super) struct Learned {
    /// How it counts in the shares of time.
    pub(super) ending: Ending,
    /// Whether the report needs its files.
    pub(super) keeps_files: bool,
}

impl Learned {
    /// `discarded` is the run, unless its test has kept it for the report.
    fn new(ending: Ending, discarded: Option<Done>) -> Learned {
        Learned { ending, keeps_files: discarded.is_none() }
    }

    pub(super) fn without_files(ending: Ending) -> Learned {
        Learned { ending, keeps_files: false }
    }
}

/// Learns from a run of the entry at `index`, beside which the entries with the indexes `neighbors` ran.
pub(super) fn learn(
    context: &Context<'_>,
    state: &mut State,
    index: usize,
    kind: RunKind,
    done: Done,
    mut neighbors: Vec<usize>,
) -> Learned {
    // An entry that writes files becomes exclusive: it no longer runs beside another such entry.
    let share = &mut state.shares.tests[index];
    if share.is_exclusive {
        // This run was already kept apart from those that are known to write files, so its neighbors are not suspected.
        neighbors.clear();
    }
    share.is_exclusive |= done.outcome.has_written;
    enter_gaps(context, state, index, kind, &done);
    lock_orders::learn(context, state, index, kind, &done);

    // In a run of several tests, some have a result even if the run was cut off.
    match kind {
        RunKind::Batch => batch::count(context, state, index, &done),
        RunKind::Survey => survey::count(context, state, &done),
        RunKind::Opinion(Opinion::InGroup) => note_other_failures(context, state, index, &done),
        _ => {}
    }

    state.tests[index].screening.add(done.verdict.recording);
    if let Some(failure) = Waiting::of(index, &done) {
        state.backlog.add(failure);
    }
    // The ledger has this failure with a whole trace, and the report says that it was not examined.
    if kind == RunKind::Examination && done.outcome.end == End::Interrupted {
        return Learned::without_files(Ending::Other);
    }

    // A run that was stopped has no result, unless it had already failed.
    let is_cut_off = done.outcome.end == End::Interrupted && !done.verdict.has_failed();
    if is_cut_off {
        let ending = stopped::set_aside(context, state, index, kind, &done);
        return Learned::new(ending, stopped::keep_longest(state, index, kind, done));
    }

    match kind {
        RunKind::Opinion(opinion) => {
            count_opinion(context, state, index, opinion, &done);
            Learned::without_files(Ending::Other)
        }
        RunKind::Plain => Learned::new(Ending::New, plain::count(context, state, index, done)),
        RunKind::Together => Learned::new(Ending::Familiar, together::count(context, state, index, done)),
        RunKind::Batch => Learned::without_files(Ending::New),
        RunKind::Survey if done.outcome.has_written => {
            Learned::new(Ending::Other, survey::count_failure_with_files(context, state, done, neighbors))
        }
        RunKind::Survey => Learned::without_files(Ending::Other),
        RunKind::List => {
            // Its subtests were left out, so its result says nothing.
            state.tests[index].history.add(kind.purpose(), Shown::Nothing);
            entries::split(context, state, index, done.outcome.subtests);
            Learned::without_files(Ending::Other)
        }
        _ => learn_from_one_test(context, state, index, kind, done, neighbors),
    }
}

/// Enters the gaps of the project's rules in a run of the entry at `index`, and the lesser ones of a shared process.
fn enter_gaps(context: &Context<'_>, state: &mut State, index: usize, kind: RunKind, done: &Done) {
    // A run that only lists subtests has left them out, so it says nothing about the rules.
    if kind != RunKind::List {
        for report in &done.outcome.reports {
            state.rules.add(index, report, context.checks());
        }
    }
    if matches!(kind, RunKind::Batch | RunKind::Survey | RunKind::Together) {
        // A test that needs a process of its own, as one with nodes does, is checked in its other runs.
        gaps::enter_lesser(&done.outcome, &mut state.gaps);
    }
}

/// Learns from a finished run of the test at `index` alone, beside which the entries with the indexes `neighbors` ran.
fn learn_from_one_test(
    context: &Context<'_>,
    state: &mut State,
    index: usize,
    kind: RunKind,
    mut done: Done,
    neighbors: Vec<usize>,
) -> Learned {
    // 1. Learn what its traces show. They are not needed afterwards.
    let mut ending = observe(context, state, index, kind, &done);
    // The repetition of an unusually long run says nothing about how long the test usually takes.
    if kind == RunKind::Overlong {
        ending = Ending::Other;
    }
    let parts = observations::parts(&state.tests[index], kind, &done.outcome);
    state.tests[index].sightings.add(kind.purpose(), &done);
    done.outcome.traces.clear();

    // 2. Count its result.
    let discarded = match kind {
        RunKind::First => neighbors::count_first_run(context, state, index, done, neighbors),
        RunKind::Repeat => suspects::count_in_real_time(&mut state.tests[index], kind, done),
        _ => failures::count(&mut state.tests[index], kind, done),
    };

    // 3. Search its subtests by themselves, unless the run must first be repeated as a control.
    if !state.tests[index].awaits_control() {
        entries::split(context, state, index, parts);
    }
    Learned::new(ending, discarded)
}

/// Learns what the traces of a run of the test at `index` show. Returns whether they have anything new.
fn observe(context: &Context<'_>, state: &mut State, index: usize, kind: RunKind, done: &Done) -> Ending {
    // These runs are of the test alone, so they answer any failure that it has had in a batch.
    if matches!(kind, RunKind::First | RunKind::Suspected | RunKind::Repeat) {
        state.tests[index].history.add_repeat_alone();
    }
    gaps::enter_recorded(&done.outcome, context.options.asks_for_scenarios, &mut state.gaps);
    // A failure ends a run early, which leaves most detectors without its end. A lean run lacks events on purpose.
    if !done.verdict.has_failed() && done.verdict.recording != Recording::Lean {
        for report in &done.outcome.reports {
            state.detectors.add(report);
        }
    }
    relate_to_change(context, state, index, done);
    let ending = observations::observe(&mut state.tests[index], kind, done);
    if kind == RunKind::First {
        observe_in_binary(state, index, done);
    }
    ending
}

/// In the search of a change, weighs the test at `index` by whether this run has reached changed code.
fn relate_to_change(context: &Context<'_>, state: &mut State, index: usize, done: &Done) {
    let Some(focus) = &context.options.focus else { return };
    let test = &mut state.tests[index];
    if test.relation == Relation::Unknown {
        test.relation = focus.of_run(&done.outcome.traces);
        // Replace the factor that the test had while its relation was unknown.
        state.shares.tests[index].weight *= test.relation.weight() / Relation::Unknown.weight();
    }
}

/// Learns what the first run of the test at `index` means for the runs that it can share with others of its binary.
fn observe_in_binary(state: &mut State, index: usize, done: &Done) {
    let binary = done.run.binary;
    let tests_in_binary = state.entries_of(binary).filter(|entry| entry.role == Role::Test).count();
    let has_group = tests_in_binary > 1;
    let test = &mut state.tests[index];
    // The test's only choices are those of the code before it, such as `init`. The runs of all tests together vary those.
    if has_group && observations::is_sequential(&done.outcome, &test.id.to_string()) {
        test.has_choices = false;
    }
    // The shortest first run bounds the time to start a process, which decides whether tests should share their first run.
    if test.situation.profile.has_short_tests {
        state.surveys.entry(binary).or_default().add_first_run(done.took);
    }
}

/// Keeps out of batches the other tests that have failed in a run of their whole package, which was a second opinion on the
/// test at `index`. The second opinion on a subtest runs only its parent, and says nothing about other tests.
fn note_other_failures(context: &Context<'_>, state: &mut State, index: usize, done: &Done) {
    if state.tests[index].is_subtest() {
        return;
    }
    for failed in done.outcome.failed_tests(context.checks()) {
        let Some(failed_index) = state.position(done.run.binary, &failed.name) else { continue };
        if failed_index != index {
            state.tests[failed_index].needs_own_process = true;
        }
        // That run was the user's command, so the search must not pass, even if this test fails in no other run.
        if failed_index != index && state.tests[failed_index].ledger.failures.is_empty() {
            let text =
                format!("why {} fails when its whole package runs; use `peerscope test --simulate`", failed.name);
            state.gaps.add(Weight::Unchecked("the command as it is".into()), text);
        }
    }
}

/// Adds a second opinion, a run of a failing test in another way, to the history of the test at `index`. A subtest that turns
/// out to fail only alone is left to its parent.
fn count_opinion(context: &Context<'_>, state: &mut State, index: usize, opinion: Opinion, done: &Done) {
    let test = &mut state.tests[index];
    let shown = opinion.shown(&done.outcome, test.id.name.as_deref(), context.checks());
    test.history.add(Purpose::Opinion(opinion), shown);
    let fails_only_alone = test.verdict().blame == Some(Blame::Isolation);
    if fails_only_alone {
        entries::rejoin(state, index);
    }
}
