//! Counts the runs of a test, and enters them in its ledger.

use std::fs;

use peerscope_explore::scenario::kinds;

use super::lost::Loss;
use super::step::Step;
use super::test::{Searched, shown_in};
use crate::campaign::Done;
use crate::judge::history::{Purpose, Shown};
use crate::judge::test::TestResult;

impl Searched {
    /// Counts a run that has finished. Returns it, unless it is the first with its failure.
    pub(super) fn count(&mut self, step: Step, done: Done) -> Option<Done> {
        let is_late = done.run.seed.is_some() && self.real_time.is_some();
        if (self.obstacle.is_some() || is_late) && !done.verdict.has_failed() {
            self.history.add(step.purpose(), Shown::Nothing);
            return Some(done);
        }
        let has_failed = done.verdict.has_failed();
        let faults = kinds::in_plan(&done.origin);
        match done.outcome.flaw_of_recording() {
            Some(flaw) if !has_failed && step.tests_alone() => {
                self.history.add(step.purpose(), Shown::Nothing);
                self.lost.add(Loss::Unrecorded(flaw), &faults);
                return Some(done);
            }
            _ => self.lost.add_checked(faults),
        }
        let is_real = step == Step::Together && self.real_time.is_some();
        self.history.add(if is_real { Purpose::RealTime } else { step.purpose() }, shown_in(&done));
        if has_failed && done.verdict.deciding.is_some() {
            // Its twin.
            self.history.add(Purpose::Experiment, Shown::Pass);
        }
        if self.has_only_failed() {
            self.early_failures = self.ledger.failures.len() + usize::from(has_failed);
        }
        if has_failed {
            self.steps.retain(|next| (step, *next) != (Step::Repeat, Step::Repeat));
            self.follow_other_bugs(&done);
        }
        self.ledger.enter(done)
    }
}

/// Removes the failures of each test that one of its subtests has by itself, so that a report has each failure once.
pub(super) fn leave_failures_to_subtests(tests: &mut [Searched]) {
    let failures = tests.iter().flat_map(|test| test.ledger.failures.iter().map(move |done| (test, done)));
    let of_subtests = Vec::from_iter(
        failures
            .filter(|(test, _)| test.result() <= TestResult::Undecided)
            .map(|(test, done)| (test.id.parent(), done.verdict.cause(), test.result().is_failure())),
    );
    for test in tests.iter_mut().filter(|test| !test.ledger.failures.is_empty()) {
        let id = Some(test.id.clone());
        let counts = test.result().is_failure();
        // A plain run has no trace, and so no cause to compare.
        let is_repeated = |done: &mut Done| {
            let mut own = of_subtests.iter().filter(|(parent, _, also_counts)| *parent == id && *also_counts == counts);
            own.any(|(_, cause, _)| done.run.is_plain || *cause == done.verdict.cause())
        };
        let repeated = test.ledger.failures.extract_if(.., is_repeated);
        repeated.for_each(|done| _ = fs::remove_dir_all(done.folder));
        test.is_replaced |= test.ledger.failures.is_empty();
    }
}
