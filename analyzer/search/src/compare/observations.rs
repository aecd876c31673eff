//! The facts from which the judge derives its doubts about a fix.

use super::remainder::Remainder;

/// What a comparison has seen of one failure, besides its counts of runs.
#[derive(Default)]
pub(crate) struct Observations {
    pub(crate) missing_test: Option<String>,
    /// The line of its assertion, if the change edits that.
    pub(crate) edited_assertion: Option<String>,
    /// Whether the change puts nothing in its place that could be another assertion.
    pub(crate) removes_assertion: bool,
    /// The line at which its test has called the helper with its assertion, if the change removes that call.
    pub(crate) dropped_check: Option<String>,
    /// One of its functions, and one of its lines, that no run of the new version has reached.
    pub(crate) unreached_function: Option<String>,
    pub(crate) unreached_line: Option<String>,
    /// The gap of the new version's runs, if they lack the events of its rule or a kind of fault.
    pub(crate) unchecked: Option<String>,
    pub(crate) old_tests: OldTests,
    /// Whether it is a failed assertion or a panic that a run of the new version has too, beside another root cause.
    pub(crate) fails_beside_other_cause: bool,
    /// Whether it is a hang, and its test still hangs at another line.
    pub(crate) hangs_elsewhere: bool,
    pub(crate) remainder: Option<Remainder>,
    pub races: Races,
}

/// Whether the new program has a failure with the old tests.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum OldTests {
    /// The question does not arise, for example because the tests are the same.
    #[default]
    NotDue,
    /// They do not build with it, or have had too few runs.
    Unchecked,
    Pass,
    Fail,
}

/// What Go's race detector says about the new version.
#[derive(Default)]
pub(crate) enum Races {
    #[default]
    NoneKnown,
    /// It could not be asked, for this reason.
    Unchecked(&'static str),
    /// It reports a race between these lines.
    Found(String),
}
