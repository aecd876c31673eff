//! Decides why passing runs of a new version do not show a fix, from what a comparison has observed.

use std::time::Duration;

use crate::compare::{Evidence, Known, OldTests, Races};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FixDoubt<'a> {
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
    EditedAssertion(&'a str),
    /// The same for the line of a test that a detector or a rule blames, which is no assertion.
    EditedBlamedLine(&'a str),
    /// The runs of the new version lack the events or the faults that the failure needs. It holds that gap.
    Unchecked(&'a str),
    /// The runs place the bug in the program, and only a change to the tests has removed it.
    StillInProgram,
    /// The new tests cannot show the failure, and the old ones could not be tried on the new program.
    OldTestsUnchecked,
    /// A run was still going on after this long, when the time was over.
    EndlessRun(Duration),
    /// Far more runs cannot be simulated than in the old version.
    LostRuns,
    /// The time was over before the other tests of the command had finished once.
    UnfinishedSuite,
    DataRace(&'a str),
    /// Another failure has recurred, which may have the same cause.
    OtherSymptom,
    /// Its assertion or panic still happens, but only in runs with another root cause.
    BesideOtherCause,
    /// Other failures have ended the runs before this one could happen.
    Hidden,
    TooFewRuns,
}

/// Returns the strongest reason why the whole comparison shows no fix, even if all runs have passed.
pub fn of(evidence: &Evidence) -> Option<FixDoubt<'_>> {
    if !evidence.known.is_empty() {
        // The fix of one bug does not excuse silencing the test of another.
        let about_one = evidence.known.iter().find_map(|known| about(known, evidence));
        return about_one.or(evidence.is_suite_unfinished.then_some(FixDoubt::UnfinishedSuite));
    }
    // The old version has shown no failure, so there is nothing to fix. This is the likeliest explanation for that.
    Some(match (&evidence.unbuilt_tests, &evidence.unrecorded) {
        _ if evidence.are_versions_equal => FixDoubt::EqualVersions,
        (Some(error), _) => FixDoubt::UnbuiltTests(error),
        (_, Some(why)) => FixDoubt::Unrecorded(why),
        _ => FixDoubt::OldVersionPasses { runs: evidence.old_runs },
    })
}

/// Returns the strongest reason why passing runs do not show that one `known` failure is fixed.
///
/// Each reason rests on a detector or on a record of the runs.
pub fn about<'e>(known: &'e Known, evidence: &Evidence) -> Option<FixDoubt<'e>> {
    let seen = &known.observed;
    // A failure that has recurred is plainly not fixed, so there is nothing to doubt.
    if known.has_recurred {
        return None;
    }
    if let Some(test) = &seen.missing_test {
        return Some(FixDoubt::MissingTest(test));
    }
    if known.new.skips_more_than(&known.old) {
        return Some(FixDoubt::SkippedTest);
    }
    if let Some(took) = known.new.endless {
        return Some(FixDoubt::EndlessRun(took));
    }
    // A run is lost if it cannot be simulated.
    if known.new.loses_more_than(&known.old) {
        return Some(FixDoubt::LostRuns);
    }
    if let Some(gap) = &seen.unchecked {
        return Some(FixDoubt::Unchecked(gap));
    }
    // A change to the tests alone cannot fix a bug that the runs have placed in the program.
    let program_still_has_it = evidence.has_same_program || known.fails_with_old_tests();
    if known.is_in_program && program_still_has_it {
        return Some(FixDoubt::StillInProgram);
    }
    // That the new tests pass says nothing about the program, if they pass with the old program too.
    if known.may_be_in_program() && known.is_missed_by_new_tests && seen.old_tests == OldTests::Unchecked {
        return Some(FixDoubt::OldTestsUnchecked);
    }
    // An edited assertion speaks against a fix if it is gone, if the bug is in the program, or if the test always failed.
    // Otherwise a flaky test may be right to relax an assertion that assumed too much, and the report only mentions the
    // edit.
    let needs_its_assertion = seen.removes_assertion || known.is_in_program || known.is_unconditional();
    if needs_its_assertion && let Some(at) = &seen.edited_assertion {
        let is_assertion = known.proved_by().is_none();
        return Some(if is_assertion { FixDoubt::EditedAssertion(at) } else { FixDoubt::EditedBlamedLine(at) });
    }
    // Without its check, a test passes with any program. Only the old tests can then show a fix.
    let lacks_old_pass = program_still_has_it || seen.old_tests == OldTests::Unchecked;
    if lacks_old_pass && let Some(at) = &seen.dropped_check {
        return Some(FixDoubt::EditedAssertion(at));
    }
    match &seen.races {
        Races::Found(lines) => Some(FixDoubt::DataRace(lines)),
        Races::NoneKnown | Races::Unchecked(_) => None,
    }
}
