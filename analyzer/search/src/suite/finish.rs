//! Ends a run: measures it, handles its errors, and plans what follows from it.

use std::collections::BTreeSet;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::scenario::kinds::FaultKind;
use peerscope_explore::shares::Ending;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::Error;
use peerscope_run::go::NO_GO_FILES;
use peerscope_run::outcome::Outcome;
use peerscope_run::simulation::digest;
use peerscope_run::supervisor::End;

use super::clock::Clock;
use super::context::Context;
use super::kind::RunKind;
use super::lost::Loss;
use super::options::Options;
use super::results::{self, Learned};
use super::shared::{self, plain};
use super::state::{Begun, Open, State};
use super::test::agenda;
use super::{needs, race, scenarios};
use crate::campaign::Done;
use crate::judge::account::Weight;

/// How long a run was.
pub(super) struct Times {
    /// The run by itself.
    pub(super) took: Duration,
    /// All the time of its worker, which includes the shrinking of a failure.
    pub(super) used: Duration,
}

/// Measures a run that has just ended. `done` is `None` if it ended with an error.
pub(super) fn measure(clock: &Clock<'_>, state: &State, begun: &Begun, done: Option<&Done>) -> Times {
    let since_begin = clock.now() - begun.at;
    let mut times = match done {
        Some(done) => Times { took: done.took, used: since_begin.saturating_sub(done.suspended) },
        None => Times { took: since_begin, used: since_begin },
    };
    // The clock stands still while the first run of doc tests compiles them, but not in later runs. Add that time, so that
    // the estimate for those is right.
    let test = &state.tests[begun.turn.test];
    if test.id.is_doc_tests() && test.runs() == 0 {
        times.took += clock.time_of_later_builds();
    }
    times
}

/// Ends the turn of a run, and charges its time to its entry or to the examinations.
pub(super) fn charge(state: &mut State, begun: &Begun, ending: Ending, times: &Times) {
    if begun.kind == RunKind::Examination {
        state.shares.end_extra(begun.turn, times.used);
        state.backlog.end(times.used);
    } else {
        state.shares.end(begun.turn, ending, times.took, times.used);
        state.backlog.charge(times.used.saturating_sub(times.took));
    }
}

/// Learns from the `result` of a run, which may be that it could not take place. Returns an error that ends the search.
pub(super) fn learn(
    context: &Context<'_>,
    state: &mut State,
    begun: &Begun,
    open: Open,
    result: Result<Done, Error>,
) -> Result<Learned, Error> {
    let index = begun.turn.test;
    match result {
        Ok(Done { outcome: Outcome { build_failure: Some(messages), .. }, .. }) => {
            // A Go package may have nothing but a test with nodes, which is built only for a simulation.
            let is_fallback = begun.kind == RunKind::Repeat && context.simulates();
            let is_empty_in_real_time = is_fallback && messages.0.contains(NO_GO_FILES);
            if !is_empty_in_real_time {
                return Err(Error::Build(messages.0));
            }
            let test = &mut state.tests[index];
            test.obstacle = test.lacks_simulation();
            Ok(Learned::without_files(Ending::Other))
        }
        Ok(done) => {
            let is_whole_examination = begun.kind == RunKind::Examination && done.outcome.end != End::Interrupted;
            if is_whole_examination
                && let Some(cause) = &open.sought
                && done.verdict.root_cause() != Some(cause)
            {
                state.tests[index].ledger.note_unrepeated(cause);
            }
            if let RunKind::Saved(saved) = begun.kind {
                note_other_platform(state, &context.saved[saved], &done);
            }
            let neighbors = Vec::from_iter(open.neighbors);
            Ok(results::learn(context, state, index, begun.kind, done, neighbors))
        }
        Err(Error::Refused(cause)) => {
            note_refusal(context, state, begun, cause, &open.faults);
            Ok(Learned::without_files(Ending::Other))
        }
        Err(error) => Err(error),
    }
}

/// Leaves a gap if the replay of a `saved` failure has passed on another platform than its own.
fn note_other_platform(state: &mut State, saved: &Aim, replay: &Done) {
    if !replay.verdict.has_failed()
        && let Some(platform) = &saved.platform
        && let Some(platforms) = digest::other_platform(platform, &replay.outcome.files)
    {
        let test = saved.test().unwrap_or("the command");
        state.gaps.add(Weight::Lesser, format!("a saved failure of {test}, whose replay has passed: {platforms}"));
    }
}

/// Notes that the target has refused a run with these `faults`, usually because it cannot be simulated.
///
/// A refused plain run, or a later run of doc tests, ends the runs of its entry and leaves a gap in the report. Any other
/// test moves to real time if it cannot be simulated at all, and otherwise loses just this run.
fn note_refusal(context: &Context<'_>, state: &mut State, begun: &Begun, cause: String, faults: &BTreeSet<FaultKind>) {
    let index = begun.turn.test;
    let test = &mut state.tests[index];
    if begun.kind == RunKind::Plain {
        state.gaps.add(Weight::Lesser, cause);
        state.shares.tests[index].is_settled = true;
        return;
    }
    if begun.kind != RunKind::First && test.id.is_doc_tests() {
        state.gaps.add(Weight::Lesser, format!("further runs of the doc tests: {cause}"));
        test.obstacle = Some(cause);
        return;
    }

    let has_moved_to_real_time = agenda::note_refusal(test, begun.kind, cause.clone());
    if has_moved_to_real_time {
        let may_have_subtests = context.target.session().is_go();
        if may_have_subtests {
            agenda::list_subtests(test);
        }
        // The times of its simulated runs say nothing about those in real time.
        state.shares.restart(index);
    } else if test.obstacle.is_none() && begun.kind.tests_alone() {
        test.lost.add(Loss::Refused(cause), faults);
    }
}

/// Plans the runs and adds the entries that follow from a run that `took` so long, and announces the failures.
pub(super) fn follow_up(context: &Context<'_>, state: &mut State, begun: &Begun, took: Duration) {
    let index = begun.turn.test;
    if begun.kind == RunKind::First {
        race::add_entry(context, state, index);
    }
    follow_saved(context, state, begun, took);
    needs::update(context, state, index);
    announce_failures(&context.options, state);
    scenarios::update(context, state);

    // After its first result, a test can join the runs of several tests.
    let is_first_result = match begun.kind {
        RunKind::First | RunKind::Survey => true,
        // A test that cannot be simulated gets its first result in real time.
        RunKind::Repeat => state.tests[index].runs() == 1,
        _ => false,
    };
    if is_first_result {
        shared::add_group(context, state, index);
        plain::add_entry(context, state, index);
    }
}

/// If a run that `took` so long has missed a saved failure, plans a directed run: one with a new seed that holds up tasks at
/// the lines of that failure. The exact schedule often misses after an edit.
///
/// Each saved failure gets only a limited number of such runs, and an equal part of their time.
fn follow_saved(context: &Context<'_>, state: &mut State, begun: &Begun, took: Duration) {
    let (saved, next_number) = match begun.kind {
        RunKind::Saved(saved) => (saved, 1),
        RunKind::Near(saved, number) => (saved, number + 1),
        _ => return,
    };
    let mut failures = state.tests.iter().flat_map(|test| &test.ledger.failures);
    let has_recurred = failures.any(|done| done.verdict.is(&context.saved[saved]));
    if has_recurred {
        return;
    }
    let most_runs = tuning::NEAR_RUNS.min(context.options.most_runs);
    let time_for_each_failure = context.part_of_time(tuning::NEAR_SHARE / context.saved.len() as f64);
    if u64::from(next_number) <= most_runs && took * next_number < time_for_each_failure {
        state.tests[begun.turn.test].planned.push_back(RunKind::Near(saved, next_number));
    }
}

/// Passes to [`Options::on_failure`] each failure that no further run will take back.
fn announce_failures(options: &Options, state: &State) {
    let Some(on_failure) = &options.on_failure else { return };
    for test in &state.tests {
        if test.ledger.failures.is_empty() || !test.has_counting_failure() {
            continue;
        }
        // A control run or a second opinion may still show that the search itself has broken the test.
        let may_be_excused = test.awaits_control() || test.next_opinion().is_some();
        if may_be_excused {
            continue;
        }
        for done in &test.ledger.failures {
            on_failure(&test.id, &done.verdict);
        }
    }
}
