//! The words for each reason to answer `not shown`.

use crate::engine::judge::doubt::FixDoubt::{self, *};

/// `advice` says how to get more runs.
pub(super) fn text(doubt: FixDoubt<'_>, advice: &str) -> String {
    match doubt {
        Interrupted => "the search was interrupted".into(),
        EqualVersions => {
            let advice = "if the fix is committed, name an earlier commit with --against, such as HEAD~1";
            format!("the two versions are the same; {advice}")
        }
        Unrecorded(why) => format!("no test of the old version was recorded: {why}"),
        OldVersionPasses { runs: 0 } => format!("the search of the old version finished no run; {advice}"),
        OldVersionPasses { runs } => {
            format!("the old version did not fail in {runs} runs; select the test that fails, or {advice}")
        }
        MissingTest(test) => format!("the new version does not run the test {test}"),
        SkippedTest => "the test now skips itself in some runs".into(),
        UncheckedPart(gap) => format!("the runs of the new version could not check {gap}"),
        UncheckedRule(gap) => format!("no run of the new version could check {gap}"),
        UnbuiltTests(error) => {
            format!("the new tests do not build with the old program ({error}), and the old tests did not fail")
        }
        RaceOfCalls => "only the test has changed, but two of its calls raced inside the program".into(),
        OtherSymptom => "it did not recur, but may have the same cause as a failure that did".into(),
        Hidden => "another failure ends the runs before this one could happen".into(),
        SameProgram => "the test no longer shows this failure; the program still has it".into(),
        EditedAssertion(at) => format!("the change edits the assertion at {at}"),
        UnreachedFunction(name) => format!("the test no longer runs `{name}`, which took part in the failure"),
        IgnoredTask(at) => {
            format!("the test now passes even if the task at {at} never continues; the old one needed its work")
        }
        FailsWithOldTests => "the old test still shows this failure in the new program".into(),
        HiddenRaces(file) => format!("the change hides a function in {file} from the race detector"),
        DataRace(lines) => format!("the new version has a data race at {lines}; `go test -race` shows it"),
        TooFewRuns => {
            format!("the failure did not recur, but it needs more runs to tell the versions apart; {advice}")
        }
    }
}
