//! The results of a search, in the form that its reports need.

use std::path::PathBuf;
use std::time::Duration;
use std::{fs, mem};

use peerscope_analyzer::explore::schedule::Schedule;
use peerscope_analyzer::report::{FindingNote, duration};

use crate::cli::args::launch::When;
use crate::cli::results::Results;
use crate::cli::{Exit, Failure};
use crate::engine::Verdict;
use crate::engine::campaign::Done;
use crate::engine::saved::ORIGIN;
use crate::engine::suite::Suite;
use crate::engine::suite::test::{Searched, TestResult};
use crate::explore::shares::Share;
use crate::runner::launcher::Launcher;
use crate::runner::supervisor::ns;
use crate::runner::target::TestId;

/// Fewer runs than these hardly reach each stage of a search twice.
const FEW_RUNS: u64 = 10;

pub(super) struct Summary {
    pub(super) tests: Vec<Test>,
    /// Each simulated failure, with the plan that found it.
    pub(super) saved: Vec<[Schedule; 2]>,
    pub(super) gaps: Vec<String>,
    pub(super) seed: u64,
    pub(super) elapsed: Duration,
    pub(super) is_interrupted: bool,
    pub(super) source_root: Option<PathBuf>,
}

pub(super) struct Test {
    pub(super) id: TestId,
    pub(super) result: TestResult,
    pub(super) runs: u64,
    pub(super) failed: u64,
    pub(super) set_aside: u64,
    pub(super) has_choices: bool,
    pub(super) real_time: Option<String>,
    pub(super) fails_in_real_time: bool,
    /// Why it got few runs or none, if it did.
    pub(super) shortfall: Option<String>,
    pub(super) failures: Vec<Found>,
    /// The failures that our delays may have caused, and those that only the simulation has.
    pub(super) excused: Vec<Kept>,
    pub(super) differences: Vec<Kept>,
    pub(super) warnings: Vec<FindingNote>,
}

/// A run whose files are kept.
pub(super) struct Kept {
    pub(super) verdict: Verdict,
    pub(super) folder: PathBuf,
}

/// The first run of a failure.
pub(super) struct Found {
    pub(super) run: Kept,
    pub(super) results: Results,
}

impl Summary {
    /// Takes the failures out of `suite`.
    pub(super) fn new(suite: &Suite<'_>, launcher: &Launcher, seed: u64, values: When) -> Result<Summary, Failure> {
        let (state, session) = (&mut *suite.conclude(), launcher.session());
        let mut summary = Summary {
            tests: Vec::new(),
            saved: Vec::new(),
            gaps: state.gaps.iter().cloned().chain(launcher.unsearched()).collect(),
            seed,
            elapsed: suite.elapsed(),
            is_interrupted: session.is_interrupted(),
            source_root: session.source_root().map(PathBuf::from),
        };
        let listed = Vec::from_iter(state.tests.iter().map(|test| test.is_listed(&state.tests)));
        for ((test, share), _) in state.tests.iter_mut().zip(&state.shares.tests).zip(listed).filter(|it| it.1) {
            let mut failures = Vec::new();
            for mut done in mem::take(&mut test.failures) {
                summary.saved.extend(done.to_saved(session)?.map(|saved| [saved, done.origin(session)]));
                // Without this file, `confirm --schedule` only has weaker runs.
                let _ = fs::write(done.folder.join(ORIGIN), done.origin(session).to_text());
                // The time of the search does not limit a detailed replay.
                done.run.allowance = None;
                let folder = done.folder.clone();
                let (results, verdict) = Results::of_search(done, launcher, values)?;
                failures.push(Found { run: Kept { verdict, folder }, results });
            }
            let kept = |done: Done| Kept { verdict: done.verdict, folder: done.folder };
            summary.tests.push(Test {
                id: test.id.clone(),
                result: test.result(),
                runs: test.runs,
                failed: test.failed,
                set_aside: test.set_aside,
                has_choices: test.has_choices,
                real_time: test.real_time.clone(),
                fails_in_real_time: test.inquiry.fails_in_real_time,
                shortfall: shortfall(test, share, summary.is_interrupted),
                failures,
                excused: test.excused.drain(..).map(kept).collect(),
                differences: test.differences.drain(..).map(kept).collect(),
                warnings: mem::take(&mut test.warnings),
            });
        }
        Ok(summary)
    }

    pub(super) fn with(&self, result: TestResult) -> impl Iterator<Item = &Test> {
        self.tests.iter().filter(move |test| test.result == result)
    }

    pub(super) fn exit(&self) -> Exit {
        match self.tests.iter().map(|test| test.result).min() {
            Some(TestResult::Fails | TestResult::Flaky) => Exit::Found,
            _ if self.is_interrupted => Exit::INTERRUPTED,
            Some(TestResult::Unfinished) => Exit::Unusable,
            _ => Exit::Clean,
        }
    }
}

fn shortfall(test: &Searched, share: &Share, is_interrupted: bool) -> Option<String> {
    let time = |time: Duration| duration::format(ns(time) / 1_000_000 * 1_000_000);
    match (share.usual().filter(|_| test.runs > 0), share.too_short) {
        _ if test.obstacle.is_some() => test.obstacle.clone(),
        _ if test.runs >= FEW_RUNS || !test.has_choices || test.result() == TestResult::Skipped => None,
        (Some(usual), _) => Some(format!("a run takes {}", time(usual))),
        (None, _) if is_interrupted => Some("the search was interrupted".into()),
        (None, Some(limit)) => Some(format!("a run takes longer than {}", time(limit))),
        (None, None) => Some("the time was over before its turn".into()),
    }
}
