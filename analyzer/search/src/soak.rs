//! The strategy of a soak: numbers its runs, writes each to the journal, and decides which folders to keep.

pub(crate) mod journal;
pub(crate) mod layout;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use peerscope_run::launcher::Launcher;
use peerscope_run::outcome::Outcome;
use peerscope_run::place::Place;
use peerscope_run::recording::{NO_MATCH, Unrecorded};
use peerscope_run::simulation::earlier;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Run, Target};
use peerscope_run::{Error, private};

pub use self::journal::date;
use self::journal::{Journal, Record};
use super::results::soak::Summary;
use crate::campaign::{self, Campaign, Done, Job, Next, Strategy};
use crate::causes::{self, Cause};
use crate::parallel::lock;
use crate::report::Report;
use crate::report::instrumentation::INSTRUMENTATION;
use crate::{Provoker, Verdict};

/// How many passing runs are kept for `diff` by default.
const KEEP_PASSING: usize = 5;

/// What to run, and how.
pub struct Plan {
    /// No run starts after either limit.
    pub runs: Option<usize>,
    pub budget: Option<Duration>,
    pub provoker: Option<Arc<Provoker>>,
    /// How many runs of the search come before this soak's first.
    pub searched: u64,
    pub first: usize,
    pub resume: bool,
    /// The command as typed, which identifies the soak.
    pub command: Vec<String>,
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
    let made = if plan.folder.exists() { Ok(()) } else { private::create_dir_all(&plan.folder) };
    made.map_err(|error| Error::Other(format!("cannot create {}: {error}", plan.folder.display())))?;
    let (journal, records) = Journal::open(&plan.folder, &plan.command, plan.resume, &plan.launcher.session().options)?;
    let summary = Summary::new(plan.folder.clone(), records);
    let soak = Soak {
        plan,
        begun: AtomicUsize::new(0),
        enough: AtomicBool::new(plan.until_failure && summary.failed() > 0),
        gaps: Mutex::default(),
        journal,
        passing: AtomicUsize::new(summary.kept_passing().len()),
        begin: Instant::now(),
        earlier_ms: summary.elapsed_ms,
        summary: Mutex::new(summary),
    };
    let say = || {
        let summary = lock(&soak.summary);
        let of = plan.runs.map(|runs| format!(" of {runs}")).unwrap_or_default();
        let time = plan.budget.map(|all| format!(" in {} of {} s", soak.begin.elapsed().as_secs(), all.as_secs()));
        format!("{}{of} runs{}, {}", summary.records.len(), time.unwrap_or_default(), summary.verdict())
    };
    let campaign = Campaign::new(plan.launcher.target()).workers(plan.at_once.min(plan.runs.unwrap_or(usize::MAX)));
    let observer = plan.launcher.session().options.observer;
    let result = observer.showing(say, || campaign.run(&soak, &|| {}));
    for gap in lock(&soak.gaps).iter() {
        observer.note(gap);
    }
    let elapsed_ms = soak.elapsed_ms();
    let is_interrupted = plan.launcher.session().is_interrupted();
    let summary =
        Summary { elapsed_ms, is_interrupted, ..soak.summary.into_inner().unwrap_or_else(PoisonError::into_inner) };
    let is_wanted = plan.keep || plan.keep_passing.is_some() || plan.resume;
    let is_complete = result.is_ok() && !summary.is_interrupted;
    let is_clean = summary.records.values().all(|record| {
        record.cause.is_none() && record.excused().is_none() && !record.unchecked && record.unrecorded.is_empty()
    });
    if summary.records.is_empty() || is_complete && is_clean && !is_wanted {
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

/// The passing runs and the failing runs that a soak kept; `None` if `folder` is not the output of a soak.
pub fn kept_runs(folder: &Path) -> Result<Option<[Runs; 2]>, Error> {
    if !folder.join(journal::JOURNAL).exists() {
        return Ok(None);
    }
    let summary = results_in(folder)?;
    Ok(Some([summary.kept_passing(), summary.numbers(Record::has_failing_trace)].map(|runs| {
        let kept = runs.into_iter().filter_map(|run| layout::find(folder, run));
        kept.map(|run| layout::traces(&run)).filter(|files| !files.is_empty()).collect()
    })))
}

impl Strategy for Soak<'_> {
    /// The number of the run.
    type Key = usize;

    fn next(&self, _: usize) -> Result<Next<usize>, Error> {
        let plan = self.plan;
        let mut due = std::iter::from_fn(|| {
            let index = self.begun.fetch_add(1, Relaxed);
            let is_due = !self.enough.load(Relaxed)
                && plan.runs.is_none_or(|runs| index < runs)
                && plan.budget.is_none_or(|budget| index == 0 || self.begin.elapsed() < budget);
            plan.first.checked_add(index).filter(|_| is_due)
        });
        let Some(number) = due.find(|number| !lock(&self.summary).records.contains_key(number)) else {
            return Ok(Next::End);
        };
        let folder = layout::of_run(&plan.folder, number);
        if plan.resume {
            layout::set_aside(&plan.folder, number).map_err(Error::at(&folder))?;
        }
        if let Some(folder) = layout::find(&plan.folder, number) {
            return Err(Error::Other(format!("{} already exists; choose another -o", folder.display())));
        }
        let (seed, position) = (number as u64, plan.searched.saturating_add((number - plan.first) as u64));
        let provoked = plan.provoker.clone().map(|provoker| {
            let injections = provoker.search().plan(position, seed);
            campaign::Plan::new(provoker, seed, injections)
        });
        let run = Run {
            number: Some(number),
            seed: self.target().session().options.simulate.then_some(seed),
            ..Run::default()
        };
        Ok(Next::Run(number, Job { folder, run, test: None, others: Vec::new(), plan: provoked }.into()))
    }

    fn finished(&self, number: usize, done: Result<Done, Error>) -> Result<(), Error> {
        // This fails if the run has left anything.
        let done = done.inspect_err(|_| _ = fs::remove_dir(layout::of_run(&self.plan.folder, number)))?;
        self.record(number, &done)
    }
}

impl Soak<'_> {
    fn elapsed_ms(&self) -> u64 {
        self.earlier_ms.saturating_add(self.begin.elapsed().as_millis() as u64)
    }

    fn target(&self) -> &dyn Target {
        self.plan.launcher.target()
    }

    fn record(&self, number: usize, done: &Done) -> Result<(), Error> {
        let (plan, Done { outcome, folder, .. }) = (self.plan, done);
        let unusable = Error::at(folder);
        if outcome.end == End::Interrupted {
            let has_traces = layout::has_unchecked(folder, &[]);
            let done = if has_traces { layout::set_aside(&plan.folder, number) } else { fs::remove_dir_all(folder) };
            return done.map_err(unusable);
        }
        if let Some(messages) = &outcome.build_failure {
            fs::remove_dir_all(folder).map_err(unusable)?;
            return Err(Error::Build(messages.0.clone()));
        }
        if outcome.matches_nothing() {
            fs::remove_dir_all(folder).map_err(unusable)?;
            return Err(Error::Other(format!("{NO_MATCH}; check the test names in the command")));
        }
        let mut record = self.evaluate(number, outcome, folder);
        if let Some(Verdict { failure, replay, provocation, .. }) =
            Some(done.verdict.clone()).filter(|_| plan.provoker.is_some() && outcome.unreadable.is_none())
        {
            let (cause, title) = failure.unzip();
            record = Record { cause, title: title.unwrap_or_default(), replay, provoked: Some(provocation), ..record };
        } else if done.run.seed.is_some() {
            let place = Place::new(Some(folder), Path::new("")).map_err(Error::Other)?.with_its_traces();
            self.replay(&mut record, &done.run, (&place, outcome))?;
        } else if record.cause.is_some() {
            record.replay = Replay::of_madsim(self.target(), &done.run, outcome);
        }
        if let Some(replay) = &record.replay {
            replay.save(folder, outcome, self.target().session())?;
        }
        if record.cause.is_some() && plan.until_failure {
            self.enough.store(true, Relaxed);
        }
        if let Some(provoked) = record.provoked.as_ref().filter(|it| it.excused.is_some()) {
            // In a lab, most runs can fail like this. The schedules of the later ones still repeat them.
            if !provoked.is_first_excused() && !plan.keep {
                layout::traces(folder).iter().try_for_each(fs::remove_file).map_err(unusable)?;
            }
        } else if record.cause.is_none() && !plan.keep {
            let limit = plan.keep_passing.unwrap_or(KEEP_PASSING);
            if record.recorded && self.passing.fetch_add(1, Relaxed) < limit || record.unchecked {
                layout::keep_passed(&plan.folder, number).map_err(unusable)?;
            } else {
                fs::remove_dir_all(folder).map_err(unusable)?;
            }
        }
        let mut summary = lock(&self.summary);
        self.journal.append(&record)?;
        summary.records.insert(number, record);
        Ok(())
    }

    /// Adds the command that repeats a failure. The first failure of each cause is replayed to verify it.
    fn replay(&self, record: &mut Record, run: &Run<'_>, done: (&Place, &Outcome)) -> Result<(), Error> {
        let (target, outcome) = (self.target(), done.1);
        if let Some(cause) = &record.cause {
            let is_known = lock(&self.summary).records.values().any(|other| other.cause.as_ref() == Some(cause));
            let test = outcome.failed_tests(target.session().checks()).next();
            if !is_known {
                earlier::remember(target.session(), run, done.0.path(), outcome, test);
            }
            record.replay = Some(match is_known && !self.plan.verify {
                true => Replay::new(target, run, outcome, &[]),
                false => Replay::verified(target, run, done, test, &[])?,
            });
        } else if self.plan.verify {
            let replay = Replay::verified(target, run, done, None, &[])?;
            record.cause = replay.difference.as_ref().map(|_| Cause::Ended("its replay differed".into()));
            record.replay = Some(replay);
        }
        Ok(())
    }

    fn evaluate(&self, run: usize, outcome: &Outcome, folder: &Path) -> Record {
        let options = self.target().session().checks();
        let recorded = !outcome.reports.is_empty() || outcome.unreadable.is_some();
        let untraced = outcome.is_untraced() && !outcome.reports.iter().any(|report| report.fails(options));
        let Outcome { end, reports, unreadable, files, unrecorded, silent, notes, .. } = outcome;
        let gaps = reports.iter().flat_map(|report| &report.gaps).filter(|gap| gap.detector == INSTRUMENTATION);
        let gaps =
            gaps.map(|gap| gap.why.clone()).chain(silent.as_ref().map(|tests| format!("{tests} without events")));
        let note =
            notes.first().map(|_| "a child process of a test that passed has errors; see `peerscope test`".into());
        lock(&self.gaps).extend(gaps.map(|gap| format!("not checked: {gap}")).chain(note));
        let report = match unreadable {
            // A record must stay valid when its run is moved to another directory or machine.
            Some(error) => Some(Err(error.to_string().replacen(&*folder.join("").to_string_lossy(), "", 1))),
            None => reports
                .iter()
                .cloned()
                .reduce(|mut all: Report, report| {
                    all.append(report);
                    all
                })
                .map(Ok),
        };
        let (cause, title) = causes::of(*end, report, options).unzip();
        let mut unrecorded = [&unrecorded[..], &outcome.left_out].concat();
        if self.target().session().options.simulate {
            unrecorded.extend(outcome.unchecked_in_tests().map(|part| Unrecorded::refused(&part.text)));
        }
        Record {
            run,
            end: end.json(),
            end_text: end.to_string(),
            recorded,
            unchecked: layout::has_unchecked(folder, files),
            elapsed_ms: self.elapsed_ms(),
            cause,
            title: title.unwrap_or_default(),
            unrecorded,
            untraced,
            simulated_ms: self.target().session().options.simulate.then_some(outcome.simulated_ns / 1_000_000),
            replay: None,
            provoked: None,
        }
    }
}
