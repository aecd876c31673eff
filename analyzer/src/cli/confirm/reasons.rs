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
        UncheckedRule(gap) => format!("no run of the new version could check {gap}"),
        UnknownCause => "only tests have changed, and the failure's cause is unknown".into(),
        SameProgram => "the test no longer shows this failure; the program still has it".into(),
        EditedAssertion(at) => format!("the change edits the assertion at {at}"),
        UnreachedFunction(name) => format!("the test no longer runs `{name}`, which took part in the failure"),
        UnreachedLine(at) => {
            format!("the program still has the operation at {at} that raced, but no run reaches it now")
        }
        IgnoredTask(at) => {
            format!("the test now passes even if the task at {at} never continues; the old one needed its work")
        }
        FailsWithOldTests => "the old test still shows this failure in the new program".into(),
        HiddenRaces(file) => format!("the change hides a function in {file} from the race detector"),
        DataRace(lines) => format!("the new version has a data race at {lines}; `go test -race` shows it"),
        TooFewRuns => {
            format!("the new version did not fail, but it needs more runs to tell it from the old one; {advice}")
        }
    }
}
