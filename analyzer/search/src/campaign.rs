//! The loop that runs tests: asks a strategy for runs, and executes them on several threads until the time is over.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

pub use super::identity::Sought;
pub use super::job::{Done, Job, Plan};
use crate::parallel::{self, lock};
use peerscope_run::Error;
use peerscope_run::target::{Slice, Target};

/// Processes are killed on time, but the check of a large trace cannot be stopped. It gets this long to end.
const GRACE: Duration = Duration::from_secs(30);
const GRACE_AFTER_SIGNAL: Duration = Duration::from_secs(1);
const POLL: Duration = Duration::from_millis(50);

/// Decides what the runs of a campaign are, and learns from them.
pub trait Strategy: Sync {
    /// What it needs to know about a run when that has finished.
    type Key: Sync;

    /// Calls do not overlap. `turn` counts those that have returned a run.
    fn next(&self, turn: usize) -> Result<Next<Self::Key>, Error>;

    /// Returns the CPU time after which to suspend a run, if it may be.
    fn slice(&self, _key: &Self::Key) -> Option<Duration> {
        None
    }

    /// Is called when the run of this `turn` has `used` that time. Returns whether to keep it for [`Next::Resume`].
    fn suspend(&self, _key: &Self::Key, _turn: usize, _used: Duration) -> bool {
        false
    }

    /// Calls may overlap. An error ends the campaign.
    fn finished(&self, key: Self::Key, done: Result<Done, Error>) -> Result<(), Error>;
}

pub enum Next<K> {
    Run(K, Box<Job>),
    /// Continue the suspended run of this turn, until it has used this much CPU time in all.
    Resume(usize, Duration),
    /// Ask again when a run in progress has finished.
    Wait,
    End,
}

pub(crate) struct Campaign<'t> {
    target: &'t dyn Target,
    workers: usize,
    /// Each suspended run keeps its thread.
    spare_threads: usize,
    /// By the target's clock: when no more runs start, and when the strategy has all processes stopped.
    end: Duration,
    stop: Duration,
}

/// What the workers share.
#[derive(Default)]
struct Progress {
    turns: usize,
    /// Without the suspended runs.
    running: usize,
    /// By turn, the new end of the slice of each run that is about to continue.
    resumed: BTreeMap<usize, Duration>,
    is_over: bool,
}

impl<'t> Campaign<'t> {
    pub fn new(target: &'t dyn Target) -> Campaign<'t> {
        Campaign { target, workers: 1, spare_threads: 0, end: Duration::MAX, stop: Duration::MAX }
    }

    pub fn workers(self, workers: usize) -> Campaign<'t> {
        Campaign { workers, ..self }
    }

    /// Allows this many runs to be suspended at a time.
    pub(crate) fn suspending(self, spare_threads: usize) -> Campaign<'t> {
        Campaign { spare_threads, ..self }
    }

    /// Starts no run after this time.
    pub fn until(self, end: Duration) -> Campaign<'t> {
        Campaign { end, ..self }
    }

    /// Expects no process to run after this time.
    pub(crate) fn stopped_at(self, stop: Duration) -> Campaign<'t> {
        Campaign { stop, ..self }
    }

    /// Returns when the strategy or the time has ended, or a signal has arrived, and all runs have finished.
    ///
    /// It calls `on_overdue` if all processes were stopped some time ago, but a worker is still checking a trace. A caller
    /// that must keep time can then report the results so far, and exit.
    pub fn run(&self, strategy: &impl Strategy, on_overdue: &dyn Fn()) -> Result<(), Error> {
        let (progress, changed) = (Mutex::default(), Condvar::new());
        let (working, ended) = mpsc::channel::<()>();
        let work = || {
            let _working = working;
            parallel::repeat(self.workers + self.spare_threads, || self.work(strategy, (&progress, &changed)))
                .into_iter()
                .collect()
        };
        let watch = || {
            let mut late = Duration::ZERO;
            while ended.recv_timeout(POLL) == Err(RecvTimeoutError::Timeout) {
                let is_interrupted = self.target.session().is_interrupted();
                if is_interrupted || self.target.now() >= self.stop {
                    late += POLL;
                }
                if late > if is_interrupted { GRACE_AFTER_SIGNAL } else { GRACE } {
                    return on_overdue();
                }
            }
        };
        parallel::beside(work, watch).0
    }

    fn work(&self, strategy: &impl Strategy, (progress, changed): (&Mutex<Progress>, &Condvar)) -> Result<(), Error> {
        // However a worker ends, the others must not wait for it.
        let _leaving = Leaving(progress, changed);
        let mut state = lock(progress);
        while !state.is_over && self.target.now() < self.end && !self.target.session().is_interrupted() {
            let turn = state.turns;
            let next = if state.running < self.workers.max(1) { strategy.next(turn)? } else { Next::Wait };
            match next {
                Next::Resume(turn, end) => {
                    state.running += 1;
                    state.resumed.insert(turn, end);
                    changed.notify_all();
                }
                Next::Run(key, job) => {
                    state.turns += 1;
                    state.running += 1;
                    drop(state);
                    let done = match strategy.slice(&key) {
                        Some(end) => {
                            let suspend = &|used| strategy.suspend(&key, turn, used);
                            Sliced {
                                target: self.target,
                                progress,
                                changed,
                                turn,
                                suspend,
                                end: end.into(),
                                waited: Mutex::default(),
                            }
                            .execute(*job)
                        }
                        None => job.execute(self.target, None),
                    };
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

/// A run that gives up its worker at the end of each slice.
struct Sliced<'a> {
    target: &'a dyn Target,
    progress: &'a Mutex<Progress>,
    changed: &'a Condvar,
    turn: usize,
    suspend: &'a (dyn Fn(Duration) -> bool + Sync),
    end: Mutex<Duration>,
    waited: Mutex<Duration>,
}

impl Sliced<'_> {
    fn execute(self, job: Job) -> Result<Done, Error> {
        let done = job.execute(self.target, Some(&self))?;
        let suspended = *lock(&self.waited);
        Ok(Done { took: done.took.saturating_sub(suspended), suspended, ..done })
    }
}

impl Slice for Sliced<'_> {
    fn end(&self) -> Duration {
        *lock(&self.end)
    }

    fn wait(&self) -> bool {
        let begin = self.target.now();
        let mut state = lock(self.progress);
        if !(self.suspend)(self.end()) {
            return false;
        }
        state.running -= 1;
        self.changed.notify_all();
        let must_wait = |state: &mut Progress| !state.is_over && !state.resumed.contains_key(&self.turn);
        state = self.changed.wait_while(state, must_wait).unwrap_or_else(PoisonError::into_inner);
        *lock(&self.waited) += self.target.now() - begin;
        let Some(end) = state.resumed.remove(&self.turn) else {
            state.running += 1;
            return false;
        };
        *lock(&self.end) = end;
        true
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
