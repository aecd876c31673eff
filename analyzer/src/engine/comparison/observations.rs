//! The facts from which the judge derives its doubts about a fix.

use super::known::Known;
use crate::explore::aim::{Aim, Seen};
use crate::explore::change::Change;

/// What a comparison has seen besides its counts of runs. All but the first three are about its first failure.
#[derive(Default)]
pub(crate) struct Observations {
    pub(crate) are_versions_equal: bool,
    /// Why no test of the old version was recorded.
    pub(crate) unrecorded: Option<String>,
    /// The runs in which the old version was searched for a failure.
    pub(crate) old_runs: u64,
    pub(crate) missing_test: Option<String>,
    /// The line of its assertion, if the change edits that.
    pub(crate) edited_assertion: Option<String>,
    /// One of its functions, and one of its lines, that no run of the new version has reached.
    pub(crate) unreached_function: Option<String>,
    pub(crate) unreached_line: Option<String>,
    /// The gap of the rule that it violates, if no run of the new version records what that rule needs.
    pub(crate) unchecked_rule: Option<String>,
    /// The line of its late task, if the new test passes even when that never continues.
    pub(crate) ignored_task: Option<String>,
    /// Whether the new program has it with the old tests.
    pub(crate) fails_with_old_tests: bool,
    pub(crate) races: Races,
}

impl Observations {
    /// Notes which code of a failure the change edits, or the runs of the new version have not `seen`.
    pub(super) fn add_code(&mut self, known: &Known, aim: &Aim, change: &Change, seen: &Seen) {
        self.edited_assertion = known.edited_assertion(change);
        self.unreached_function = aim.not_reached(seen).map(str::to_owned);
        self.unreached_line = aim.bypassed(seen).map(str::to_owned);
        self.unchecked_rule = known.proved_by().and_then(|rule| seen.gap_of(rule));
    }
}

/// What Go's race detector says about the new version.
#[derive(Default)]
pub(crate) enum Races {
    #[default]
    NoneKnown,
    /// It could not be asked, for this reason.
    Unchecked(&'static str),
    /// The change turns it off for a function in this file.
    Hidden(String),
    /// It reports a race between these lines.
    Found(String),
}
