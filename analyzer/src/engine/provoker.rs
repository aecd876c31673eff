//! Executes one plan, decides whether a failure is the program's own, shrinks it, and saves its schedule.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use super::attempts::Attempts;
use super::causes::Cause;
use super::schedules::{self, SCHEDULE};
use super::trial::{Failed, Trial};
use super::verdict::{Provocation, Verdict};
use crate::explore::aim::{Aim, Seen};
use crate::explore::fairness::Baseline;
use crate::explore::network::Fault;
use crate::explore::plan::Injection;
use crate::explore::search::{Means, Search};
use crate::explore::steering::Strategy;
use crate::parallel::lock;
use crate::runner::Error;
use crate::runner::outcome::Outcome;
use crate::runner::replay::Replay;
use crate::runner::session::Session;
use crate::runner::supervisor::End;
use crate::runner::target::{Run, Target};

/// A schedule with more arrivals than this has one entry for each line instead.
const MAX_ARRIVALS: usize = 200;
/// How many entries of a schedule a report shows.
const SHOWN: usize = 5;
/// After this long, a user is better served by a schedule that is not the smallest.
const SHRINK_TIME: Duration = Duration::from_secs(30);

const NOTHING_TO_DELAY: &str = "--provoke has nothing to delay, because the command recorded no trace; in Rust, use the \
    locks, channels and tasks of the peerscope crate; add `--go always` if the command builds Go code";

/// What the runs of one search share.
pub(crate) struct Provoker {
    search: Mutex<Search>,
    /// Only the first failure of each cause is shrunk; once among those that count, and once among the others.
    shrunk: Mutex<BTreeSet<(Cause, bool)>>,
    /// How long the shrinking of one failure may take.
    pub(super) shrink_time: Duration,
    /// When all shrinking must end, by the clock of the target.
    pub(super) shrinks_until: Duration,
    /// The failures that count even if they need a delay, as long as that only undoes a sleep.
    expected: Vec<Aim>,
}

impl Provoker {
    /// `means` applies to a simulation. In real time there are only delays.
    pub(crate) fn new(session: &Session, means: Means, strategy: Strategy, faults: Vec<Fault>) -> Provoker {
        let means = if session.options.simulate { means } else { Means::Delays };
        let search = Mutex::new(Search::new(means, strategy).with_faults(faults));
        Provoker {
            search,
            shrunk: Mutex::default(),
            shrink_time: SHRINK_TIME,
            shrinks_until: Duration::MAX,
            expected: Vec::new(),
        }
    }

    /// Shortens the shrinking of each failure to this time.
    pub(crate) fn shrinking_for(self, time: Duration) -> Provoker {
        Provoker { shrink_time: time.min(SHRINK_TIME), ..self }
    }

    /// Ends any shrinking at this time.
    pub(crate) fn shrinking_until(self, shrinks_until: Duration) -> Provoker {
        Provoker { shrinks_until, ..self }
    }

    /// For a version of the code that is meant to fix these failures.
    pub(crate) fn expecting(self, failures: &[Aim]) -> Provoker {
        Provoker { expected: failures.to_vec(), ..self }
    }

    pub(crate) fn search(&self) -> MutexGuard<'_, Search> {
        lock(&self.search)
    }

    /// Whether `trial` has an expected failure, which only an added sleep had hidden.
    pub(super) fn has_undone_sleep(&self, trial: &Trial) -> bool {
        let Some(Failed { cause, doubt: Some(doubt), .. }) = &trial.failed else { return false };
        let longest = trial.fired.iter().map(|it| it.exact.rule.duration_ns).max().unwrap_or(0);
        let (detector, src) = cause.finding();
        self.expected.iter().filter(|aim| aim.is_same(detector, src)).any(|aim| {
            let mut seen = Seen::default();
            trial.traces().for_each(|(trace, _)| seen.add(trace));
            aim.dismisses(doubt, longest, &seen)
        })
    }

    /// For a search of at most this many runs.
    pub(crate) fn limited(mut self, runs: usize) -> Provoker {
        if let Ok(search) = self.search.get_mut() {
            search.limit(runs as u64);
        }
        self
    }

    /// Executes `run` with `plan` in the empty directory `folder`. Leaves the execution that it returns there.
    /// Also returns how long the first execution took.
    pub(super) fn execute(
        &self,
        target: &dyn Target,
        folder: &Path,
        run: &Run<'_>,
        seed: u64,
        plan: Vec<Injection>,
    ) -> Result<(Outcome, Verdict, Duration), Error> {
        let (baseline, begin) = (Baseline::default(), target.now());
        let mut attempts = Attempts { provoker: self, target, folder, run, seed, only: None, baseline };
        let mut trial = attempts.execute(plan)?;
        trial.traces().for_each(|(trace, report)| self.search().learn(trace, report));
        let took = target.now() - begin;
        let Outcome { end, reports, unreadable, unrecorded, .. } = &trial.outcome;
        let is_silent = reports.is_empty() && unreadable.is_none() && unrecorded.is_empty();
        if *end == End::Status(0) && is_silent && !target.session().is_go() {
            let _ = fs::remove_dir_all(folder);
            return Err(Error::Other(NOTHING_TO_DELAY.into()));
        }
        let injected = trial.delays();
        let mut note = Provocation { injected, preempted: trial.fired.len() - injected, ..Provocation::default() };
        if trial.failed.is_some() && !trial.counts() {
            attempts.control(&mut trial)?;
        }
        let Some(cause) = trial.cause().cloned() else {
            return Ok((trial.outcome, Verdict { provocation: note, ..Verdict::default() }, took));
        };
        let kind = (cause, trial.counts());
        note.shrunk = lock(&self.shrunk).insert(kind);
        // Every attempt would wait for the limit again.
        let is_repeatable = note.shrunk && !matches!(trial.outcome.end, End::TookTooLong(_));
        if is_repeatable {
            attempts.narrow(&mut trial)?;
            attempts.shrink(&mut trial)?;
        }
        let replay = save(&attempts, &mut trial, &mut note, is_repeatable)?;
        let failure = match trial.failed {
            Some(Failed { cause, title, doubt: Some(doubt), .. }) => {
                (note.excused, note.doubt, note.excused_cause) = (Some(title), Some(doubt.to_string()), Some(cause));
                None
            }
            failed => failed.map(|failed| (failed.cause, failed.title)),
        };
        Ok((trial.outcome, Verdict { failure, replay: Some(replay), provocation: note }, took))
    }
}

/// Saves the schedule of a failure, and describes it in `note`. With `verify`, also tries whether it repeats.
fn save(attempts: &Attempts<'_>, trial: &mut Trial, note: &mut Provocation, verify: bool) -> Result<Replay, Error> {
    let Attempts { target, folder, run, seed, .. } = *attempts;
    let is_exact = run.seed.is_some() && trial.fired.len() <= MAX_ARRIVALS;
    let plan = if is_exact { trial.by_arrival() } else { trial.by_line() };
    note.needed = plan.len();
    note.delays =
        if is_exact { trial.describe(SHOWN) } else { plan.iter().take(SHOWN).map(Injection::to_string).collect() };
    let mut options = Vec::new();
    if !plan.is_empty() {
        options = vec!["--schedule".into(), folder.join(SCHEDULE).into()];
        schedules::save(folder, (seed, run.seed.is_some()), &plan, target.session())?;
        if verify && trial.counts() && !run.seed.is_some() {
            note.reproduced = attempts.repeat(trial, &plan)?;
        }
    }
    if !(verify && run.seed.is_some()) {
        return Ok(Replay::new(
            target,
            &Run { test: attempts.only.as_deref().or(run.test), ..*run },
            &trial.outcome,
            &options,
        ));
    }
    attempts.with_plan(&plan, |run| Replay::verified(target, run, (&trial.place, &trial.outcome), None, &options))
}
