//! The results of a search, in the form that its reports need.

pub(super) mod account;
pub(crate) mod bug;
mod collect;
pub(crate) mod folding;
pub(crate) mod grouping;
pub mod headline;
pub(super) mod impact;
pub(crate) mod inversions;
pub(crate) mod keys;
pub(crate) mod proof;
pub(super) mod shortfall;
#[cfg(test)]
pub(crate) mod tests;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_explore::evidence::Count;
use peerscope_explore::schedule::Schedule;
use peerscope_report::report::{FindingNote, Report};
use peerscope_run::Error;
use peerscope_run::launcher::detailed::Detailed;
use peerscope_run::target::TestId;

use super::run::RunResults;
use super::run::repeat::Repeat;
use crate::campaign::Done;
use crate::judge::account::Account;
use crate::judge::test::{Blame, TestResult};
use crate::suite::lost::LostRuns;
use crate::suite::memory::Tally;
use crate::suite::sightings::Sightings;
use crate::{Verdict, bugs};

/// The results of a whole search.
#[derive(Default)]
pub struct Summary {
    pub tests: Vec<Test>,
    /// The numbers of the open bugs that it has tried first.
    pub(crate) tried: Vec<u32>,
    /// Those of them that it has not seen again.
    pub missed: Vec<bugs::Bug>,
    /// What it has not checked. The module `account` adds what the tests and the errors say.
    pub gaps: Account,
    /// Whether a lesser gap changes the exit status.
    pub is_strict: bool,
    pub stopped: Vec<Stopped>,
    pub(crate) inversions: Vec<inversions::Inversion>,
    /// Why some tests could not be searched, such as a package that does not compile.
    pub errors: Vec<String>,
    /// How long the next search must be to give each test more than a few runs in all.
    pub(crate) time_for_more: Duration,
    /// The files of the accepted failures that the search has not seen, each with how it tried.
    pub gone: Vec<(String, String)>,
    /// In the search of a change: how many tests it does not concern.
    pub(crate) unconcerned: usize,
    pub seed: u64,
    pub elapsed: Duration,
    pub is_interrupted: bool,
    pub source_root: Option<PathBuf>,
    /// The options and the test command with which the user can search again.
    pub invocation: Option<(Vec<OsString>, Vec<OsString>)>,
    /// The file with its whole text report, if a terminal gets a short one.
    pub(crate) whole_report: Option<PathBuf>,
}

/// The results of one test.
pub struct Test {
    pub id: TestId,
    pub result: TestResult,
    pub runs: u64,
    /// Those of them that shared a process with other tests.
    pub(crate) batched: u64,
    /// Those of them that were recorded lean, and not repeated in full.
    pub(crate) lean: u64,
    /// Its further runs in real time, and how many of those have failed.
    pub(crate) plain_runs: Count,
    /// Its runs in earlier searches of the same build.
    pub(crate) earlier: Tally,
    pub(crate) spent: Duration,
    pub failed: u64,
    /// Whether a run in this search or an earlier one has had a failure that does not count.
    pub(crate) has_excused_run: bool,
    pub(crate) sightings: Sightings,
    pub(crate) set_aside: u64,
    pub lost: LostRuns,
    pub(crate) has_choices: bool,
    pub(crate) is_concurrent: bool,
    /// What part of Peerscope may have caused its failures.
    pub(crate) blame: Option<Blame>,
    /// Whether something keeps it from being searched, so that more time would not help.
    pub(crate) has_obstacle: bool,
    /// Whether the search ended before it could settle one of its runs, such as one that may hang.
    pub(crate) has_open_question: bool,
    pub(crate) is_lab: bool,
    /// Whether it runs scenarios, on a lab or on nodes.
    pub(crate) is_scenario: bool,
    pub(crate) real_time: Option<String>,
    /// Whether its failures are known not to come from the simulator.
    pub(crate) is_confirmed: bool,
    /// The line of the stub that has made all its runs fail. It then counts as unfinished.
    pub(crate) stub: Option<String>,
    /// Why it got few runs or none, if it did.
    pub(crate) shortfall: Option<String>,
    pub failures: Vec<Found>,
    /// The failures that our delays may have caused.
    pub excused: Vec<Kept>,
    pub warnings: Vec<FindingNote>,
}

/// The runs of a test, or of a package, that were cut off without a failure.
pub struct Stopped {
    pub id: TestId,
    pub runs: u64,
    pub(crate) longest: Done,
    /// The replay that explains the request that it was still waiting for.
    pub detailed: Option<Detailed>,
}

/// A run whose files are kept.
pub struct Kept {
    pub verdict: Verdict,
    pub folder: PathBuf,
    pub is_simulated: bool,
    /// Whether its finding relies on a state mapping that has failed verification in another run.
    pub(crate) may_be_misread: bool,
    /// What happened to the request that failed, in one sentence.
    pub request: Option<String>,
}

/// A failure, with the run that shows it most clearly.
pub struct Found {
    pub run: Kept,
    pub results: RunResults,
    pub repeat: Repeat,
    pub saved: Schedule,
    /// The plan that found it, and the directory to which the paths of both are relative.
    pub origin: Schedule,
    pub root: PathBuf,
    /// The number of its bug in the project's list.
    pub number: Option<u32>,
    /// The command that replays it from `failure.toml`.
    pub(crate) replay_of_file: String,
    pub(crate) standing: Standing,
    /// In the search of a change: the changed line that is closest to it.
    pub(crate) changed_line: Option<String>,
    /// Whether the gate could not tell if it is new.
    pub(crate) may_be_old: bool,
}

/// Whether a failure fails the search.
#[derive(PartialEq, Eq)]
pub(crate) enum Standing {
    New,
    /// This revision has it too.
    Old(String),
    /// This file accepts it.
    Accepted(String),
}

impl Found {
    /// Returns the lines of its deciding choice, of its finding, and of the limit that it exceeded.
    pub fn lines(&self) -> impl Iterator<Item = &str> {
        let deciding = self.run.verdict.deciding.as_ref();
        let of_choice = deciding.and_then(|choice| choice.src.as_deref());
        let (_, of_finding) = self.run.verdict.finding();
        let of_limit = deciding.and_then(|choice| choice.limit.as_deref());
        [of_choice, of_finding, of_limit].into_iter().flatten()
    }

    /// Returns the report with the finding of its root cause, and the index of that finding in the report.
    pub(crate) fn finding(&self) -> Option<(&Report, usize)> {
        self.results.finding_of(&self.run.verdict)
    }
}

impl Standing {
    /// Says why the failure does not count. Returns `None` if it does.
    pub(crate) fn label(&self) -> Option<String> {
        match self {
            Standing::New => None,
            Standing::Old(revision) => Some(format!("also in {revision}")),
            Standing::Accepted(file) => Some(format!("accepted in {file}")),
        }
    }
}

impl Test {
    /// Each failure counts, even if only a replay or an experiment has shown it.
    pub(super) fn failed_scenarios(&self) -> u64 {
        self.failed.max(self.failures.len() as u64)
    }

    /// Returns the failures that fail the search, because they are neither old nor accepted.
    pub(crate) fn new_failures(&self) -> impl Iterator<Item = &Found> {
        self.failures.iter().filter(|found| found.standing == Standing::New && self.result.is_failure())
    }

    /// Returns its result as it counts for the exit status. Failures that may be old decide nothing.
    pub(super) fn result_for_exit(&self) -> TestResult {
        let has_new_failure = self.new_failures().next().is_some();
        let may_all_be_old = self.new_failures().all(|found| found.may_be_old);
        if has_new_failure && may_all_be_old { TestResult::Undecided } else { self.result }
    }

    /// Whether it has failed, but only in ways that are accepted or old.
    pub fn is_known(&self) -> bool {
        !self.failures.is_empty() && self.failures.iter().all(|found| found.standing != Standing::New)
    }
}

impl Summary {
    /// Returns the tests that have this `result`.
    pub fn with(&self, result: TestResult) -> impl Iterator<Item = &Test> {
        self.tests.iter().filter(move |test| test.result == result)
    }

    /// Returns the unfinished tests, apart from those that reach a stub.
    pub fn unfinished(&self) -> impl Iterator<Item = &Test> {
        self.with(TestResult::Unfinished).filter(|test| test.stub.is_none())
    }

    /// Returns the tests that run scenarios, apart from those that reach a stub.
    pub(super) fn scenario_tests(&self) -> impl Iterator<Item = &Test> {
        self.tests.iter().filter(|test| test.is_scenario && test.stub.is_none())
    }

    /// The directory to which source lines are relative.
    pub fn root(&self) -> &Path {
        self.source_root.as_deref().unwrap_or(Path::new("."))
    }

    /// Returns the summary of a search that could not take place.
    pub fn of_error(error: &Error) -> Summary {
        Summary { errors: vec![error.to_string()], ..Summary::default() }
    }

    /// Adds the results of the `next` test command that a wrapper has run.
    pub(crate) fn followed_by(mut self, next: Summary) -> Summary {
        self.source_root = self.source_root.or(next.source_root.clone());
        self.tried.extend(next.tried);
        self.tests.extend(next.tests);
        self.gaps.merge(next.gaps);
        self.stopped.extend(next.stopped);
        self.inversions.extend(next.inversions);
        self.errors.extend(next.errors);
        self.gone.extend(next.gone);
        self.unconcerned += next.unconcerned;
        self.time_for_more += next.time_for_more;
        self.elapsed += next.elapsed;
        self.seed = self.seed.max(next.seed);
        self.is_interrupted |= next.is_interrupted;
        self
    }
}
