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
    /// The same, and the new tests do not build with the old program. It holds the first error.
    UnbuiltTests(&'a str),
    MissingTest(&'a str),
    SkippedTest,
    UncheckedRule(&'a str),
    UncheckedPart(&'a str),
    /// Only tests have changed, and a detector or a crash has placed the failure in the program.
    SameProgram,
    /// Only tests have changed, and two of their calls have raced inside the program.
    RaceOfCalls,
    EditedAssertion(&'a str),
    UnreachedFunction(&'a str),
    IgnoredTask(&'a str),
    FailsWithOldTests,
    HiddenRaces(&'a str),
    DataRace(&'a str),
    /// Another failure has recurred, which may have the same cause.
    OtherSymptom,
    /// Other failures have ended the runs before this one could happen.
    Hidden,
    TooFewRuns,
}

/// Returns the strongest reason why the whole comparison shows no fix, even if all runs have passed.
pub(crate) fn of(evidence: &Evidence) -> Option<FixDoubt<'_>> {
    let Some(first) = evidence.known.first() else {
        return Some(match (&evidence.unbuilt_tests, &evidence.unrecorded) {
            _ if evidence.are_versions_equal => FixDoubt::EqualVersions,
            (Some(error), _) => FixDoubt::UnbuiltTests(error),
            (_, Some(why)) => FixDoubt::Unrecorded(why),
            _ => FixDoubt::OldVersionPasses { runs: evidence.old_runs },
        });
    };
    // The fix of one bug does not excuse silencing the test of another.
    let silences = |doubt: &FixDoubt<'_>| {
        matches!(doubt, FixDoubt::MissingTest(_) | FixDoubt::SkippedTest | FixDoubt::EditedAssertion(_))
    };
    about(first, evidence).or_else(|| evidence.known.iter().filter_map(|it| about(it, evidence)).find(silences))
}

/// The same for one failure. Each reason rests on a detector or on a record of the runs.
pub(crate) fn about<'e>(known: &'e Known, evidence: &Evidence) -> Option<FixDoubt<'e>> {
    let (seen, is_in_program) = (&known.observed, known.is_proved_in_program || known.is_race_of_calls);
    Some(match seen {
        _ if known.has_recurred => return None,
        Observations { missing_test: Some(test), .. } => FixDoubt::MissingTest(test),
        _ if known.new.skipped > 0 && known.old.skipped == 0 => FixDoubt::SkippedTest,
        Observations { unchecked_rule: Some(gap), .. } => FixDoubt::UncheckedRule(gap),
        Observations { unchecked_part: Some(gap), .. } => FixDoubt::UncheckedPart(gap),
        _ if evidence.has_same_program && known.is_proved_in_program => FixDoubt::SameProgram,
        _ if evidence.has_same_program && known.is_race_of_calls => FixDoubt::RaceOfCalls,
        Observations { edited_assertion: Some(at), .. }
            if is_in_program || seen.removes_assertion || known.is_unconditional() =>
        {
            FixDoubt::EditedAssertion(at)
        }
        // A changed function may run without recording anything.
        Observations { unreached_function: Some(name), .. }
            if evidence.has_same_program && known.new.any.runs > 0 && !may_be_faked(known, seen) =>
        {
            FixDoubt::UnreachedFunction(name)
        }
        Observations { ignored_task: Some(at), .. } => FixDoubt::IgnoredTask(at),
        Observations { fails_with_old_tests: true, .. } if is_in_program => FixDoubt::FailsWithOldTests,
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
