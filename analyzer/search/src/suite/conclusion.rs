//! Completes the state of a search for its report: settles what is still open, and enters the gaps.

use peerscope_report::report::escape::quoted;

use super::options::Options;
use super::shared::batch;
use super::state::State;
use super::test::{Role, beside, failures};
use super::{neighbors, race, scenarios};
use crate::judge::account::Weight;
use crate::judge::test::TestResult;

/// Lists each failure under one test, and enters all that the search has not checked into the gaps of `state`.
pub(super) fn conclude(options: &Options, state: &mut State) {
    neighbors::release_held(state);
    enter_gaps_of_checks(state);
    enter_open_runs(state);

    if options.separates_race {
        let unchecked = race::merge(&mut state.tests);
        state.gaps.add_lesser(unchecked);
    }
    state.gaps.add_lesser(beside::gaps(&state.tests));
    failures::leave_to_subtests(&mut state.tests);

    state.gaps.add_lesser(state.tests.iter().filter_map(batch::gap));
    let our_scenarios = state.tests.iter().filter(|test| test.id.is_scenario());
    state.gaps.add_lesser(our_scenarios.filter_map(|test| scenarios::gap(&state.tests, test)));
    enter_gaps_of_faults(state);
    for test in &state.tests {
        test.screening.enter_gap(&test.id, &mut state.gaps);
    }
}

/// Enters what the project's rules and our detectors could not check.
fn enter_gaps_of_checks(state: &mut State) {
    state.gaps.add_lesser(state.rules.gaps());
    for (rule, text) in state.rules.unchecked() {
        state.gaps.add(Weight::Unchecked(format!("rule `{rule}`")), text);
    }
    state.detectors.enter(&mut state.gaps);
}

/// Enters a gap for each run that is still running, or whose trace is still being checked.
fn enter_open_runs(state: &mut State) {
    for (folder, open) in &state.open {
        let test = &mut state.tests[open.test];
        let name = &test.id;
        let folder = quoted(folder);
        let text =
            format!("the last run of {name}, which had no result when the search ended; its files are in {folder}");
        state.gaps.add(Weight::Lesser, text);
        test.history.has_unchecked_run = true;
    }
}

/// Enters the kinds of fault that a test has had in no run with a result.
fn enter_gaps_of_faults(state: &mut State) {
    // An entry with the race detector only repeats some runs of its test.
    for test in state.tests.iter().filter(|test| test.role == Role::Test) {
        test.lost.enter_lost_faults(&test.id, test.has_nodes(), &mut state.gaps);
        // A failure already answers the search, but a pass must say which faults it has not faced.
        if test.has_nodes() && test.result() == TestResult::Passed {
            test.lost.enter_untried_faults(&test.id, &mut state.gaps);
            test.operations.enter_gaps(&test.id, &mut state.gaps);
        }
    }
}
