//! The results of a search, in the form that its reports need.

pub(crate) mod account;
pub mod grouping;
pub mod headline;
pub(crate) mod impact;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, mem};

use peerscope_explore::schedule::Schedule;
use peerscope_explore::shares::Share;
use peerscope_explore::tuning::suite::{CATCH_UP, FEW_RUNS};
use peerscope_run::launcher::Launcher;
use peerscope_run::launcher::detailed::{Detailed, When};
use peerscope_run::session::Session;
use peerscope_run::supervisor::ns;
use peerscope_run::target::TestId;
use peerscope_run::{Error, shell};

use crate::campaign::Done;
use crate::detect::registry;
use crate::judge::account::{Account, Weight};
use crate::judge::test::TestResult;
use crate::report::FindingNote;
use crate::report::instrumentation::distrusts;
use crate::results::run::RunResults;
use crate::results::run::repeat::Repeat;
use crate::saved::ORIGIN;
use crate::suite::Suite;
use crate::suite::lost::LostRuns;
use crate::suite::sightings::Sightings;
use crate::suite::test::Searched;
use crate::text::duration;
use crate::{Verdict, bugs};

pub(crate) const NO_TURN: &str = "the time was over before its turn";

#[derive(Default)]
pub struct Summary {
    pub tests: Vec<Test>,
    /// The numbers of the open bugs that it has tried first, and those of the bugs that it has not seen again.
    pub(crate) tried: Vec<u32>,
    pub missed: Vec<bugs::Bug>,
    /// What it has not checked. The module `account` adds what the tests and the errors say.
    pub gaps: Account,
    /// Whether a lesser gap changes the exit status.
    pub is_strict: bool,
    pub stopped: Vec<Stopped>,
    /// Why some tests could not be searched, such as a package that does not compile.
    pub errors: Vec<String>,
    /// How long the next search must be to give each test [`FEW_RUNS`] runs in all.
    pub(crate) time_for_more: Duration,
    /// The files of the accepted failures that the search has not seen, each with how it tried.
    pub gone: Vec<(String, String)>,
    /// In the search of a change: how many tests it does not concern.
    pub(crate) unconcerned: usize,
    pub seed: u64,
    pub elapsed: Duration,
    pub is_interrupted: bool,
    pub source_root: Option<PathBuf>,
    /// The file with its whole text report, if a terminal gets a short one.
    pub(crate) whole_report: Option<PathBuf>,
}

pub struct Test {
    pub id: TestId,
    pub result: TestResult,
    pub runs: u64,
    /// Those of them that shared a process with other tests.
    pub(crate) batched: u64,
    /// Its further runs in real time, and how many of those have failed.
    pub(crate) plain_runs: (u64, u64),
    /// Its runs in earlier searches of the same build.
    pub(crate) earlier_runs: u64,
    pub(crate) spent: Duration,
    pub failed: u64,
    pub(crate) sightings: Sightings,
    pub(crate) set_aside: u64,
    pub lost: LostRuns,
    pub(crate) has_choices: bool,
    /// Whether something keeps it from being searched, so that more time would not help.
    pub(crate) has_obstacle: bool,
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
    /// The request that it was still waiting for.
    pub story: Option<Detailed>,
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

/// The first run of a failure.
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
        let Verdict { deciding, failure, .. } = &self.run.verdict;
        let (choice, limit) = deciding.as_ref().map(|it| (it.src.as_deref(), it.limit.as_deref())).unwrap_or_default();
        [choice, failure.as_ref().and_then(|(cause, _)| cause.finding().1), limit].into_iter().flatten()
    }
}

impl Standing {
    /// Why it does not count.
    pub fn label(&self) -> Option<String> {
        match self {
            Standing::New => None,
            Standing::Old(revision) => Some(format!("also in {revision}")),
            Standing::Accepted(file) => Some(format!("accepted in {file}")),
        }
    }
}

impl Test {
    pub(crate) fn new_failures(&self) -> impl Iterator<Item = &Found> {
        self.failures.iter().filter(|found| found.standing == Standing::New && self.result.is_failure())
    }

    /// Failures that the gate could not compare decide nothing.
    pub(crate) fn result_for_exit(&self) -> TestResult {
        let is_open = self.new_failures().next().is_some() && self.new_failures().all(|found| found.may_be_old);
        if is_open { TestResult::Undecided } else { self.result }
    }

    /// Whether it has failed, but only in ways that are accepted or old.
    pub fn is_known(&self) -> bool {
        !self.failures.is_empty() && self.failures.iter().all(|found| found.standing != Standing::New)
    }
}

impl Summary {
    /// Takes the failures out of `suite`.
    pub fn new(suite: &Suite<'_>, launcher: &Launcher, seed: u64) -> Result<Summary, Error> {
        let mut summary =
            Summary::of(suite, launcher.session(), |done| RunResults::of_search(done, launcher, When::Never))?;
        summary.gaps.add_lesser(launcher.unsearched());
        if let Some(text) = launcher.not_asked() {
            summary.gaps.add(Weight::NotAsked, text);
        }
        Ok(Summary { seed, ..summary })
    }

    /// The same for any target.
    pub fn of(
        suite: &Suite<'_>,
        session: &Session,
        results_of: impl Fn(Done) -> Result<(RunResults, Verdict), Error>,
    ) -> Result<Summary, Error> {
        let state = &mut *suite.conclude();
        let mut summary = Summary {
            gaps: state.gaps.clone(),
            elapsed: suite.elapsed(),
            is_interrupted: session.is_interrupted(),
            source_root: session.source_root().map(PathBuf::from),
            ..Summary::default()
        };
        let listed = Vec::from_iter(state.tests.iter().map(|test| test.is_listed(&state.tests)));
        for ((test, share), _) in state.tests.iter_mut().zip(&state.shares.tests).zip(listed).filter(|it| it.1) {
            let (mut verdict, stub) = (test.verdict().at_end(), test.stub());
            if stub.is_some() {
                verdict.result = TestResult::Unfinished;
            }
            // One that has passed fails only without the other tests of its package.
            if verdict.result == TestResult::Passed || stub.is_some() {
                test.ledger.failures.drain(..).for_each(|done| _ = fs::remove_dir_all(done.folder));
            }
            let mut failures = Vec::new();
            for mut done in mem::take(&mut test.ledger.failures) {
                if test.sightings.of(&done.verdict).is_within_course {
                    done.verdict.provocation.within_course.add(true);
                }
                let origin = done.origin(session);
                // Without this file, `confirm --schedule` only has weaker runs.
                let _ = fs::write(done.folder.join(ORIGIN), origin.to_text());
                let Some((saved, folder)) = done.to_any_saved(session)?.zip(Some(done.folder.clone())) else {
                    continue;
                };
                let (is_simulated, repeat) = (done.run.seed.is_some(), Repeat::of(&done));
                let (results, verdict) = results_of(done)?;
                let options = [&["--schedule".into(), "failure.toml".into()], &session.options.repeated[..]].concat();
                let replay_of_file = shell::command("test", &options, &session.command);
                let detector = verdict.failure.as_ref().and_then(|(cause, _)| registry::find(cause.finding().0?));
                let may_be_misread = detector.is_some_and(|it| summary.gaps.texts().any(|gap| distrusts(gap, it)));
                failures.push(Found {
                    replay_of_file,
                    run: Kept { verdict, folder, is_simulated, may_be_misread, request: None },
                    repeat,
                    results,
                    saved,
                    origin,
                    root: summary.root().into(),
                    number: None,
                    standing: Standing::New,
                    changed_line: None,
                    may_be_old: false,
                });
            }
            summary.time_for_more += time_for_more(test, share);
            let kept = |done: Done| Kept {
                verdict: done.verdict,
                folder: done.folder,
                is_simulated: done.run.seed.is_some(),
                may_be_misread: false,
                request: None,
            };
            summary.tests.push(Test {
                id: test.id.clone(),
                result: verdict.result,
                runs: verdict.runs,
                batched: test.batched(),
                plain_runs: test.plain_runs(),
                earlier_runs: share.earlier_runs,
                spent: share.spent,
                failed: verdict.failed,
                sightings: test.sightings.clone(),
                set_aside: test.cut_off + test.lost.count_unusable(),
                lost: test.lost.clone(),
                has_choices: test.has_choices,
                has_obstacle: test.obstacle.is_some(),
                is_lab: test.is_lab(),
                is_scenario: test.is_scenario(),
                real_time: test.real_time.clone(),
                is_confirmed: verdict.is_confirmed,
                stub,
                shortfall: shortfall(test, share, summary.is_interrupted),
                failures,
                excused: test.ledger.excused.drain(..).map(kept).collect(),
                warnings: mem::take(&mut test.warnings),
            });
        }
        summary.stopped = state.tests.iter_mut().filter_map(stopped).collect();
        Ok(summary)
    }

    pub fn with(&self, result: TestResult) -> impl Iterator<Item = &Test> {
        self.tests.iter().filter(move |test| test.result == result)
    }

    /// Returns the unfinished tests, apart from those that reach a stub.
    pub fn unfinished(&self) -> impl Iterator<Item = &Test> {
        self.with(TestResult::Unfinished).filter(|test| test.stub.is_none())
    }

    /// The directory to which source lines are relative.
    pub fn root(&self) -> &Path {
        self.source_root.as_deref().unwrap_or(Path::new("."))
    }

    /// Returns the summary of a search that could not take place.
    pub fn of_error(error: &Error) -> Summary {
        Summary { errors: vec![error.to_string()], ..Summary::default() }
    }

    /// Adds the results of the next test command.
    pub(crate) fn followed_by(mut self, next: Summary) -> Summary {
        self.source_root = self.source_root.or(next.source_root.clone());
        self.tried.extend(next.tried);
        self.tests.extend(next.tests);
        self.gaps.merge(next.gaps);
        self.stopped.extend(next.stopped);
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

fn stopped(test: &mut Searched) -> Option<Stopped> {
    Some(Stopped { id: test.id.clone(), runs: test.cut_off, longest: test.stopped.take()?, story: None })
}

/// Returns the time of one worker that `test` needs in the next search, to have more than a few runs.
fn time_for_more(test: &Searched, share: &Share) -> Duration {
    let is_open = test.has_choices && test.ledger.failures.is_empty() && test.result() != TestResult::Skipped;
    let missing = if is_open && test.stub().is_none() && test.obstacle.is_none() {
        FEW_RUNS.saturating_sub(test.verdict().runs + share.earlier_runs)
    } else {
        0
    };
    let own = share.usual().or(share.too_short).unwrap_or_default() * missing.max(1) as u32;
    own + own / CATCH_UP
}

fn shortfall(test: &Searched, share: &Share, is_interrupted: bool) -> Option<String> {
    let time = |time: Duration| duration::format(ns(time) / 1_000_000 * 1_000_000);
    match (share.usual().filter(|_| test.verdict().runs > 0), share.too_short) {
        _ if let Some(line) = test.stub() => Some(format!("it reaches code that is not implemented, at {line}")),
        _ if test.obstacle.is_some() => test.obstacle.clone(),
        _ if let Some(question) = test.verdict().question => Some(question.reason().into()),
        _ if let Some(blame) = test.verdict().blame => Some(blame.reason().into()),
        _ if test.verdict().runs >= FEW_RUNS && test.result() == TestResult::Unfinished => {
            Some("no simulated run has passed".into())
        }
        _ if test.verdict().runs + share.earlier_runs >= FEW_RUNS
            || !test.has_choices
            || test.result() == TestResult::Skipped =>
        {
            None
        }
        (Some(usual), _) => Some(format!("a run takes {}", time(usual))),
        (None, _) if is_interrupted => Some("the search was interrupted".into()),
        (None, Some(limit)) => Some(format!("a run takes longer than {}", time(limit))),
        (None, None) => Some(NO_TURN.into()),
    }
}
