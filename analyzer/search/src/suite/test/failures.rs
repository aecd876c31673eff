//! Counts the runs of a test, and enters them in its ledger.

use std::fs;

use peerscope_detect::detect::registry;
use peerscope_detect::finding::Severity;
use peerscope_explore::scenario::kinds;
use peerscope_report::report::FindingNote;
use peerscope_run::supervisor::End;
use peerscope_run::target::TestId;

use super::{Searched, beside, shown_in};
use crate::campaign::Done;
use crate::judge::history::{Purpose, Shown};
use crate::judge::test::TestResult;
use crate::suite::kind::RunKind;
use crate::suite::lost::Loss;

/// Counts a run of `test` that has finished. Returns it, unless the ledger keeps it for the report.
pub(in crate::suite) fn count(test: &mut Searched, kind: RunKind, done: Done) -> Option<Done> {
    let has_failed = done.verdict.has_failed();

    // A failure always counts. A pass does not if the test cannot be searched, or if the run was simulated and the test has
    // moved to real time since.
    let is_from_before_real_time = done.run.seed.is_some() && test.real_time.is_some();
    if !has_failed && (test.obstacle.is_some() || is_from_before_real_time) {
        test.history.add(kind.purpose(), Shown::Nothing);
        return Some(done);
    }
    // Nor does a pass count if its trace is flawed. The run is then lost, and so is the check of its faults.
    let faults = kinds::in_plan(&done.origin);
    if !has_failed
        && kind.tests_alone()
        && let Some(flaw) = done.outcome.flaw_of_recording()
    {
        test.history.add(kind.purpose(), Shown::Nothing);
        test.lost.add(Loss::Unrecorded(flaw), &faults);
        return Some(done);
    }

    test.lost.add_checked(faults);
    add_to_history(test, kind, &done);
    // These failures are repeated once the test has passed, because only then can their cause be found.
    if test.has_only_failed() {
        test.early_failures = test.ledger.failures.len() + usize::from(has_failed);
    }
    if has_failed {
        // The planned runs in real time were to find such a failure.
        if kind == RunKind::Repeat {
            test.planned.retain(|next| *next != RunKind::Repeat);
        }
        beside::follow_other_bugs(test, &done);
    }
    test.ledger.enter(done)
}

/// Adds what a run has shown to the history of `test`.
fn add_to_history(test: &mut Searched, kind: RunKind, done: &Done) {
    let is_group_in_real_time = kind == RunKind::Together && test.real_time.is_some();
    let purpose = if is_group_in_real_time { Purpose::RealTime } else { kind.purpose() };
    test.history.add(purpose, shown_in(done));
    if let Some(detector) = sole_objector(done) {
        test.history.note_sole_objection(detector, purpose);
    }
    // To find the choice that decides a failure, an experiment has run the test without that choice, and it has passed.
    if done.verdict.has_failed() && done.verdict.deciding.is_some() {
        test.history.add(Purpose::Experiment, Shown::Pass);
    }
}

/// Returns the detector that has failed a run whose assertions have passed, unless another one has an error of its own there.
fn sole_objector(done: &Done) -> Option<&'static str> {
    let detector = registry::find(done.verdict.finding().0?)?;
    let mut findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
    let has_other_error =
        findings.any(|it| it.severity == Severity::Error && it.caused_by.is_empty() && it.detector != detector.name);
    let has_passed = done.outcome.end == End::Status(0) && shown_in(done) == Shown::Proof;
    (has_passed && !has_other_error).then_some(detector.name)
}

impl Searched {
    /// Turns the failures into warnings that rest only on a detector which `is_distrusted`.
    pub(crate) fn withdraw_proofs(&mut self, is_distrusted: impl Fn(&str) -> bool) {
        self.history.withdraw_proofs(&is_distrusted);
        let is_withdrawn = |done: &Done| sole_objector(done).is_some_and(&is_distrusted);
        // The ledger has one run for each bug. It stands for those that have failed an assertion too.
        if self.result().is_failure() && self.ledger.failures.iter().all(is_withdrawn) {
            return;
        }
        for done in self.ledger.failures.extract_if(.., |done| is_withdrawn(done)) {
            let mut findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
            let error = findings.find(|finding| finding.severity == Severity::Error).cloned();
            self.warnings.extend(error.map(|error| FindingNote { severity: Severity::Warning, ..error }));
            let _ = fs::remove_dir_all(done.folder);
        }
    }
}

/// A failure that a test has by itself, and that its parent may have too.
struct OwnFailure {
    parent: Option<TestId>,
    cause: String,
    counts: bool,
}

/// Removes the failures of each test that one of its subtests has by itself, so that a report has each failure once.
pub(in crate::suite) fn leave_to_subtests(tests: &mut [Searched]) {
    let own_failures = own_failures(tests);
    for test in tests.iter_mut().filter(|test| !test.ledger.failures.is_empty()) {
        let counts = test.result().is_failure();
        // A subtest's failure stands for the parent's only if both count, or neither does.
        let is_of_subtest = |own: &&OwnFailure| own.parent.as_ref() == Some(&test.id) && own.counts == counts;
        let of_subtests = Vec::from_iter(own_failures.iter().filter(is_of_subtest));
        // A plain run has no trace, and so no cause to compare.
        let is_repeated =
            |done: &mut Done| of_subtests.iter().any(|own| done.run.is_plain || own.cause == done.verdict.cause());
        for repeated in test.ledger.failures.extract_if(.., is_repeated) {
            let _ = fs::remove_dir_all(repeated.folder);
        }
        // Its subtests have all its failures, so they stand for it in the report.
        if test.ledger.failures.is_empty() {
            test.is_replaced = true;
        }
    }
}

/// Returns the failures of those `tests` that fail or are undecided.
fn own_failures(tests: &[Searched]) -> Vec<OwnFailure> {
    let mut all = Vec::new();
    for test in tests {
        for done in &test.ledger.failures {
            let result = test.result();
            if result <= TestResult::Undecided {
                all.push(OwnFailure {
                    parent: test.id.parent(),
                    cause: done.verdict.cause(),
                    counts: result.is_failure(),
                });
            }
        }
    }
    all
}
