//! The executions of one provoked run: the first, a control without injections, and those that shrink a failure. They
//! replace each other in the run's directory.

use std::cell::{Cell, RefCell};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Duration;
use std::{fs, io};

use super::effort;
use super::judge::run::{Context, Judge};
use super::rerun;
use super::schedules;
use super::trial::{Setup, Trial};
use crate::explore::explain::MAX_DECIDING;
use crate::explore::fairness::Baseline;
use crate::explore::pair::Watch;
use crate::explore::plan::{self, Injection};
use crate::explore::shrink;
use crate::runner::Error;
use crate::runner::place::Place;
use crate::runner::private;
use crate::runner::simulation::replay::MADSIM_SEED;
use crate::runner::supervisor::End;
use crate::runner::target::{Meeting, Run, Sharing, Target};

/// The budget for shrinking one failure. One that may not count gets less time, which the search needs more.
const SHRINK_RUNS: usize = 400;
const SHRINK_TIME_IN_DOUBT: Duration = Duration::from_secs(2);
/// How often a plan is repeated in real time, within the same time again.
const REPETITIONS: usize = 5;

/// How a run ended, compared with the failure that is being examined.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Probe {
    Passes,
    FailsAlike,
    /// It failed in another way, or there was no time for it.
    Unknown,
}

/// A simulated run that need not be repeated.
#[derive(Clone)]
pub(super) struct Probed {
    pub(super) setup: Setup,
    pub(super) plan: Vec<Injection>,
    pub(super) ignores_seed: bool,
    pub(super) result: Probe,
}

impl Probed {
    pub(super) fn stands_for(&self, setup: &Setup, plan: &[Injection]) -> bool {
        (self.ignores_seed || self.setup.seed == setup.seed)
            && self.setup.equals_but_for_seed(setup)
            && self.plan == plan
    }
}

#[derive(Clone)]
pub(super) struct Attempts<'a> {
    pub(super) judge: &'a Judge,
    /// Whether any run of the search has passed.
    pub(super) has_passed: &'a AtomicBool,
    /// The time for the work on one failure.
    pub(super) limit: Duration,
    pub(super) target: &'a dyn Target,
    pub(super) folder: &'a Path,
    pub(super) run: &'a Run<'a>,
    /// What clocks decided in the control.
    pub(super) baseline: Baseline,
    /// When the work on a failure began, and how many executions it has had.
    pub(super) begin: Duration,
    pub(super) runs: Cell<usize>,
    pub(super) probed: RefCell<Vec<Probed>>,
}

impl Attempts<'_> {
    /// The options of a run with this setup, without its plan.
    pub(super) fn run_of<'s>(&'s self, setup: &'s Setup) -> Run<'s> {
        let (test, others, shuffle) = (setup.test.as_deref(), &*setup.others, setup.shuffle);
        Run { seed: self.run.seed.and(Some(setup.seed)), test, others, shuffle, ..*self.run }
    }

    pub(super) fn with_plan<R>(
        &self,
        setup: &Setup,
        plan: &[Injection],
        work: impl FnOnce(&Run<'_>) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let mut text = plan::encode_all(setup.seed, &[plan, &setup.base].concat());
        text.extend(setup.watch.as_ref().map(Watch::encode));
        let plan = schedules::install_text(self.folder, &text)?;
        let mut variables = [self.run.variables, &[plan]].concat();
        // Under madsim nothing is delayed, and the seed chooses the interleaving. Its default changes only once a second.
        variables.extend(std::env::var_os(MADSIM_SEED).is_none().then(|| (MADSIM_SEED, setup.seed.to_string())));
        work(&Run { variables: &variables, ..self.run_of(setup) })
    }

    pub(super) fn execute(&self, setup: &Setup, plan: &[Injection]) -> Result<Trial, Error> {
        self.execute_in(self.folder, setup, plan)
    }

    pub(super) fn execute_in(&self, folder: &Path, setup: &Setup, plan: &[Injection]) -> Result<Trial, Error> {
        let place = Place::new(Some(folder), Path::new("")).map_err(Error::Other)?;
        let execute = |run: &Run<'_>| {
            rerun::until_fair_to(
                &|cause| self.can_pass() && self.judge.is_comparable(cause),
                self.target,
                (&place, run),
                || self.target.run(&place, run),
            )
        };
        let outcome = self.with_plan(setup, plan, execute)?;
        let mut trial = Trial::new(setup.clone(), place, outcome, plan.to_vec());
        self.assess(&mut trial);
        self.runs.set(self.runs.get() + 1);
        Ok(trial)
    }

    /// Decides whether `trial` has failed, and whether that counts.
    pub(super) fn assess(&self, trial: &mut Trial) {
        let session = self.target.session();
        let context = Context {
            checks: session.checks(),
            sources: &schedules::sources(session.source_root()),
            shuffles_tests: self.target.meeting() == Meeting::Shuffled,
            has_time_limit: session.options.time_limit.is_some(),
        };
        self.judge.assess(trial, &context, &self.baseline);
        self.has_passed.fetch_or(trial.has_passed(), Relaxed);
    }

    /// Whether any run has passed. Until then, a failure has no choice that decides it.
    pub(super) fn can_pass(&self) -> bool {
        self.has_passed.load(Relaxed)
    }

    /// Whether work that may take this `time` from `begin` must end.
    fn is_late(&self, begin: Duration, time: Duration) -> bool {
        // The twin and the replay need some time too.
        let last =
            self.run.allowance.map_or(Duration::MAX, |it| it.until.saturating_sub(self.limit.min(effort::LONGEST) / 3));
        self.target.now() > last.min(begin + time)
    }

    pub(super) fn is_out_of_time(&self) -> bool {
        self.is_late(self.begin, self.limit)
    }

    /// Whether the failure of `best` has had all the time and runs that it deserves.
    pub(super) fn is_spent(&self, best: &Trial) -> bool {
        let most = self.limit;
        let time = if best.counts() { most } else { SHRINK_TIME_IN_DOUBT.min(most / 8) };
        let runs = self.runs.get();
        runs > SHRINK_RUNS || runs > 2 && self.is_late(self.begin, time) || self.target.session().is_interrupted()
    }

    /// Extends the budget so that a third of it is left, for a check that must not be skipped.
    pub(super) fn reserve_a_third(&mut self) {
        let used = self.target.now().saturating_sub(self.begin);
        self.limit = self.limit.max(used + self.limit / 3);
        self.runs.set(self.runs.get().min(SHRINK_RUNS / 3 * 2));
    }

    /// Executes `plan`. If the result is wanted, it replaces `best` and its files.
    pub(super) fn replace(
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
    pub(super) fn adopt(&self, best: &mut Trial, setup: &Setup, plan: &[Injection]) -> Result<Option<bool>, Error> {
        // Any failure that counts matters more than one that does not.
        let is_wanted = |trial: &Trial, best: &Trial| fails_alike(trial, best) || trial.counts() && !best.counts();
        if self.is_spent(best) { Ok(None) } else { self.replace(best, (setup, plan), is_wanted).map(Some) }
    }

    /// Repeats a failure that is in doubt without injections. If the same seed still fails, that run takes its place.
    /// Otherwise it shows which of the clocks' decisions are the program's own.
    pub(super) fn control(&mut self, best: &mut Trial) -> Result<(), Error> {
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

    /// Leaves out the other tests and their rules, if the failure remains.
    pub(super) fn narrow(&self, best: &mut Trial) -> Result<(), Error> {
        let (tests, id) = (&best.outcome.tests, best.failed.as_ref().and_then(|failed| failed.test.as_ref()));
        let Some(failed) = tests.iter().find(|test| Some(&test.id) == id) else { return Ok(()) };
        if self.target.sharing() == Sharing::Never && self.run.test.is_none()
            || tests.iter().any(|other| other.name != failed.name)
        {
            let setup = Setup { test: Some(failed.name.clone()), ..best.setup.clone() };
            let mut own = best.by_line();
            own.retain(|it| it.rule.test.is_none() || it.rule.test.as_ref() == id);
            self.replace(best, (&setup, &own), fails_alike)?;
        }
        Ok(())
    }

    /// Tries to do without any injection, and else without some.
    pub(super) fn shrink(&self, best: &mut Trial) -> Result<(), Error> {
        let setup = best.setup.clone();
        // A failure in doubt has had its control.
        if best.fired.is_empty() || best.counts() && self.adopt(best, &setup, &[])? != Some(false) {
            return Ok(());
        }
        let (preemptions, delays): (Vec<_>, Vec<_>) = best.by_line().into_iter().partition(Injection::is_preemption);
        if !preemptions.is_empty() && !delays.is_empty() && self.adopt(best, &setup, &preemptions)? == Some(false) {
            self.adopt(best, &setup, &delays)?;
        }
        // One of the longest preemptions may be enough, which saves the runs that remove the others.
        let is_explained = self.judge.policy.measures_margins() && self.run.seed.is_some();
        let has_many = |best: &Trial| is_explained && best.fired.len() > MAX_DECIDING && best.delays() == 0;
        if has_many(best) {
            self.hold_near_failure(best)?;
        }
        if has_many(best) {
            self.strengthen_one(best)?;
        }
        self.minimize(best)
    }

    /// Removes the injections of whole lines, and then single ones. Only in a simulation does an arrival keep its number.
    pub(super) fn minimize(&self, best: &mut Trial) -> Result<(), Error> {
        let setup = best.setup.clone();
        minimize(best.by_line(), |plan| self.adopt(best, &setup, plan))?;
        if self.run.seed.is_some() {
            minimize(best.by_arrival(), |plan| self.adopt(best, &setup, plan))?;
        }
        Ok(())
    }

    /// Counts how often `plan` causes the failure of `best` again.
    pub(super) fn repeat(&self, best: &mut Trial, plan: &[Injection]) -> Result<Option<(usize, usize)>, Error> {
        let (begin, failed, mut all) = (self.target.now(), Cell::new(0), 0);
        while all < REPETITIONS
            && (all < 2 || !self.is_late(begin, self.limit))
            && !self.target.session().is_interrupted()
        {
            self.replace(best, (&best.setup.clone(), plan), |trial, best| {
                failed.set(failed.get() + usize::from(trial.cause() == best.cause()));
                false
            })?;
            all += usize::from(!self.target.session().is_interrupted());
        }
        Ok((all > 0).then_some((failed.get(), all)))
    }
}

/// As [`shrink::minimize`], for a test that can return an error.
pub(super) fn minimize<T: Clone + PartialEq>(
    items: Vec<T>,
    mut fails: impl FnMut(&[T]) -> Result<Option<bool>, Error>,
) -> Result<Vec<T>, Error> {
    let mut error = None;
    let fewest = shrink::minimize(items, |part| fails(part).map_err(|it| error = Some(it)).ok()?);
    error.map_or(Ok(fewest), Err)
}

/// Whether `trial` has the failure of `best`, and leaves no more doubt about it.
pub(super) fn fails_alike(trial: &Trial, best: &Trial) -> bool {
    trial.cause() == best.cause() && (trial.counts() || !best.counts())
}
