//! Decides which run a test gets next.

use std::mem;

use peerscope_explore::tuning::suite as tuning;

use super::{Role, Searched, shown_in};
use crate::judge::history::Shown;
use crate::judge::inquiry;
use crate::judge::test::TestResult;
use crate::suite::kind::RunKind;

/// Returns the kind of the next run of an `entry`, and takes it off the runs that are planned.
///
/// An entry for several tests has only one kind of run, and counts those runs in its `position`.
pub(in crate::suite) fn take_next(entry: &mut Searched) -> RunKind {
    let shared_kind = match entry.role {
        Role::Test | Role::Race => return entry.planned.pop_front().unwrap_or_else(|| usual_kind(entry)),
        Role::Group => RunKind::Together,
        Role::Plain | Role::Whole => RunKind::Plain,
        Role::Batch => RunKind::Batch,
    };
    entry.position += 1;
    shared_kind
}

/// Returns the kind of run that `test` gets if no other is planned. That is the next run of its search, unless the test
/// cannot be simulated, or a second opinion in real time is worth repeating because one pass there says little.
fn usual_kind(test: &Searched) -> RunKind {
    if test.real_time.is_some() {
        return RunKind::Repeat;
    }
    match inquiry::repeated(&test.history, test.situation) {
        Some(opinion) => RunKind::Opinion(opinion),
        None => RunKind::Search,
    }
}

/// Plans to repeat the failures that `test` had before its first passing run. To find their cause takes a passing run to
/// compare with. Does nothing unless the test is flaky, is simulated, and is not a scenario.
pub(in crate::suite) fn repeat_early_failures(test: &mut Searched) {
    if test.result() != TestResult::Flaky || test.real_time.is_some() || test.is_scenario() {
        return;
    }
    test.provoker.assume_passing();
    let early_count = mem::take(&mut test.early_failures);
    for (index, done) in test.ledger.failures.iter().enumerate().take(early_count) {
        let is_explained = done.verdict.deciding.is_some();
        // In a lab, a detector's finding is explanation enough.
        let is_proved = test.situation.profile.relies_on_detectors && shown_in(done) == Shown::Proof;
        if !is_explained && !is_proved {
            test.planned.push_back(RunKind::Again(index));
        }
    }
}

/// Plans a run that lists the subtests of `test`, unless it cannot have any, or has had its list.
pub(in crate::suite) fn list_subtests(test: &mut Searched) {
    if test.can_list_subtests() {
        test.has_listed = true;
        test.planned.push_front(RunKind::List);
    }
}

/// Notes that a run of `test` could not be simulated. Returns whether the test now runs in real time because of that.
pub(in crate::suite) fn note_refusal(test: &mut Searched, kind: RunKind, cause: String) -> bool {
    // Only a later scenario may reach the part of a lab that its driver cannot use.
    let is_driver_unusable = test.id.is_scenario() && cause.contains("--scenarios");
    // The first run has no injections, so the test itself needs what the simulator lacks.
    let concerns_all_runs = kind == RunKind::First || is_driver_unusable;
    if !concerns_all_runs {
        note_single_refusal(test, kind);
        return false;
    }
    // Our scenarios exist only in a simulation.
    if test.id.is_scenario() {
        test.obstacle = Some(format!("scenarios cannot run: {cause}"));
        return false;
    }
    test.real_time = Some(cause);
    // The planned runs were simulated ones.
    test.planned.clear();
    true
}

/// Notes that one run of `test` could not be simulated, although its others can.
fn note_single_refusal(test: &mut Searched, kind: RunKind) {
    test.history.add(kind.purpose(), Shown::Nothing);
    // Only real time can show how such a run ends. It may hang in the call that we do not simulate.
    let is_quick = test.simulated_time < tuning::QUICK && test.situation.profile.has_short_tests;
    if kind == RunKind::Search && test.situation.repeats_in_real_time && is_quick {
        test.planned.extend([RunKind::Repeat; tuning::REPEATS_AFTER_REFUSAL]);
    }
}
