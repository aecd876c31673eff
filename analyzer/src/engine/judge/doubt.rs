//! Decides why passing runs of a new version do not show a fix, from what a comparison has observed.

use crate::engine::comparison::{Evidence, Known};
use crate::report::twin::CauseKind;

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
    /// The line of its late task, if the new test passes even when that never continues.
    pub(crate) ignored_task: Option<String>,
    /// Whether the new program has it with the old tests.
    pub(crate) fails_with_old_tests: bool,
    pub(crate) races: Races,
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FixDoubt<'a> {
    Interrupted,
    EqualVersions,
    Unrecorded(&'a str),
    OldVersionPasses {
        runs: u64,
    },
    MissingTest(&'a str),
    SkippedTest,
    /// Only tests have changed, and nothing shows that they were at fault.
    UnknownCause,
    /// Only tests have changed, and the program was at fault.
    SameProgram,
    EditedAssertion(&'a str),
    UnreachedFunction(&'a str),
    UnreachedLine(&'a str),
    IgnoredTask(&'a str),
    FailsWithOldTests,
    HiddenRaces(&'a str),
    DataRace(&'a str),
    TooFewRuns,
}

/// Returns the strongest reason why the runs say nothing about a fix, even if all of them have passed.
pub(crate) fn of(evidence: &Evidence) -> Option<FixDoubt<'_>> {
    let seen = &evidence.observed;
    let Some(known) = evidence.known.first() else {
        return Some(match &seen.unrecorded {
            _ if seen.are_versions_equal => FixDoubt::EqualVersions,
            Some(why) => FixDoubt::Unrecorded(why),
            None => FixDoubt::OldVersionPasses { runs: seen.old_runs },
        });
    };
    let of_program = known.needs_other_program();
    Some(match seen {
        Observations { missing_test: Some(test), .. } => FixDoubt::MissingTest(test),
        _ if known.new.skipped > 0 && known.old.skipped == 0 => FixDoubt::SkippedTest,
        _ if evidence.has_same_program && of_program.is_some() => of_program?,
        Observations { edited_assertion: Some(at), .. } if of_program.is_some() => FixDoubt::EditedAssertion(at),
        Observations { unreached_function: Some(name), .. } if !may_be_faked(known, seen) => {
            FixDoubt::UnreachedFunction(name)
        }
        Observations { unreached_line: Some(at), .. } if known.is_order() => FixDoubt::UnreachedLine(at),
        Observations { ignored_task: Some(at), .. } => FixDoubt::IgnoredTask(at),
        Observations { fails_with_old_tests: true, .. } => FixDoubt::FailsWithOldTests,
        Observations { races: Races::Hidden(file), .. } => FixDoubt::HiddenRaces(file),
        Observations { races: Races::Found(lines), .. } => FixDoubt::DataRace(lines),
        _ => return None,
    })
}

/// Whether the usual fix replaces the code that reads the clock, sets the timer or draws the number.
fn may_be_faked(known: &Known, seen: &Observations) -> bool {
    known.deciding.as_ref().is_some_and(|it| match it.kind {
        CauseKind::Pause => !known.needs_late_task && seen.edited_assertion.is_none(),
        kind => matches!(kind, CauseKind::Clock | CauseKind::Random),
    })
}
