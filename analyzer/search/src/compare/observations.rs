//! The facts from which the judge derives its doubts about a fix.

/// What a comparison has seen of one failure, besides its counts of runs.
#[derive(Default)]
pub(crate) struct Observations {
    pub(crate) missing_test: Option<String>,
    /// The line of its assertion, if the change edits that.
    pub(crate) edited_assertion: Option<String>,
    /// Whether the change puts nothing in its place that could be another assertion.
    pub(crate) removes_assertion: bool,
    /// One of its functions, and one of its lines, that no run of the new version has reached.
    pub(crate) unreached_function: Option<String>,
    pub(crate) unreached_line: Option<String>,
    /// The gap of the new version's runs, if they lack the events of its rule or a kind of fault.
    pub(crate) unchecked: Option<String>,
    /// Whether the new program has it with the old tests.
    pub(crate) fails_with_old_tests: bool,
    /// Whether it is a failed assertion or a panic that a run of the new version has too, beside another root cause.
    pub(crate) fails_beside_other_cause: bool,
    pub races: Races,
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
