//! The runs: several at once, each with its trace and its output in a folder of its own, ended if it hangs, and judged.
//!
//! One thread for each run that goes on at the same time starts a process, waits for it and judges its trace. Another one watches
//! them all, and ends those that stand still. So that all of a run's processes can be ended, each is a [`Job`].

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use peerscope_analyzer::read;
use peerscope_analyzer::report::Report;
use peerscope_analyzer::settings::Settings;

use super::journal::{self, Journal, Record};
use super::summary::Summary;
use super::{causes, layout};
use crate::cli::launch::captured::{OUTPUT, Tail};
use crate::cli::launch::go::{self, Overlay, races};
use crate::cli::launch::place::{self, Place};
use crate::cli::launch::supervisor::{End, Supervisor};
use crate::cli::os::{self, Job, Signals};
use crate::cli::{Failure, analysis, input, progress};

/// How many passing runs are kept for `diff` by default.
const KEEP_PASSING: usize = 5;

/// What to run, and how.
pub(super) struct Plan {
    pub(super) runs: usize,
    pub(super) first: usize,
    pub(super) resume: bool,
    /// The command as typed, which identifies the soak.
    pub(super) command: Vec<String>,
    pub(super) at_once: usize,
    pub(super) until_failure: bool,
    pub(super) stall: Duration,
    pub(super) time_limit: Duration,
    pub(super) folder: PathBuf,
    pub(super) keep: bool,
    pub(super) keep_passing: Option<usize>,
    pub(super) settings: Settings,
    pub(super) overlay: Option<Overlay>,
    pub(super) program: OsString,
    pub(super) arguments: Vec<OsString>,
}

/// A run that goes on.
struct Running {
    job: Arc<Job>,
    place: Place,
    supervisor: Supervisor,
    /// Why we have ended it.
    ended: Option<End>,
}

/// What the threads share.
struct Soak<'p> {
    plan: &'p Plan,
    /// How many runs have begun.
    begun: AtomicUsize,
    /// No further run is to begin.
    enough: AtomicBool,
    running: Mutex<BTreeMap<usize, Running>>,
    summary: Mutex<Summary>,
    journal: Journal,
    /// How many passing runs have been candidates for keeping.
    passing: AtomicUsize,
    begin: Instant,
    /// The running time before the soak was resumed.
    earlier_ms: u64,
    /// What the Go instrumentation could not cover.
    gaps: Mutex<BTreeSet<String>>,
}

/// Does all runs; fewer if somebody ends them.
///
/// # Errors
/// If the program cannot be started, or the folder cannot be written.
pub(super) fn all(plan: &Plan) -> Result<Summary, Failure> {
    // Before there are threads, which would obey them.
    let signals = Signals::block(&[os::SIGINT, os::SIGTERM, os::SIGHUP]);
    let made = if plan.folder.exists() { Ok(()) } else { fs::create_dir_all(&plan.folder) };
    made.map_err(|error| Failure::Input(format!("cannot create {}: {error}", plan.folder.display())))?;
    let (journal, records) = Journal::open(&plan.folder, &plan.command, plan.resume)?;
    let summary = Summary::new(plan.folder.clone(), records);
    let soak = Soak {
        plan,
        begun: AtomicUsize::new(0),
        enough: AtomicBool::new(plan.until_failure && summary.failed() > 0),
        running: Mutex::default(),
        gaps: Mutex::default(),
        journal,
        passing: AtomicUsize::new(summary.kept_passing().len()),
        begin: Instant::now(),
        earlier_ms: summary.elapsed_ms,
        summary: Mutex::new(summary),
    };
    let say = || {
        let summary = lock(&soak.summary);
        format!("{} of {} runs, {} failed", summary.records.len(), plan.runs, summary.failed())
    };
    let result = progress::told(say, || soak.run(&signals));
    input::say(&lock(&soak.gaps).iter().map(|gap| format!("not checked: {gap}")).collect::<Vec<_>>());
    let elapsed_ms = soak.elapsed_ms();
    let summary = Summary { elapsed_ms, ..soak.summary.into_inner().unwrap_or_else(PoisonError::into_inner) };
    let is_wanted = plan.keep || plan.keep_passing.is_some() || plan.resume;
    let is_complete = result.is_ok() && !summary.is_interrupted;
    let is_clean = summary.records.values().all(|record| record.cause.is_none() && !record.unchecked);
    if summary.records.is_empty() || is_complete && is_clean && !is_wanted {
        // On Windows, an open file can keep its directory from being removed.
        drop(soak.journal);
        layout::clean(&plan.folder, &summary.records);
    }
    result.map(|()| summary)
}

impl Soak<'_> {
    fn elapsed_ms(&self) -> u64 {
        self.earlier_ms.saturating_add(self.begin.elapsed().as_millis() as u64)
    }

    fn run(&self, signals: &Signals) -> Result<(), Failure> {
        thread::scope(|scope| {
            let count = self.plan.at_once.min(self.plan.runs);
            let workers: Vec<_> = (0..count).map(|_| scope.spawn(|| self.work(signals))).collect();
            while workers.iter().any(|worker| !worker.is_finished()) {
                self.watch(signals);
            }
            // A panic is handed on.
            let ended =
                workers.into_iter().map(|worker| worker.join().unwrap_or_else(|why| std::panic::resume_unwind(why)));
            ended.collect()
        })
    }

    /// Does one run after the other.
    fn work(&self, signals: &Signals) -> Result<(), Failure> {
        while !self.enough.load(Relaxed) {
            let index = self.begun.fetch_add(1, Relaxed);
            let Some(number) = self.plan.first.checked_add(index).filter(|_| index < self.plan.runs) else { break };
            if lock(&self.summary).records.contains_key(&number) {
                continue;
            }
            if let Err(failure) = self.one(number, signals) {
                self.enough.store(true, Relaxed);
                return Err(failure);
            }
        }
        Ok(())
    }

    fn one(&self, number: usize, signals: &Signals) -> Result<(), Failure> {
        let plan = self.plan;
        let folder = layout::of_run(&plan.folder, number);
        let unusable = journal::unusable(&folder);
        if plan.resume {
            layout::set_aside(&plan.folder, number).map_err(unusable)?;
        }
        if let Some(folder) = layout::find(&plan.folder, number) {
            return Err(Failure::Input(format!("{} already exists; choose another -o", folder.display())));
        }
        let place = Place::new(Some(&folder), Path::new(&plan.program)).map_err(Failure::Input)?;
        let output = File::create(folder.join(OUTPUT)).map_err(unusable)?;
        let mut command = Command::new(&plan.program);
        command.args(plan.arguments.iter().map(|argument| numbered(argument, number)));
        command.env("PEERSCOPE_TRACE", place.pattern().map_err(Failure::Input)?);
        command.env("PEERSCOPE_RUN", place::mark()).env("PEERSCOPE_SOAK_RUN", number.to_string());
        command.stdin(Stdio::null()).stdout(output.try_clone().map_err(unusable)?).stderr(output);
        if let Some(overlay) = &plan.overlay {
            overlay.apply(&mut command, &place);
        }
        let job = match Job::background(command, signals) {
            Ok(job) => Arc::new(job),
            Err(error) => {
                let _ = fs::remove_dir_all(&folder);
                return Err(Failure::Input(format!("{}: {error}", Path::new(&plan.program).display())));
            }
        };
        let running = Running { job: job.clone(), place, supervisor: Supervisor::new(Some(plan.stall)), ended: None };
        lock(&self.running).insert(number, running);
        job.wait();
        // The watcher must not kill a finished job, whose ID may be reused.
        let running = lock(&self.running).remove(&number);
        let status = job.finish().map_err(unusable)?;
        let Some(running) = running else { return Ok(()) };
        let end = running.ended.unwrap_or(End::Status(status));
        if end == End::Interrupted {
            let has_traces = layout::has_unchecked(&folder, &[]);
            let done = if has_traces { layout::set_aside(&plan.folder, number) } else { fs::remove_dir_all(&folder) };
            return done.map_err(unusable);
        }
        if plan.overlay.is_some() && end != End::Status(0) && !layout::has_unchecked(&folder, &[]) {
            let tail = Tail::read(&folder);
            if tail.shows_build_failure() {
                // Parallel runs fail with the same errors.
                if !self.enough.swap(true, Relaxed) {
                    let _ = tail.write(&mut io::stderr());
                }
                fs::remove_dir_all(&folder).map_err(unusable)?;
                return Err(Failure::Input("the build failed; fix the errors above".into()));
            }
        }
        go::record_timeout(&running.place, end);
        let record = self.evaluate(number, end, &running.place)?;
        if record.cause.is_some() && plan.until_failure {
            self.enough.store(true, Relaxed);
        }
        if record.cause.is_none() && !plan.keep {
            let limit = plan.keep_passing.unwrap_or(KEEP_PASSING);
            if record.recorded && self.passing.fetch_add(1, Relaxed) < limit || record.unchecked {
                layout::keep_passed(&plan.folder, number).map_err(unusable)?;
            } else {
                fs::remove_dir_all(&folder).map_err(unusable)?;
            }
        }
        let mut summary = lock(&self.summary);
        self.journal.append(&record)?;
        summary.records.insert(number, record);
        Ok(())
    }

    fn evaluate(&self, run: usize, end: End, place: &Place) -> Result<Record, Failure> {
        let root = self.plan.settings.options.source_root.as_deref();
        let (files, races) = (layout::traces(place.path()), races::convert(place, root)?);
        let recorded = !files.is_empty() || !races.is_empty();
        // A record must stay valid when its run is moved to another directory or machine.
        let relative =
            |error: read::Error| error.to_string().replacen(&*place.path().join("").to_string_lossy(), "", 1);
        let report = recorded.then(|| self.check(&files, &races).map_err(relative));
        let (cause, title) = causes::of(end, report, &self.plan.settings.options).unzip();
        Ok(Record {
            run,
            end: end.json(),
            end_text: end.to_string(),
            recorded,
            unchecked: layout::has_unchecked(place.path(), &[files, races].concat()),
            elapsed_ms: self.elapsed_ms(),
            cause,
            title: title.unwrap_or_default(),
        })
    }

    /// What its traces say; an error if they cannot be read.
    fn check(&self, files: &[PathBuf], races: &[PathBuf]) -> Result<Report, read::Error> {
        if self.plan.overlay.is_none() {
            let (mut trace, problems) = read::read(files)?;
            return Ok(analysis::check(&mut trace, &problems, &self.plan.settings));
        }
        let mut all = Report::default();
        analysis::check_tests(files, races, &self.plan.settings, &mut |_, report| all.append(report))?;
        let gaps = all.gaps.iter().filter(|gap| gap.detector == analysis::INSTRUMENTATION);
        lock(&self.gaps).extend(gaps.map(|gap| gap.why.clone()));
        Ok(all)
    }

    /// Waits a moment, and ends what stands still, or all if somebody wants that.
    fn watch(&self, signals: &Signals) {
        /// Within so long it is noticed that all runs are over.
        const MOMENT: Duration = Duration::from_millis(20);
        if signals.wait(MOMENT).is_some() {
            self.enough.store(true, Relaxed);
            lock(&self.summary).is_interrupted = true;
        }
        // A run may have been about to begin when the signal came: it is seen at the next look.
        let is_over = lock(&self.summary).is_interrupted;
        for running in lock(&self.running).values_mut().filter(|running| running.ended.is_none()) {
            running.ended = if is_over {
                running.job.kill();
                Some(End::Interrupted)
            } else {
                running.supervisor.enforce(&running.place, &running.job, self.plan.time_limit)
            };
        }
    }
}

/// The argument with the run's number in the place of `{run}`.
pub(super) fn numbered(argument: &OsStr, number: usize) -> OsString {
    match argument.to_str() {
        Some(text) => text.replace("{run}", &number.to_string()).into(),
        None => argument.to_owned(),
    }
}

/// The data behind a lock. Whoever panicked with it has left it whole: each change is one step.
fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
