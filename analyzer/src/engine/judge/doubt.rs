//! Decides why passing runs of a new version do not show a fix, from what a comparison has observed.

use crate::engine::comparison::{Evidence, Known, Observations, Races};
use crate::report::twin::CauseKind;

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
    UncheckedRule(&'a str),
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
    Some(match seen {
        Observations { missing_test: Some(test), .. } => FixDoubt::MissingTest(test),
        _ if known.new.skipped > 0 && known.old.skipped == 0 => FixDoubt::SkippedTest,
        Observations { unchecked_rule: Some(gap), .. } => FixDoubt::UncheckedRule(gap),
        _ if evidence.has_same_program && known.is_bug_of_program() => FixDoubt::SameProgram,
        _ if evidence.has_same_program && known.needs_other_program() => FixDoubt::UnknownCause,
        Observations { edited_assertion: Some(at), .. } if known.needs_other_program() => FixDoubt::EditedAssertion(at),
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
