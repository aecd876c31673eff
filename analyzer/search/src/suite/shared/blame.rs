//! Finds the test to which a failure belongs, in a process with several.

use std::mem;

use peerscope_run::transcript;

use crate::campaign::Done;
use crate::causes;
use crate::judge::account::Weight;
use crate::suite::context::Context;
use crate::suite::state::State;

/// Returns the index of the test that has failed in a process with several, and makes it the first one of `done`.
///
/// Returns `None` if the run names no test, or if the search has no entry for the one that has failed.
pub(super) fn victim(context: &Context<'_>, state: &State, done: &mut Done) -> Option<usize> {
    let mut failed = transcript::failed_tests(&done.folder);
    failed.extend(failed_tests(context, done).into_iter().cloned());

    let mut names = vec![done.test.clone()?];
    names.extend(mem::take(&mut done.others));
    // A crash outside any test still counts. The first test of the process then stands for all.
    let place = names.iter().position(|name| failed.contains(name)).unwrap_or(0);
    let victim = names.remove(place);
    let index = state.position(done.run.binary, &victim);
    done.test = Some(victim);
    done.others = names;
    index
}

/// Returns the names of the tests that have failed in a run.
pub(super) fn failed_tests<'d>(context: &Context<'d>, done: &'d Done) -> Vec<&'d String> {
    done.outcome.failed_tests(context.checks()).map(|test| &test.name).collect()
}

/// Enters a gap if a run has failed outside all its tests, so that none can repeat that alone. Returns whether it has.
pub(super) fn note_failure_outside_tests(context: &Context<'_>, state: &mut State, done: &Done) -> bool {
    let checks = context.checks();
    if done.outcome.failed_tests(checks).next().is_some() {
        return false;
    }
    let Some((cause, _)) = causes::of_outcome(&done.outcome, checks) else { return false };
    state.gaps.add(Weight::Lesser, format!("why a process with several tests failed outside all of them: {cause}"));
    true
}
