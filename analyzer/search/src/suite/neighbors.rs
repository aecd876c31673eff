//! Finds out whether a first run has failed only because another test wrote files at the same time.

use super::context::Context;
use super::kind::RunKind;
use super::state::State;
use super::test::{failures, suspects};
use crate::campaign::Done;
use crate::judge::excuse::{Ruling, ruling};
use crate::judge::history::{Control, Suspect};

/// Counts a first run of the test at `index`. Nothing was known of its files, so these `neighbors` ran beside it.
///
/// If it has failed and their files may have collided, the failure is held back until a control run, the same run without
/// such neighbors, has decided that. Returns the run unless its files are to be kept.
pub(super) fn count_first_run(
    context: &Context<'_>,
    state: &mut State,
    index: usize,
    done: Done,
    neighbors: Vec<usize>,
) -> Option<Done> {
    let may_be_disturbed = done.outcome.has_written && neighbors.iter().any(|neighbor| may_write(state, *neighbor));
    let test = &mut state.tests[index];
    let is_control_run = ruling(&test.history, Suspect::Neighbors) == Ruling::NeedsControl;
    if is_control_run {
        suspects::add_control(test, Suspect::Neighbors, &done);
    } else if done.verdict.has_failed() && may_be_disturbed {
        // The test starts again, and its next first run is the control.
        test.neighbors = neighbors;
        // A new provoker has learned nothing from the run that may have been disturbed.
        test.provoker = context.provoker(&test.id);
        test.planned.retain(|kind| *kind != RunKind::First);
        test.planned.push_front(RunKind::First);
        return suspects::hold(test, Suspect::Neighbors, RunKind::First, done);
    }
    failures::count(test, RunKind::First, done)
}

/// Whether the test at `index` writes files, or has not finished a run that would show it.
fn may_write(state: &State, index: usize) -> bool {
    let share = &state.shares.tests[index];
    share.is_exclusive || share.usual().is_none()
}

/// At the end of a search, lists each failure that still waits for a control run, according to its ruling so far.
pub(super) fn release_held(state: &mut State) {
    for test in &mut state.tests {
        let has_writing_neighbor = test.neighbors.iter().any(|neighbor| state.shares.tests[*neighbor].is_exclusive);
        // No neighbor has turned out to write files, so none can have caused the failure.
        if !has_writing_neighbor {
            test.history.controls.insert((Suspect::Neighbors, Control::WasAbsent));
        }
        suspects::release_all(test);
    }
}
