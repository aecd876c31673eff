//! The numbered runs of one command, each in a directory of its own.
//!
//! It counts their results, and keeps the first run of each failure. `confirm` consists of these, and `test`
//! uses one for the saved failures.

mod directed;
pub mod retry;
mod tally;

use std::fs;
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard};

use peerscope_explore::aim::Aim;
use peerscope_explore::choices;
use peerscope_explore::plan::Injection;
use peerscope_report::report::FindingNote;
use peerscope_run::Error;
use peerscope_run::target::{Allowance, Run, Target};
use peerscope_trace::parallel::lock;

use super::campaign::{Done, Job, Plan, Sought};
use super::causes::{self, Cause};
use super::identity;
use super::ledger::{Ledger, SetAside};
use super::provoker::{Handling, Provoker};

pub use self::tally::Tally;

/// What a run tries.
#[derive(Clone, Copy)]
pub enum Try<'a> {
    /// All tests, without injections.
    Whole,
    /// All tests, without the simulator.
    InRealTime,
    /// The seed and the schedule of a known failure.
    Exact(&'a Aim),
    /// A directed run, with this recipe or a new one.
    Around(&'a Aim, Option<u64>),
    /// The test of a known failure, with the next seed and this plan.
    Fresh(&'a Aim, &'a [Injection]),
}

impl<'a> Try<'a> {
    /// Returns the known failure that the run is about, if there is one.
    fn aim(self) -> Option<&'a Aim> {
        match self {
            Try::Whole | Try::InRealTime => None,
            Try::Exact(aim) | Try::Around(aim, _) | Try::Fresh(aim, _) => Some(aim),
        }
    }

    fn is_simulated(self) -> bool {
        match self {
            Try::Whole => true,
            Try::InRealTime => false,
            Try::Exact(aim) | Try::Around(aim, _) | Try::Fresh(aim, _) => aim.is_simulated,
        }
    }
}

/// Returns the finding with which a detector has proved the known failure `aim` in a failed run, if there is one.
///
/// It need not be the run's root cause. A failed assertion is no proof, because any other error can lead to it.
fn proof<'d>(done: &'d Done, aim: &Aim) -> Option<&'d FindingNote> {
    let failure = aim.failure.as_ref()?;
    if !done.verdict.may_have(failure) || !done.verdict.has_failed() {
        return None;
    }
    let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
    let mut proofs = findings.filter(|finding| !causes::is_assertion(finding.detector));
    proofs.find(|finding| aim.is_same(Some(finding.detector), finding.src()))
}

/// Whether a run has had the failure of `aim`, as its root cause or beside another.
pub fn shows(done: &Done, aim: &Aim) -> bool {
    done.verdict.is(aim) || proof(done, aim).is_some()
}

pub struct Series<'t> {
    pub target: &'t dyn Target,
    pub provoker: Arc<Provoker>,
    directory: PathBuf,
    /// The options of the first run. Each later run has the next seed.
    first: Run<'static>,
    workers: usize,
    /// The limit of each measurement.
    most_runs: usize,
    /// Whether a directed run that cannot be simulated is counted and set aside. Otherwise it is an error.
    sets_aside: bool,
    begun: AtomicU64,
    ledger: Mutex<Ledger>,
}

impl<'t> Series<'t> {
    pub fn new(target: &'t dyn Target, provoker: Provoker, directory: PathBuf, first: Run<'static>) -> Series<'t> {
        Series {
            target,
            provoker: Arc::new(provoker),
            directory,
            first,
            workers: 1,
            most_runs: usize::MAX,
            sets_aside: false,
            begun: AtomicU64::default(),
            ledger: Mutex::default(),
        }
    }

    /// Executes this many runs at once, and at most `most_runs` in each step.
    pub fn with(self, workers: usize, most_runs: usize) -> Series<'t> {
        Series { workers, most_runs, ..self }
    }

    pub(crate) fn setting_aside(self) -> Series<'t> {
        Series { sets_aside: true, ..self }
    }

    /// Limits the time of each run.
    pub(crate) fn allowing(self, allowance: Allowance) -> Series<'t> {
        Series { first: Run { allowance: Some(allowance), ..self.first }, ..self }
    }

    pub fn begun(&self) -> u64 {
        self.begun.load(Relaxed)
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        lock(&self.ledger)
    }

    /// Whether a run has had this known failure.
    pub(crate) fn has_shown(&self, aim: &Aim) -> bool {
        self.ledger().failures.iter().any(|done| done.verdict.is(aim))
    }

    /// Returns the known failure `aim` in words if a run has had it, even beside another root cause.
    pub(crate) fn cause_of(&self, aim: &Aim) -> Option<String> {
        for done in &self.ledger().failures {
            if done.verdict.is(aim) {
                return Some(done.verdict.cause());
            }
            if let Some(finding) = proof(done, aim) {
                let (cause, _title) = causes::named(finding);
                return Some(cause.to_string());
            }
        }
        None
    }

    /// Whether a run has had this known failure, but with delays that keep it from counting.
    pub(crate) fn has_excused(&self, aim: &Aim) -> bool {
        let ledger = self.ledger();
        let causes = ledger.excused.iter().filter_map(|done| done.verdict.provocation.excused_cause.as_ref());
        causes.map(Cause::finding).any(|(detector, src)| aim.is_same(detector, src))
    }

    fn seed_of(&self, index: u64) -> u64 {
        self.first.seed.unwrap_or(0).wrapping_add(index)
    }

    pub(crate) fn next_seed(&self) -> u64 {
        self.seed_of(self.begun())
    }

    /// Gives the `next` run its number, and with that its seed, its folder and its plan.
    pub fn job(&self, next: Try<'_>) -> Job {
        let index = self.begun.fetch_add(1, Relaxed);
        let is_simulated = next.is_simulated();
        let seed = match next {
            Try::Exact(aim) if is_simulated => aim.seed,
            _ => self.seed_of(index),
        };
        let injections = self.injections(next, seed);

        // A run for a known failure has the same tests, in the same order, as the run that had it.
        let aim = next.aim();
        let failure = aim.and_then(|aim| aim.failure.as_ref());
        let sought = aim.map(|aim| Sought::Known(aim.clone().into()));
        // A run without a seed is in real time.
        let has_seed = is_simulated && self.first.seed.is_some();
        Job {
            folder: self.folder_of(index),
            run: Run {
                seed: has_seed.then_some(seed),
                date: if let Try::Exact(aim) = next { Some(aim.date) } else { None },
                shuffle: failure.and_then(|failure| failure.shuffle),
                binary: failure.and_then(|failure| identity::binary_of(failure, self.target)),
                ..self.first
            },
            others: failure.map_or(Vec::new(), |failure| failure.others.clone()),
            test: aim.and_then(Aim::test).map(str::to_owned),
            plan: Some(Plan { provoker: self.provoker.clone(), seed, injections, handling: Handling::seeking(sought) }),
        }
    }

    /// Returns what the `next` run injects, if it has this `seed`.
    fn injections(&self, next: Try<'_>, seed: u64) -> Vec<Injection> {
        // Runs in real time are not directed. They can only repeat the delays of their failure.
        if let Some(aim) = next.aim()
            && !aim.is_simulated
        {
            return aim.exact();
        }
        match next {
            Try::Whole | Try::InRealTime => Vec::new(),
            Try::Exact(aim) => aim.exact(),
            Try::Fresh(_, plan) => plan.to_vec(),
            Try::Around(aim, recipe) => {
                // The recipe is a number that decides where tasks are held up. Without one, the seed is used for that.
                let mut plan = self.provoker.search().plan_around(aim, recipe.unwrap_or(seed), seed);
                // Vary the values too, and let a census report which lines the test reaches.
                plan.extend(choices::all(seed));
                plan.push(Injection::census());
                plan
            }
        }
    }

    /// Returns the folder of the run with this `index`. Folders are numbered from 1.
    fn folder_of(&self, index: u64) -> PathBuf {
        self.directory.join((index + 1).to_string())
    }

    /// Executes one run. Its directory stays until the run is given to [`Series::add`].
    pub fn run(&self, next: Try<'_>) -> Result<Done, Error> {
        let done = self.job(next).execute(self.target, None)?;
        // A schedule says less about its failure than the plan that found it.
        Ok(if let Try::Exact(aim) = next { Done { origin: aim.origin.clone(), ..done } } else { done })
    }

    /// Executes one run. Returns `None` if it cannot be simulated, and the series has set it aside.
    pub(crate) fn run_or_set_aside(&self, next: Try<'_>) -> Result<Option<Done>, Error> {
        self.unless_set_aside(self.run(next))
    }

    /// Passes on the `result` of a run. If the simulator has refused it and this series sets such runs aside, counts it
    /// and returns `None`.
    pub(crate) fn unless_set_aside(&self, result: Result<Done, Error>) -> Result<Option<Done>, Error> {
        match result {
            Err(Error::Refused(why)) if self.sets_aside => {
                self.ledger().set_aside.merge(SetAside { runs: 1, first: Some(why) });
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    /// Repeats `done` for another root cause that it has had. Returns `None` if the new run does not have that.
    pub fn repeat_for(&self, done: &Done, cause: &Cause) -> Result<Option<Done>, Error> {
        let index = self.begun.fetch_add(1, Relaxed);
        let seed = done.origin_seed;
        let plan = Plan::new(self.provoker.clone(), seed, done.origin.clone());
        let job = Job {
            folder: self.folder_of(index),
            // A run in real time has no seed, and its repetition gets none either.
            run: Run { seed: done.run.seed.and(Some(seed)), echo: false, ..done.run },
            test: done.test.clone(),
            others: done.others.clone(),
            plan: Some(Plan { handling: Handling::seeking(Some(Sought::Cause(cause.clone()))), ..plan }),
        };
        let repeated = job.execute(self.target, None)?;
        if repeated.verdict.root_cause() == Some(cause) {
            return Ok(Some(repeated));
        }
        let _ = fs::remove_dir_all(repeated.folder);
        Ok(None)
    }

    /// Enters a run in the ledger, and removes its files unless the report needs them.
    pub fn add(&self, done: Done) {
        let unneeded = self.ledger().enter(done);
        if let Some(done) = unneeded {
            let _ = fs::remove_dir_all(done.folder);
        }
    }

    /// Does `work`, and shows the name of that `phase` with the number of runs so far.
    pub(crate) fn showing<R>(&self, phase: &str, work: impl FnOnce() -> R) -> R {
        self.target.session().options.observer.following(|| format!("{phase}; runs: {}", self.begun()), work)
    }
}
