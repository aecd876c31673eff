//! Executes the runs of one version in parallel, counts their results, and keeps the first run of each failure.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use peerscope_analyzer::explore::aim::Aim;
use peerscope_analyzer::explore::evidence::Count;

use crate::cli::progress;
use crate::engine::series::{Done, Next, Series};
use crate::runner::Error;
use crate::runner::supervisor::End;

/// The results of the directed runs for one known failure.
#[derive(Clone, Default)]
pub(super) struct Tally {
    /// The runs that failed in any way.
    pub(super) any: Count,
    /// The runs that had this very failure. A run with another failure is not counted, because that may have hidden it.
    pub(super) same: Count,
    /// The recipes of the runs that failed.
    pub(super) recipes: Vec<u64>,
}

pub(super) struct Runs<'l> {
    pub(super) series: Series<'l>,
    jobs: usize,
    /// The limit of each search or measurement.
    most_runs: usize,
    /// The first run of each failure, which the search has shrunk.
    failures: Mutex<Vec<Done>>,
}

impl<'l> Runs<'l> {
    pub(super) fn new(series: Series<'l>, jobs: usize, most_runs: usize) -> Runs<'l> {
        Runs { series, jobs, most_runs, failures: Mutex::default() }
    }

    pub(super) fn failures(&self) -> MutexGuard<'_, Vec<Done>> {
        lock(&self.failures)
    }

    /// Keeps `done` if it is the first run with its failure.
    pub(super) fn add(&self, done: Done) {
        let mut failures = self.failures();
        // A cause is shrunk a second time if its first run was in doubt at first.
        let is_new = failures.iter().all(|other| other.verdict.cause() != done.verdict.cause());
        if done.verdict.has_failed() && done.verdict.provocation.shrunk && is_new {
            failures.push(done);
        } else {
            self.series.discard(done);
        }
    }

    /// Searches all tests until one fails, or until the general search has had `most` runs.
    pub(super) fn search(&self, label: &str, deadline: Instant, most: u64) -> Result<(), Error> {
        self.repeat(label, deadline, |_| {
            let is_due = self.failures().is_empty() && self.series.searched() < most;
            is_due.then(|| self.series.run(Next::Search).map(|done| self.add(done)))
        })
    }

    /// Directs runs at `aims` in turn, until `is_enough` holds for each one's index and tally.
    ///
    /// Every other run repeats a recipe that has led to a failure, either in these runs or in the `known` ones.
    pub(super) fn direct(
        &self,
        label: &str,
        deadline: Instant,
        (aims, known): (&[Aim], &[Tally]),
        is_enough: impl Fn(usize, &Tally) -> bool + Sync,
    ) -> Result<Vec<Tally>, Error> {
        let start = |index| Tally {
            recipes: known.get(index).map_or(Vec::new(), |it: &Tally| it.recipes.clone()),
            ..Tally::default()
        };
        let tallies = Mutex::new(Vec::from_iter((0..aims.len()).map(start)));
        self.repeat(label, deadline, |turn| {
            let (index, recipe) = {
                let tallies = lock(&tallies);
                let open = tallies.iter().enumerate().filter(|(index, tally)| !is_enough(*index, tally));
                let (index, Tally { recipes, .. }) = open.cycle().nth(turn / 2 % aims.len().max(1))?;
                let position = turn / 2 / aims.len() % recipes.len().max(1);
                (index, recipes.get(position).copied().filter(|_| turn % 2 == 0))
            };
            let count = |done: Done| {
                if done.outcome.end != End::Interrupted && !done.outcome.reports.is_empty() {
                    let (has_failed, is_same) = (done.verdict.has_failed(), done.verdict.is(&aims[index]));
                    let tally = &mut lock(&tallies)[index];
                    tally.any.add(has_failed);
                    if is_same || !has_failed {
                        tally.same.add(is_same);
                    }
                    tally.recipes.extend(recipe.or(done.seed).filter(|_| has_failed));
                }
                self.add(done);
            };
            Some(self.series.run(Next::Around(&aims[index], recipe)).map(count))
        })?;
        Ok(tallies.into_inner().unwrap_or_else(PoisonError::into_inner))
    }

    /// Calls `step` with 0, 1, 2 and so on, until it returns `None` or an error, or the time is over.
    fn repeat(
        &self,
        label: &str,
        deadline: Instant,
        step: impl Fn(usize) -> Option<Result<(), Error>> + Sync,
    ) -> Result<(), Error> {
        let (turn, is_over) = (AtomicUsize::new(0), AtomicBool::new(false));
        let work = || {
            let is_open =
                || !is_over.load(Relaxed) && Instant::now() < deadline && !self.series.launcher.is_interrupted();
            let result = std::iter::from_fn(|| {
                step(is_open().then(|| turn.fetch_add(1, Relaxed)).filter(|turn| *turn < self.most_runs)?)
            })
            .collect();
            is_over.store(true, Relaxed);
            result
        };
        let left = || deadline.saturating_duration_since(Instant::now()).as_secs();
        let status = || format!("{label}, run {}, at most {} s left", turn.load(Relaxed), left());
        progress::shown(status, || crate::parallel::repeat(self.jobs, work).into_iter().collect())
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
