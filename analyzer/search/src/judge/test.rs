//! Turns the history of a test into its verdict.

use super::excuse;
use crate::judge::history::{History, Opinion, Purpose, Shown};

/// From the worst to the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TestResult {
    /// It failed in every run.
    Fails,
    Flaky,
    /// It failed in every simulated run, which may be our doing.
    Undecided,
    /// No run has finished, none could be checked, or one has left a [`Question`].
    Unfinished,
    Passed,
    Skipped,
}

impl TestResult {
    pub fn name(self) -> &'static str {
        match self {
            TestResult::Fails => "fails",
            TestResult::Flaky => "flaky",
            TestResult::Undecided => "undecided",
            TestResult::Unfinished => "unfinished",
            TestResult::Passed => "passed",
            TestResult::Skipped => "skipped",
        }
    }

    /// Whether the test's failures count.
    pub(crate) fn is_failure(self) -> bool {
        self <= TestResult::Flaky
    }
}

/// What part of Peerscope may have caused the failures of a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Blame {
    Neighbors,
    Isolation,
    Simulator,
    Recorder,
    Slowdown,
    /// The runs that would tell a race from an effect of the simulator have not finished.
    Unknown,
}

impl Blame {
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Blame::Neighbors => "it fails beside the processes of other tests, and passes alone",
            Blame::Isolation => "it fails by itself, and passes among the other tests of its package",
            Blame::Simulator => "it fails in every simulated run, and passes in real time",
            Blame::Recorder => "it fails whenever Peerscope records it, and passes otherwise",
            Blame::Slowdown => {
                "it fails when the simulation slows it down for being busy; no run in real time has finished"
            }
            Blame::Unknown => "it passes in real time, and its simulated runs with other schedules did not finish",
        }
    }
}

/// Why a test without a failure that counts cannot be said to pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    MayHang,
    FailedInBatch,
    Unchecked,
}

impl Question {
    pub fn reason(self) -> &'static str {
        match self {
            Question::MayHang => "a run may hang: it had taken far longer than the others when it was stopped",
            Question::Unchecked => "its last run had no result when the search ended",
            Question::FailedInBatch => {
                "it failed among other tests, and the search ended before that was repeated alone"
            }
        }
    }
}

fn question(history: &History) -> Option<Question> {
    if history.needs_repeat_alone() {
        return Some(Question::FailedInBatch);
    } else if history.has_unchecked_run {
        return Some(Question::Unchecked);
    }
    history.may_hang.then_some(Question::MayHang)
}

#[derive(Clone, Copy, Debug)]
pub struct TestVerdict {
    pub result: TestResult,
    pub(crate) blame: Option<Blame>,
    pub question: Option<Question>,
    /// The independent runs that finished, and those of them that failed.
    pub runs: u64,
    pub failed: u64,
    /// Whether more than simulated assertions speak against it: a detector, a saved failure, or a run in real time.
    pub(crate) is_confirmed: bool,
}

impl TestVerdict {
    /// Returns the verdict if there will be no more runs to answer its question.
    pub fn at_end(self) -> TestVerdict {
        if self.question.is_some() { TestVerdict { result: TestResult::Unfinished, ..self } } else { self }
    }
}

/// Decides from all runs of a test whether it passes, is flaky or fails, and whether Peerscope may be to blame.
pub fn verdict(history: &History) -> TestVerdict {
    // Failures that a control run has put down to our way of running the test are left out.
    let history = &*excuse::apply(history);
    let passed = |purpose| history.has(purpose, Shown::Pass);
    // An opinion is a further run of a test that has only failed, which undoes one difference from the user's own command.
    let passed_in = |opinion| passed(Purpose::Opinion(opinion));
    let failed_in = |opinion| history.has_failed(Purpose::Opinion(opinion));
    let has_shown =
        |wanted| history.count(|purpose, shown| !matches!(purpose, Purpose::Opinion(_)) && shown == wanted) > 0;

    let has_failed = [Shown::Failure, Shown::SlowedFailure, Shown::Proof].into_iter().any(has_shown);
    let fails_in_real_time = history.has_failed(Purpose::RealTime) || history.has_failed(Purpose::Plain);
    // A recorded run in real time says nothing against the test if the user's own command passes.
    let fails_in_opinion = failed_in(Opinion::Plain) || (failed_in(Opinion::InRealTime) && !passed_in(Opinion::Plain));
    // A failure is confirmed if more than a simulated assertion shows it.
    let is_confirmed =
        has_shown(Shown::Proof) || history.has_failed(Purpose::Saved) || fails_in_real_time || fails_in_opinion;
    let passes_simulated = [Purpose::Sample, Purpose::Saved, Purpose::Experiment].into_iter().any(passed)
        || [Opinion::Again, Opinion::Calm, Opinion::OtherSeed].into_iter().any(passed_in);
    let passes_in_real_time = [Purpose::RealTime, Purpose::Plain].into_iter().any(passed)
        || [Opinion::InRealTime, Opinion::Plain].into_iter().any(passed_in);
    // The simulator is the cause only if the test fails with every schedule. A run that was cut off does not show that.
    let is_cut_off = |opinion| history.has(Purpose::Opinion(opinion), Shown::Nothing) && !failed_in(opinion);
    let lacks_controls = [Opinion::Calm, Opinion::OtherSeed].into_iter().any(is_cut_off);
    let clears_simulator = is_confirmed || history.has_outlasted_failures;
    let is_cleared_by = |opinion| passed_in(opinion) && !failed_in(opinion);

    // The first row that applies decides.
    let (result, blame) = match has_failed {
        // A pass in a plain run, which only accompanies the simulated ones, does not show that the test was searched.
        false if passes_simulated || passed(Purpose::RealTime) || passed(Purpose::Batch) => (TestResult::Passed, None),
        false if has_shown(Shown::Skip) => (TestResult::Skipped, None),
        false => (TestResult::Unfinished, None),
        // A pass in real time makes a test flaky only if its failure cannot be the simulator's doing.
        true if passes_simulated || passes_in_real_time && clears_simulator => (TestResult::Flaky, None),
        true if is_cleared_by(Opinion::Alone) => (TestResult::Passed, Some(Blame::Neighbors)),
        true if is_cleared_by(Opinion::InGroup) => (TestResult::Passed, Some(Blame::Isolation)),
        true if is_confirmed => (TestResult::Fails, None),
        // This failure has not confirmed anything, so the user's own command, without the recorder, has passed.
        true if failed_in(Opinion::InRealTime) => (TestResult::Undecided, Some(Blame::Recorder)),
        true if passes_in_real_time && lacks_controls => (TestResult::Undecided, Some(Blame::Unknown)),
        true if passes_in_real_time => (TestResult::Undecided, Some(Blame::Simulator)),
        // It has failed only in runs that the simulator has slowed down.
        true if !has_shown(Shown::Failure) => (TestResult::Undecided, Some(Blame::Slowdown)),
        true => (TestResult::Fails, None),
    };
    // If our way of running the test broke it, only the runs in the user's way say anything.
    let is_independent = |purpose| match blame {
        Some(Blame::Neighbors) => purpose == Purpose::Opinion(Opinion::Alone),
        Some(Blame::Isolation) => purpose == Purpose::Opinion(Opinion::InGroup),
        _ => matches!(purpose, Purpose::Sample | Purpose::Batch | Purpose::RealTime),
    };
    let runs =
        history.count(|purpose, shown| is_independent(purpose) && !matches!(shown, Shown::Nothing | Shown::Unjudged));
    let failed = history.count(|purpose, shown| is_independent(purpose) && shown.is_failure());
    TestVerdict {
        result,
        blame,
        question: if has_failed { None } else { question(history) },
        runs,
        failed,
        is_confirmed,
    }
}
