//! The executions of one provoked run: the first, a control without injections, and those of the experiments. The
//! one that shows the failure best is in the run's directory.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;
use std::{fs, io};

use peerscope_explore::fairness::Baseline;
use peerscope_explore::pair::Watch;
use peerscope_explore::plan::{self, Injection};
use peerscope_explore::schedule::{DrawnAs, Schedule};
use peerscope_explore::shrink;
use peerscope_run::place::Place;
use peerscope_run::simulation::replay::MADSIM_SEED;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Meeting, Run, Target};
use peerscope_run::{Error, private};

use super::effort;
use crate::causes::Cause;
use crate::experiment::trial::{Setup, Trial};
use crate::judge::run::{Context, Judge};
use crate::report::twin::PASSING;
use crate::{rerun, schedules};

/// The budget for shrinking one failure. One that may not count gets less time, which the search needs more.
const SHRINK_RUNS: usize = 400;
const SHRINK_TIME_IN_DOUBT: Duration = Duration::from_secs(2);
/// How often a plan is repeated in real time, within the same time again.
const REPETITIONS: usize = 5;

/// How a run ended, compared with the failure that is being examined.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Probe {
    Passes,
    FailsAlike,
    /// It failed in another way, or there was no time for it.
    Unknown,
}

pub(crate) struct Logged {
    pub(super) seed: u64,
    pub(super) has_passed: bool,
    pub(super) failure: Option<Cause>,
}

/// A simulated run that need not be repeated.
#[derive(Clone)]
pub(crate) struct Probed {
    pub setup: Setup,
    pub plan: Vec<Injection>,
    pub(crate) ignores_seed: bool,
    pub result: Probe,
}

impl Probed {
    pub(crate) fn stands_for(&self, setup: &Setup, plan: &[Injection]) -> bool {
        (self.ignores_seed || self.setup.seed == setup.seed)
            && self.setup.equals_but_for_seed(setup)
            && self.plan == plan
    }
}

#[derive(Clone)]
pub(crate) struct Attempts<'a> {
    pub judge: &'a Judge,
    /// Whether any run of the search has passed.
    pub(crate) has_passed: &'a AtomicBool,
    /// The time for the work on one failure.
    pub limit: Duration,
    pub target: &'a dyn Target,
    pub folder: &'a Path,
    pub run: &'a Run<'a>,
    /// The lines of the saved failure that it repeats, if any.
    pub drawn_as: &'a DrawnAs,
    /// The bug that is being examined. A run that has several fails with this one.
    pub subject: Option<Cause>,
    /// What clocks decided in the control.
    pub baseline: Baseline,
    /// When the work on a failure began, and how many executions it has had.
    pub begin: Duration,
    pub runs: Cell<usize>,
    pub(crate) probed: RefCell<Vec<Probed>>,
    /// The result of each execution so far.
    pub log: &'a RefCell<Vec<Logged>>,
}

impl Attempts<'_> {
    /// The options of a run with this setup, without its plan.
    pub(crate) fn run_of<'s>(&'s self, setup: &'s Setup) -> Run<'s> {
        let (test, others, shuffle) = (setup.test.as_deref(), &*setup.others, setup.shuffle);
        Run { seed: self.run.seed.and(Some(setup.seed)), test, others, shuffle, ..*self.run }
    }

    pub(crate) fn with_plan<R>(
        &self,
        folder: &Path,
        setup: &Setup,
        plan: &[Injection],
        work: impl FnOnce(&Run<'_>) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let mut text = plan::encode_all(setup.seed, &[plan, &setup.base].concat());
        text.extend(setup.watch.as_ref().map(Watch::encode));
        text += &self.drawn_as.encode();
        let plan = schedules::install_text(folder, &text)?;
        let mut variables = [self.run.variables, &[plan]].concat();
        // Under madsim nothing is delayed, and the seed chooses the interleaving. Its default changes only once a second.
        variables.extend(std::env::var_os(MADSIM_SEED).is_none().then(|| (MADSIM_SEED, setup.seed.to_string())));
        work(&Run { variables: &variables, ..self.run_of(setup) })
    }

    pub fn execute(&self, setup: &Setup, plan: &[Injection]) -> Result<Trial, Error> {
        self.execute_in(self.folder, setup, plan)
    }

    pub(crate) fn execute_in(&self, folder: &Path, setup: &Setup, plan: &[Injection]) -> Result<Trial, Error> {
        let place = Place::new(Some(folder), Path::new("")).map_err(Error::Other)?;
        let execute = |run: &Run<'_>| {
            rerun::until_fair_to(
                &|cause| self.can_pass() && self.judge.is_comparable(cause),
                self.target,
                (&place, run),
                || self.target.run(&place, run),
            )
        };
        let outcome = self.with_plan(folder, setup, plan, execute)?;
        let mut trial = Trial::new(setup.clone(), place, outcome, plan.to_vec());
        self.assess(&mut trial);
        self.runs.set(self.runs.get() + 1);
        self.log.borrow_mut().push(Logged {
            seed: setup.seed,
            has_passed: trial.has_passed(),
            failure: trial.cause().cloned(),
        });
        Ok(trial)
    }

    /// Executes `plan` to answer a question, and leaves no files. Returns `None` if the run has not finished.
    pub(super) fn observe(&self, setup: &Setup, plan: &[Injection]) -> Result<Option<Trial>, Error> {
        let folder = self.folder.join("probe");
        let trial = self.execute_in(&folder, setup, plan);
        fs::remove_dir_all(&folder).map_err(Error::at(&folder))?;
        match trial {
            Err(Error::Refused(_)) => Ok(None),
            trial => Ok(Some(trial?).filter(|it| it.outcome.end != End::Interrupted)),
        }
    }

    /// Decides whether `trial` has failed, and whether that counts.
    pub(crate) fn assess(&self, trial: &mut Trial) {
        let session = self.target.session();
        let context = Context {
            checks: session.checks(),
            sources: &schedules::sources(session.source_root()),
            shuffles_tests: self.target.meeting() == Meeting::Shuffled,
            has_time_limit: session.options.time_limit.is_some(),
        };
        self.judge.assess(trial, &context, &self.baseline);
        trial.prefer(|cause| self.subject.as_ref() == Some(cause));
        self.has_passed.fetch_or(trial.has_passed(), Relaxed);
    }

    /// Whether any run has passed. Until then, a failure has no choice that decides it.
    pub(crate) fn can_pass(&self) -> bool {
        self.has_passed.load(Relaxed)
    }

    /// Whether work that may take this `time` from `begin` must end.
    fn is_late(&self, begin: Duration, time: Duration) -> bool {
        // The twin and the replay need some time too.
        let last =
            self.run.allowance.map_or(Duration::MAX, |it| it.until.saturating_sub(self.limit.min(effort::LONGEST) / 3));
        self.target.now() > last.min(begin + time)
    }

    pub(crate) fn is_out_of_time(&self) -> bool {
        self.is_late(self.begin, self.limit)
    }

    /// Whether the failure of `best` has had all the time and runs that it deserves.
    pub(crate) fn is_spent(&self, best: &Trial) -> bool {
        let most = self.limit;
        let time = if best.counts() { most } else { SHRINK_TIME_IN_DOUBT.min(most / 8) };
        let runs = self.runs.get();
        runs > SHRINK_RUNS || runs > 2 && self.is_late(self.begin, time) || self.target.session().is_interrupted()
    }

    /// Extends the budget so that a third of it is left, for a check that must not be skipped.
    pub(crate) fn reserve_a_third(&mut self) {
        let used = self.target.now().saturating_sub(self.begin);
        self.limit = self.limit.max(used + self.limit / 3);
        self.runs.set(self.runs.get().min(SHRINK_RUNS / 3 * 2));
    }

    /// Executes `plan`. If the result is wanted, it replaces `best` and its files.
    pub fn replace(
        &self,
        best: &mut Trial,
        (setup, plan): (&Setup, &[Injection]),
        is_wanted: impl FnOnce(&Trial, &Trial) -> bool,
    ) -> Result<bool, Error> {
        let (aside, unusable) = (self.folder.join("previous"), Error::at(self.folder));
        let entries = |folder: &Path| -> io::Result<Vec<_>> {
            fs::read_dir(folder)?.filter(|entry| !entry.as_ref().is_ok_and(|it| it.path() == aside)).collect()
        };
        let transfer = |from: &Path, to: &Path| {
            entries(from)?.iter().try_for_each(|entry| fs::rename(entry.path(), to.join(entry.file_name())))
        };
        private::create_dir_all(&aside).and_then(|()| transfer(self.folder, &aside)).map_err(unusable)?;
        let trial = match self.execute(setup, plan) {
            Ok(trial) => Ok((trial.outcome.end != End::Interrupted && is_wanted(&trial, best)).then_some(trial)),
            Err(Error::Refused(_)) => Ok(None),
            Err(error) => Err(error),
        };
        if !matches!(trial, Ok(Some(_))) {
            for path in entries(self.folder).map_err(unusable)?.iter().map(fs::DirEntry::path) {
                fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).map_err(unusable)?;
            }
            transfer(&aside, self.folder).map_err(unusable)?;
        }
        fs::remove_dir_all(&aside).map_err(unusable)?;
        Ok(trial?.map(|trial| *best = trial).is_some())
    }

    /// Executes `plan`, which replaces `best` if it fails in the same way. Returns `None` if the budget is spent.
    pub(crate) fn adopt(&self, best: &mut Trial, setup: &Setup, plan: &[Injection]) -> Result<Option<bool>, Error> {
        // Any failure that counts matters more than one that does not.
        let is_wanted = |trial: &Trial, best: &Trial| fails_alike(trial, best) || trial.counts() && !best.counts();
        if self.is_spent(best) { Ok(None) } else { self.replace(best, (setup, plan), is_wanted).map(Some) }
    }

    /// Repeats a failure that is in doubt without injections. If the same seed still fails, that run takes its place.
    /// Otherwise it shows which of the clocks' decisions are the program's own.
    pub(crate) fn control(&mut self, best: &mut Trial) -> Result<(), Error> {
        let (tests, mut setup) = (&best.outcome.tests, best.setup.clone());
        let failed = Vec::from_iter(best.outcome.failed_tests(self.target.session().checks()));
        let only = failed.first().filter(|_| failed.len() == 1 && tests.len() > 1);
        setup.test = setup.test.or(only.map(|test| test.name.clone()));
        let mut baseline = Baseline::default();
        let is_replaced = self.replace(best, (&setup, &best.steps()), |control, _| {
            baseline = control.baseline();
            control.counts()
        })?;
        if !is_replaced {
            self.baseline = baseline;
            self.assess(best);
        }
        Ok(())
    }

    /// The schedule that repeats `trial` with `plan`, also after edits that move lines. `may_run` allows one more execution.
    pub(crate) fn schedule_of(&self, trial: &Trial, plan: &[Injection], may_run: bool) -> Result<Schedule, Error> {
        let session = self.target.session();
        let sources = schedules::sources(session.source_root());
        let rules = [plan, &trial.used_base()].concat();
        let schedule = Schedule::of(trial.setup.seed, self.run.seed.is_some(), &rules, &sources);
        let schedule = schedule.on(session.date(self.run));
        if self.run.seed.is_none() {
            return Ok(schedule);
        }
        let mut lines = trial.lines_of_choices();
        // A rule that leaves anything to chance draws wherever a task arrives, also where it then does nothing.
        if plan.iter().any(Injection::is_random) {
            lines.extend(trial.lines());
            if may_run {
                lines.extend(self.lines_of_census(trial)?);
            }
        }
        Ok(schedule.drawing_at(&Vec::from_iter(lines.iter().map(String::as_str)), self.drawn_as, &sources))
    }

    /// Repeats `trial` with a census, which also shows the arrivals that have no event, such as atomic operations.
    fn lines_of_census(&self, trial: &Trial) -> Result<BTreeSet<String>, Error> {
        if trial.setup.base.iter().any(Injection::is_census) {
            return Ok(BTreeSet::new());
        }
        let mut setup = trial.setup.clone();
        setup.base.push(Injection::census());
        let folder = self.folder.join("census");
        let census = self.execute_in(&folder, &setup, &trial.plan);
        let _ = fs::remove_dir_all(&folder);
        match census {
            Ok(census) => Ok(census.lines()),
            Err(Error::Refused(_)) => Ok(BTreeSet::new()),
            Err(error) => Err(error),
        }
    }

    /// Runs `setup` with `plan`. If it passes, its traces and its schedule stay beside those of the failure.
    pub(super) fn keep_twin(&self, setup: &Setup, plan: &[Injection]) -> Result<Option<Trial>, Error> {
        let folder = self.folder.join(PASSING);
        let _ = fs::remove_dir_all(&folder);
        match self.execute_in(&folder, setup, plan) {
            Ok(twin) if twin.has_passed() => {
                schedules::save(&folder, &self.schedule_of(&twin, plan, false)?)?;
                Ok(Some(twin))
            }
            Ok(_) | Err(Error::Refused(_)) => fs::remove_dir_all(&folder).map(|()| None).map_err(Error::at(&folder)),
            Err(error) => Err(error),
        }
    }

    /// Counts how often `plan` causes the failure of `best` again.
    pub fn repeat(&self, best: &Trial, plan: &[Injection]) -> Result<Option<(usize, usize)>, Error> {
        let (begin, mut failed, mut all) = (self.target.now(), 0, 0);
        while all < REPETITIONS
            && (all < 2 || !self.is_late(begin, self.limit))
            && !self.target.session().is_interrupted()
        {
            failed += usize::from(self.observe(&best.setup, plan)?.is_some_and(|it| it.cause() == best.cause()));
            all += usize::from(!self.target.session().is_interrupted());
        }
        Ok((all > 0).then_some((failed, all)))
    }
}

/// As [`shrink::minimize`], for a test that can return an error.
pub fn minimize<T: Clone + PartialEq>(
    items: Vec<T>,
    mut fails: impl FnMut(&[T]) -> Result<Option<bool>, Error>,
) -> Result<Vec<T>, Error> {
    let mut error = None;
    let fewest = shrink::minimize(items, |part| fails(part).map_err(|it| error = Some(it)).ok()?);
    error.map_or(Ok(fewest), Err)
}

/// Whether `trial` has the failure of `best`, and leaves no more doubt about it.
pub(crate) fn fails_alike(trial: &Trial, best: &Trial) -> bool {
    trial.cause() == best.cause() && (trial.counts() || !best.counts())
}
