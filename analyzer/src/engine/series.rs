//! The numbered runs of one search, each in a directory of its own.
//!
//! The caller chooses what each run tries, and when to stop. Runs may execute on several threads at once.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use super::{Provoker, Verdict, saved, schedules};
use crate::explore::aim::Aim;
use crate::explore::plan::Injection;
use crate::explore::schedule::Schedule;
use crate::report::escape::quoted;
use crate::runner::Error;
use crate::runner::launcher::detailed::{self, Detailed};
use crate::runner::launcher::{Launcher, Run};
use crate::runner::outcome::Outcome;
use crate::runner::place::Place;

/// What a run tries.
#[derive(Clone, Copy)]
pub(crate) enum Next<'a> {
    /// The next plan of the general search, on all tests.
    Search,
    /// The seed and the schedule of a known failure.
    Exact(&'a Aim),
    /// A directed run, with this recipe or a new one.
    Around(&'a Aim, Option<u64>),
}

/// A finished run.
pub(crate) struct Done {
    pub(crate) outcome: Outcome,
    pub(crate) verdict: Verdict,
    pub(crate) folder: PathBuf,
    pub(crate) seed: Option<u64>,
    /// Its plan before shrinking. For a run that followed a schedule, it is the plan that found that failure.
    origin: Vec<Injection>,
}

impl Done {
    /// The schedule that the search has written for this run, if it needed one.
    fn schedule(&self) -> Result<Option<(PathBuf, Schedule)>, Error> {
        let path = self.folder.join(schedules::SCHEDULE);
        path.is_file().then(|| schedules::load(&path).map(|schedule| (path, schedule))).transpose()
    }

    /// This run as a saved failure, if it failed.
    pub(crate) fn to_saved(&self, launcher: &Launcher) -> Result<Option<Schedule>, Error> {
        let Some((failure, seed)) = self.verdict.failure.clone().zip(self.seed) else { return Ok(None) };
        let schedule = self.schedule()?.map_or_else(|| Schedule::of(seed, true, &[], &|_| None), |(_, it)| it);
        Ok(Some(saved::describe(schedule, failure, launcher, &self.outcome)))
    }

    /// The plan that found this run's failure.
    pub(crate) fn origin(&self, launcher: &Launcher) -> Schedule {
        Schedule::of(0, true, &self.origin, &schedules::sources(launcher.source_root()))
    }

    /// Repeats the run with its values recorded, if that is wanted and possible.
    pub(crate) fn in_detail(&self, launcher: &Launcher, values: detailed::When) -> Option<Detailed> {
        let install = |(path, schedule): (PathBuf, Schedule)| {
            schedules::install(&self.folder, schedule.seed, &schedules::fit(&path, &schedule, launcher.source_root())?)
        };
        let plan = self.schedule().and_then(|schedule| schedule.map(install).transpose());
        let plan = plan.ok()?;
        let run = Run { seed: self.seed, variables: plan.as_slice(), ..Run::default() };
        launcher.replay_in_detail(&Place::new(Some(&self.folder), Path::new("")).ok()?, &run, &self.outcome, values)
    }
}

/// What the runs that were discarded have shown.
#[derive(Default)]
pub(crate) struct Others {
    pub(crate) preemptions: usize,
    pub(crate) delays: usize,
    /// The first run of each failure that our delays may have caused.
    pub(crate) excused: Vec<(Verdict, PathBuf)>,
}

impl Others {
    pub(crate) fn write_excused(&self, out: &mut dyn Write) -> io::Result<()> {
        for (verdict, folder) in &self.excused {
            verdict.provocation.write_excused(out, "", verdict.replay.as_ref())?;
            writeln!(out, "  next: peerscope check {}", quoted(folder))?;
        }
        Ok(())
    }
}

pub(crate) struct Series<'l> {
    pub(crate) launcher: &'l Launcher,
    pub(crate) provoker: Provoker,
    directory: PathBuf,
    /// The options of the first run. Each later run has the next seed.
    first: Run<'l>,
    begun: AtomicU64,
    /// How many of the runs belong to the general search.
    searched: AtomicU64,
    others: Mutex<Others>,
}

impl<'l> Series<'l> {
    pub(crate) fn new(launcher: &'l Launcher, provoker: Provoker, directory: PathBuf, first: Run<'l>) -> Series<'l> {
        let (begun, searched, others) = Default::default();
        Series { launcher, provoker, directory, first, begun, searched, others }
    }

    pub(crate) fn begun(&self) -> u64 {
        self.begun.load(Relaxed)
    }

    pub(crate) fn searched(&self) -> u64 {
        self.searched.load(Relaxed)
    }

    /// Executes one run. Its directory stays until the run is given to [`Series::discard`].
    pub(crate) fn run(&self, next: Next<'_>) -> Result<Done, Error> {
        let index = self.begun.fetch_add(1, Relaxed);
        let own = self.first.seed.unwrap_or(0).wrapping_add(index);
        let (seed, test, plan) = match next {
            Next::Search => (own, None, self.provoker.search().plan(self.searched.fetch_add(1, Relaxed), own)),
            Next::Exact(aim) => (aim.seed, aim.test(), aim.exact()),
            Next::Around(aim, recipe) => {
                (own, aim.test(), self.provoker.search().plan_around(aim, recipe.unwrap_or(own), own))
            }
        };
        let folder = self.directory.join((index + 1).to_string());
        let run = Run { seed: self.first.seed.and(Some(seed)), test, ..self.first };
        let origin = if let Next::Exact(aim) = next { aim.origin.clone() } else { plan.clone() };
        let (outcome, verdict) = self.provoker.execute(self.launcher, &folder, &run, seed, plan)?;
        Ok(Done { outcome, verdict, folder, seed: run.seed, origin })
    }

    /// Counts a run that is not reported, and removes its files unless it is the first to fail only with delays.
    pub(crate) fn discard(&self, Done { verdict, folder, .. }: Done) {
        let mut others = self.others();
        others.preemptions += verdict.provocation.preempted;
        others.delays += verdict.provocation.injected;
        if verdict.provocation.is_first_excused() {
            others.excused.push((verdict, folder));
        } else {
            let _ = fs::remove_dir_all(folder);
        }
    }

    pub(crate) fn others(&self) -> MutexGuard<'_, Others> {
        self.others.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
