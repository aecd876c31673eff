//! Deals with tests that may fail in real time only because each run has a temporary directory of its own.
//!
//! The failure of a first run waits for the next run. If that passes, the directory is not to blame. If it fails too,
//! both are set aside, and the test gets the user's `TMPDIR`.

use std::fs;

use super::test::{Searched, Step};
use crate::engine::campaign::Done;
use crate::runner::supervisor::End;

impl Searched {
    /// As [`Searched::count`], for a run in real time. It `is_early` if no such run has been counted yet.
    pub(super) fn count_in_real_time(&mut self, step: Step, done: Done, is_early: bool) -> Option<Done> {
        let is_assertion = done.verdict.has_failed() && !done.verdict.is_proved();
        if !(is_early && is_assertion && !done.run.keeps_tmpdir && matches!(done.outcome.end, End::Status(_))) {
            self.count_waiting_failure();
            return self.count(step, done);
        }
        let Some((_, first)) = self.waiting_failure.take() else {
            self.waiting_failure = Some((step, done));
            return None;
        };
        let _ = fs::remove_dir_all(first.folder);
        self.keeps_tmpdir = true;
        Some(done)
    }

    pub(super) fn count_waiting_failure(&mut self) {
        let discarded = self.waiting_failure.take().and_then(|(step, done)| self.count(step, done));
        discarded.iter().for_each(|done| _ = fs::remove_dir_all(&done.folder));
    }
}

/// Returns the failures of `test` that were set aside, unless it has failed again.
pub(super) fn gap(test: &Searched) -> Option<String> {
    let why = "which failed with temporary directories of their own; later ones use yours";
    (test.keeps_tmpdir && test.failures.is_empty() && !test.is_replaced)
        .then(|| format!("two runs of {} in real time, {why}", test.id))
}
