//! The strategy of a soak: numbers its runs, writes each to the journal, and decides which folders to keep.

pub(crate) mod journal;
pub(crate) mod layout;
mod record;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use peerscope_run::launcher::Launcher;
use peerscope_run::target::{Run, Target};
use peerscope_run::{Error, private};
use peerscope_trace::parallel::lock;

pub use self::journal::date;

use self::journal::{Journal, Record};
use crate::Provoker;
use crate::campaign::{self, Campaign, Done, Job, Next, Strategy};
use crate::results::soak::Summary;

/// What to run, and how.
pub struct Plan {
    /// No run starts after either limit.
    pub runs: Option<usize>,
    pub budget: Option<Duration>,
    pub provoker: Option<Arc<Provoker>>,
    /// The number of its first run. The number of a run is also its seed.
    pub first: usize,
    pub resume: bool,
    /// The command as typed, which identifies the soak.
    pub command: Vec<OsString>,
    pub at_once: usize,
    pub until_failure: bool,
    pub folder: PathBuf,
    pub keep: bool,
    pub keep_passing: Option<usize>,
    pub verify: bool,
    pub launcher: Launcher,
}

/// What the threads share.
struct Soak<'p> {
    plan: &'p Plan,
    /// How many runs have begun.
    begun: AtomicUsize,
    /// No further run is to begin.
    enough: AtomicBool,
    summary: Mutex<Summary>,
    journal: Journal,
    /// How many passing runs have been candidates for keeping.
    passing: AtomicUsize,
    begin: Instant,
    /// The running time before the soak was resumed.
    earlier_ms: u64,
    /// What the runs did not cover, each printed once.
    gaps: Mutex<BTreeSet<String>>,
}

/// Executes all runs, unless the soak is stopped early.
///
/// # Errors
/// If the program cannot be started, or the folder cannot be written.
pub fn run(plan: &Plan) -> Result<Summary, Error> {
    let session = plan.launcher.session();
    let observer = session.options.observer;
    let soak = Soak::open(plan)?;

    let workers = plan.at_once.min(plan.runs.unwrap_or(usize::MAX));
    let campaign = Campaign::new(plan.launcher.target()).workers(workers);
    let result = observer.showing(|| soak.status(), || campaign.run(&soak, &|| {}));
    for gap in lock(&soak.gaps).iter() {
        observer.note(gap);
    }

    let elapsed_ms = soak.elapsed_ms();
    let mut summary = soak.summary.into_inner().unwrap_or_else(PoisonError::into_inner);
    summary.elapsed_ms = elapsed_ms;
    summary.is_interrupted = session.is_interrupted();

    // The folder is removed if there is nothing in it to look at or to resume.
    let is_wanted = plan.keep || plan.keep_passing.is_some() || plan.resume;
    let is_complete = result.is_ok() && !summary.is_interrupted;
    let is_clean = summary.records.values().all(Record::is_clean);
    let is_needed = is_wanted || !is_complete || !is_clean;
    if summary.records.is_empty() || !is_needed {
        // On Windows, an open file can keep its directory from being removed.
        drop(soak.journal);
        layout::clean(&plan.folder, &summary.records);
    }
    result.map(|()| summary)
}

/// Returns the results so far of the soak in `folder`.
pub fn results_in(folder: &Path) -> Result<Summary, Error> {
    Ok(Summary::new(folder.to_owned(), journal::read(folder)?))
}

/// The trace files of each run.
type Runs = Vec<Vec<PathBuf>>;

/// Returns the passing runs and the failing runs that a soak kept, or `None` if `folder` is not the output of a soak.
pub fn kept_runs(folder: &Path) -> Result<Option<[Runs; 2]>, Error> {
    if !folder.join(journal::JOURNAL).exists() {
        return Ok(None);
    }
    let summary = results_in(folder)?;
    let passing = traces_of(folder, &summary.kept_passing());
    let failing = traces_of(folder, &summary.numbers(Record::has_failing_trace));
    Ok(Some([passing, failing]))
}

/// Returns the trace files of the runs with these `numbers` in the soak in `folder`. It skips the runs that have none.
fn traces_of(folder: &Path, numbers: &[usize]) -> Runs {
    let mut runs = Vec::new();
    for number in numbers {
        let Some(folder_of_run) = layout::find(folder, *number) else { continue };
        let files = layout::traces(&folder_of_run);
        if !files.is_empty() {
            runs.push(files);
        }
    }
    runs
}

impl Strategy for Soak<'_> {
    /// The number of the run.
    type Key = usize;

    fn next(&self, _: usize) -> Result<Next<usize>, Error> {
        let Some(number) = self.next_number() else { return Ok(Next::End) };
        let folder = self.free_folder(number)?;
        Ok(Next::Run(number, self.job(number, folder).into()))
    }

    fn finished(&self, number: usize, done: Result<Done, Error>) -> Result<(), Error> {
        match done {
            Ok(done) => self.record(number, &done),
            Err(error) => {
                // Remove the run's folder only if it is empty. Otherwise this call fails, and the files stay.
                let _ = fs::remove_dir(layout::of_run(&self.plan.folder, number));
                Err(error)
            }
        }
    }
}

impl<'p> Soak<'p> {
    /// Creates the folder and the journal of a soak, or reads the journal of one that is resumed.
    fn open(plan: &'p Plan) -> Result<Soak<'p>, Error> {
        if !plan.folder.exists()
            && let Err(error) = private::create_dir_all(&plan.folder)
        {
            return Err(Error::Other(format!("cannot create {}: {error}", plan.folder.display())));
        }
        let options = &plan.launcher.session().options;
        let (journal, records) = Journal::open(&plan.folder, &plan.command, plan.resume, options)?;
        let summary = Summary::new(plan.folder.clone(), records);
        Ok(Soak {
            plan,
            begun: AtomicUsize::new(0),
            // A resumed soak may already have the failure that it was waiting for.
            enough: AtomicBool::new(plan.until_failure && summary.failed() > 0),
            gaps: Mutex::default(),
            journal,
            passing: AtomicUsize::new(summary.kept_passing().len()),
            begin: Instant::now(),
            earlier_ms: summary.elapsed_ms,
            summary: Mutex::new(summary),
        })
    }

    /// Says how far the soak has come, such as "3 of 10 runs, none failed".
    fn status(&self) -> String {
        let summary = lock(&self.summary);
        let mut text = match self.plan.runs {
            Some(all) => format!("{} of {all} runs", summary.records.len()),
            None => format!("{} runs", summary.records.len()),
        };
        if let Some(budget) = self.plan.budget {
            text += &format!(" in {} of {} s", self.begin.elapsed().as_secs(), budget.as_secs());
        }
        format!("{text}, {}", summary.verdict())
    }

    /// Returns the number of the next run, or `None` if the soak is over. It skips the runs that the journal already has.
    fn next_number(&self) -> Option<usize> {
        loop {
            let index = self.begun.fetch_add(1, Relaxed);
            if !self.may_begin(index) {
                return None;
            }
            let number = self.plan.first.checked_add(index)?;
            let is_recorded = lock(&self.summary).records.contains_key(&number);
            if !is_recorded {
                return Some(number);
            }
        }
    }

    /// Whether the run with this `index`, counted from 0, is within the limits. The first run does not depend on the time.
    fn may_begin(&self, index: usize) -> bool {
        let has_runs_left = self.plan.runs.is_none_or(|runs| index < runs);
        let has_time_left = index == 0 || self.plan.budget.is_none_or(|budget| self.begin.elapsed() < budget);
        !self.enough.load(Relaxed) && has_runs_left && has_time_left
    }

    /// Returns the folder for the run with this `number`. It is an error if another run has left its files there.
    fn free_folder(&self, number: usize) -> Result<PathBuf, Error> {
        let root = &self.plan.folder;
        let folder = layout::of_run(root, number);
        // The soak that is resumed may have begun this run without finishing it, so its files are moved out of the way.
        if self.plan.resume {
            layout::set_aside(root, number).map_err(Error::at(&folder))?;
        }
        if let Some(existing) = layout::find(root, number) {
            return Err(Error::Other(format!("{} already exists; choose another -o", existing.display())));
        }
        Ok(folder)
    }

    /// Returns the run with this `number`, which is also its seed. In a provoked soak, the search plans its injections.
    fn job(&self, number: usize, folder: PathBuf) -> Job {
        let seed = number as u64;
        // The number alone decides the kind of plan, so that a soak can be resumed, or divided among machines.
        let position = seed.saturating_sub(1);
        let plan = self.plan.provoker.clone().map(|provoker| {
            let injections =
                if self.is_simulated() { provoker.plan(position, seed) } else { provoker.search().plan_delays(seed) };
            campaign::Plan::new(provoker, seed, injections)
        });
        let run = Run { number: Some(number), seed: self.is_simulated().then_some(seed), ..Run::default() };
        Job { folder, run, test: None, others: Vec::new(), plan }
    }

    fn is_simulated(&self) -> bool {
        self.target().session().options.simulate
    }

    /// Returns the running time of the soak, including that before it was resumed.
    fn elapsed_ms(&self) -> u64 {
        self.earlier_ms.saturating_add(self.begin.elapsed().as_millis() as u64)
    }

    fn target(&self) -> &dyn Target {
        self.plan.launcher.target()
    }
}
