//! The words for each reason to answer `not shown`.

use crate::judge::doubt::FixDoubt::{self, *};

/// Says in words why a fix is not shown. `advice` says how to get more runs.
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
            format!("the tests do not show the bug: the old version did not fail in {runs} runs")
        }
        MissingTest(test) => format!("the new version does not run the test {test}"),
        SkippedTest => "the test now skips itself in some runs".into(),
        EndlessRun(took) => format!("a run of the new version may hang: it had not ended after {} s", took.as_secs()),
        LostRuns => {
            "many runs of the new version cannot be simulated, and those may be the ones that would fail".into()
        }
        UnfinishedSuite => {
            "the time was over before all tests of the new version had run; select fewer, or raise --for".into()
        }
        Unchecked(gap) => format!("the runs of the new version could not check {gap}"),
        UnbuiltTests(error) => {
            format!("the new tests do not build with the old program ({error}), and the old tests did not fail")
        }
        StillInProgram => "only a change to the test has removed it, but the runs place the bug in the program".into(),
        OldTestsUnchecked => {
            "only the old tests show the failure, and they were not checked with the new program".into()
        }
        OtherSymptom => "it did not recur, but may have the same cause as a failure that did".into(),
        BesideOtherCause => "it still happens, but in runs that have another failure too".into(),
        Hidden => "another failure ends the runs before this one could happen".into(),
        EditedAssertion(at) => format!("the change edits the assertion at {at}"),
        EditedBlamedLine(at) => format!("the change edits the test at {at}, where the failure was detected"),
        DataRace(lines) => format!("the new version has a data race at {lines}; `go test -race` shows it"),
        TooFewRuns => {
            format!("the failure did not recur, but the runs are too few to tell the versions apart; {advice}")
        }
    }
}

/// Says what the user can do about a `doubt`, where its [`text`] leaves that open.
pub(crate) fn next_steps(doubt: FixDoubt<'_>, may_be_data_race: bool) -> Vec<&'static str> {
    match doubt {
        OldVersionPasses { runs: 1.. } => what_would_show_it(may_be_data_race),
        StillInProgram => vec!["undo the change to the test, and fix the program"],
        OldTestsUnchecked => vec!["restore the check that failed; the new tests pass with the old program too"],
        _ => Vec::new(),
    }
}

/// Says what would show a bug that the old version's tests have not shown.
fn what_would_show_it(may_be_data_race: bool) -> Vec<&'static str> {
    let mut ways = vec![
        "add a test that fails without your change",
        "if the failure is rare, run `peerscope search` on the old code until it fails; `confirm` starts from that",
    ];
    if may_be_data_race {
        ways.push("if you have fixed a data race, add -race to the test command");
    }
    ways
}
