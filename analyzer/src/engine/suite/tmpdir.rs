//! Deals with tests that may fail in real time only because each run has a temporary directory of its own.

use super::Suite;
use super::test::Searched;
use crate::engine::campaign::Done;
use crate::runner::supervisor::End;

impl Suite<'_> {
    /// Whether the failure of a test's first run in real time is set aside. Its later ones then use the user's `TMPDIR`.
    pub(super) fn suspects_tmpdir(&self, test: &mut Searched, done: &Done) -> bool {
        let has_time = self.target.now() + (self.options.time / 2).max(2 * done.took) < self.end();
        let is_assertion = done.verdict.has_failed() && !done.verdict.is_proved();
        let is_suspect =
            has_time && is_assertion && !done.run.keeps_tmpdir && matches!(done.outcome.end, End::Status(_));
        test.keeps_tmpdir |= is_suspect;
        is_suspect
    }
}

/// Returns the failure of `test` that was set aside, unless the test has failed again.
pub(super) fn gap(test: &Searched) -> Option<String> {
    (test.keeps_tmpdir && test.failures.is_empty() && !test.is_replaced).then(|| {
        format!(
            "a run of {} in real time, which failed with a temporary directory of its own; later ones use yours",
            test.id
        )
    })
}
