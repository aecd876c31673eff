//! The loop that runs tests: asks a strategy for runs, and executes them on several threads until the time is over.

use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

use super::provoker::{Executed, Provoker};
use super::rerun;
use super::verdict::Verdict;
use super::{causes, saved, schedules};
use crate::explore::plan::Injection;
use crate::explore::schedule::Schedule;
use crate::parallel::{self, lock};
use crate::runner::Error;
use crate::runner::outcome::Outcome;
use crate::runner::place::Place;
use crate::runner::session::Session;
use crate::runner::target::{Run, Target};

/// Processes are killed on time, but the check of a large trace cannot be stopped. It gets this long to end.
const GRACE: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(50);

/// Decides what the runs of a campaign are, and learns from them.
pub(crate) trait Strategy: Sync {
    /// What it needs to know about a run when that has finished.
    type Key;

    /// Calls do not overlap. `turn` counts those that have returned a run.
    fn next(&self, turn: usize) -> Result<Next<Self::Key>, Error>;

    /// Calls may overlap. An error ends the campaign.
    fn finished(&self, key: Self::Key, done: Result<Done, Error>) -> Result<(), Error>;
}

pub(crate) enum Next<K> {
    Run(K, Box<Job>),
    /// Ask again when a run in progress has finished.
    Wait,
    End,
}

/// One run to execute.
pub(crate) struct Job {
    /// A directory for it alone.
    pub(crate) folder: PathBuf,
    /// Its options, except for the names of the tests.
    pub(crate) run: Run<'static>,
    pub(crate) test: Option<String>,
    pub(crate) others: Vec<String>,
    /// `None` runs the tests as they are, and leaves a failure as it is.
    pub(crate) plan: Option<Plan>,
}

pub(crate) struct Plan {
    /// Learns from the run, and shrinks its failure.
    pub(crate) provoker: Arc<Provoker>,
    /// Decides the random choices of the injections, also in real time.
    pub(crate) seed: u64,
    pub(crate) injections: Vec<Injection>,
}

/// A finished run.
pub(crate) struct Done {
    pub(crate) outcome: Outcome,
    pub(crate) verdict: Verdict,
    pub(crate) folder: PathBuf,
    pub(crate) run: Run<'static>,
    pub(crate) test: Option<String>,
    pub(crate) others: Vec<String>,
    /// Its plan before shrinking.
    pub(crate) origin: Vec<Injection>,
    /// How long it took, without the shrinking of a failure.
    pub(crate) took: Duration,
}

impl Job {
    pub(crate) fn execute(self, target: &dyn Target) -> Result<Done, Error> {
        let (Job { folder, mut run, mut test, mut others, plan }, begin) = (self, target.now());
        let own = Run { test: test.as_deref(), others: &others, ..run };
        let origin = plan.iter().flat_map(|plan| &plan.injections).filter(|it| !it.is_census()).cloned().collect();
        let (outcome, verdict, took) = match plan {
            Some(Plan { provoker, seed, injections }) => {
                let Executed { outcome, verdict, took, setup } =
                    provoker.execute(target, &folder, &own, seed, injections)?;
                (run.seed, run.shuffle) = (run.seed.and(Some(setup.seed)), setup.shuffle);
                if !others.is_empty() {
                    (test, others) = (setup.test, setup.others);
                }
                (outcome, verdict, took)
            }
            None => {
                let place = Place::new(Some(&folder), Path::new("")).map_err(Error::Other)?;
                let outcome = rerun::until_fair(target, (&place, &own), || target.run(&place, &own))?;
                let failure = causes::of_outcome(&outcome, target.session().checks());
                (outcome, Verdict { failure, ..Verdict::default() }, target.now() - begin)
            }
        };
        Ok(Done { outcome, verdict, folder, run, test, others, origin, took })
    }
}

impl Done {
    /// The options with which it ran.
    pub(crate) fn run(&self) -> Run<'_> {
        Run { test: self.test.as_deref(), others: &self.others, ..self.run }
    }

    /// The schedule that the search has written for this run, if it needed one.
    pub(crate) fn schedule(&self) -> Result<Option<(PathBuf, Schedule)>, Error> {
        let path = self.folder.join(schedules::SCHEDULE);
        path.is_file().then(|| schedules::load(&path).map(|schedule| (path, schedule))).transpose()
    }

    /// This run as a saved failure, if it is simulated and has failed.
    pub(crate) fn to_saved(&self, session: &Session) -> Result<Option<Schedule>, Error> {
        let Some((failure, seed)) = self.verdict.failure.clone().zip(self.run.seed) else { return Ok(None) };
        let schedule = self.schedule()?.map_or_else(|| Schedule::of(seed, true, &[], &|_| None), |(_, it)| it);
        let saved = saved::describe(schedule, failure, session, (&self.run(), &self.outcome));
        Ok(Some(saved.with_cause(self.verdict.deciding.as_ref().map(|it| it.headline()))))
    }

    /// The same, also for a run in real time. Its schedule then only identifies the failure.
    pub(crate) fn to_any_saved(&self, session: &Session) -> Result<Option<Schedule>, Error> {
        let Some(failure) = self.verdict.failure.clone().filter(|_| self.run.seed.is_none()) else {
            return self.to_saved(session);
        };
        Ok(Some(saved::describe(
            Schedule::of(0, false, &[], &|_| None),
            failure,
            session,
            (&self.run(), &self.outcome),
        )))
    }

    /// The plan that found this run's failure.
    pub(crate) fn origin(&self, session: &Session) -> Schedule {
        Schedule::of(0, true, &self.origin, &schedules::sources(session.source_root()))
    }
}

pub(crate) enum Event<'a> {
    Finished(&'a Done),
    /// All processes were stopped some time ago, but a worker is still checking a trace. A caller that must keep time
    /// can report the results so far, and exit.
    Overdue,
}

pub(crate) struct Campaign<'t> {
    target: &'t dyn Target,
    workers: usize,
    /// By the target's clock: when no more runs start, and when the strategy has all processes stopped.
    end: Duration,
    stop: Duration,
}

/// What the workers share.
#[derive(Default)]
struct Progress {
    turns: usize,
    running: usize,
    is_over: bool,
}

impl<'t> Campaign<'t> {
    pub(crate) fn new(target: &'t dyn Target) -> Campaign<'t> {
        Campaign { target, workers: 1, end: Duration::MAX, stop: Duration::MAX }
    }

    pub(crate) fn workers(self, workers: usize) -> Campaign<'t> {
        Campaign { workers, ..self }
    }

    /// Starts no run after this time.
    pub(crate) fn until(self, end: Duration) -> Campaign<'t> {
        Campaign { end, ..self }
    }

    /// Expects no process to run after this time.
    pub(crate) fn stopped_at(self, stop: Duration) -> Campaign<'t> {
        Campaign { stop, ..self }
    }

    /// Returns when the strategy or the time has ended, or a signal has arrived, and all runs have finished.
    pub(crate) fn run(&self, strategy: &impl Strategy, observe: &(dyn Fn(Event<'_>) + Sync)) -> Result<(), Error> {
        let (progress, changed) = (Mutex::default(), Condvar::new());
        let (working, ended) = mpsc::channel::<()>();
        let work = || {
            let _working = working;
            parallel::repeat(self.workers, || self.work(strategy, (&progress, &changed), observe)).into_iter().collect()
        };
        let watch = || {
            let mut late = Duration::ZERO;
            while late <= GRACE && ended.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
                if self.target.session().is_interrupted() || self.target.now() >= self.stop {
                    late += POLL;
                }
            }
            if late > GRACE {
                observe(Event::Overdue);
            }
        };
        parallel::beside(work, watch).0
    }

    fn work(
        &self,
        strategy: &impl Strategy,
        (progress, changed): (&Mutex<Progress>, &Condvar),
        observe: &dyn Fn(Event<'_>),
    ) -> Result<(), Error> {
        // However a worker ends, the others must not wait for it.
        let _leaving = Leaving(progress, changed);
        let mut state = lock(progress);
        while !state.is_over && self.target.now() < self.end && !self.target.session().is_interrupted() {
            match strategy.next(state.turns)? {
                Next::Run(key, job) => {
                    (state.turns, state.running) = (state.turns + 1, state.running + 1);
                    drop(state);
                    let done = job.execute(self.target).inspect(|done| observe(Event::Finished(done)));
                    strategy.finished(key, done)?;
                    state = lock(progress);
                    state.running -= 1;
                    changed.notify_all();
                }
                Next::Wait if state.running > 0 => state = changed.wait(state).unwrap_or_else(PoisonError::into_inner),
                Next::Wait | Next::End => break,
            }
        }
        Ok(())
    }
}

/// Ends the campaign when it is dropped.
struct Leaving<'a>(&'a Mutex<Progress>, &'a Condvar);

impl Drop for Leaving<'_> {
    fn drop(&mut self) {
        lock(self.0).is_over = true;
        self.1.notify_all();
    }
}
