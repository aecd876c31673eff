//! The executions of one provoked run: the first, a control without injections, and those that shrink a failure. They
//! replace each other in the run's directory.

use std::cell::Cell;
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use super::Provoker;
use super::schedules;
use super::trial::Trial;
use crate::explore::fairness::Baseline;
use crate::explore::plan::Injection;
use crate::explore::shrink;
use crate::runner::Error;
use crate::runner::place::Place;
use crate::runner::private;
use crate::runner::replay::MADSIM_SEED;
use crate::runner::supervisor::End;
use crate::runner::target::{Run, Sharing, Target};

/// The budget for shrinking one failure. One that may not count gets less time, which the search needs more.
const SHRINK_RUNS: usize = 400;
const SHRINK_TIME_IN_DOUBT: Duration = Duration::from_secs(2);
/// How often a plan is repeated in real time, within the same time again.
const REPETITIONS: usize = 5;

pub(super) struct Attempts<'a> {
    pub(super) provoker: &'a Provoker,
    pub(super) target: &'a dyn Target,
    pub(super) folder: &'a Path,
    pub(super) run: &'a Run<'a>,
    pub(super) seed: u64,
    /// The only test to run, once the failure is known not to need the others.
    pub(super) only: Option<String>,
    /// What clocks decided in the control.
    pub(super) baseline: Baseline,
}

impl Attempts<'_> {
    pub(super) fn with_plan<R>(
        &self,
        plan: &[Injection],
        work: impl FnOnce(&Run<'_>) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let mut variables = [self.run.variables, &[schedules::install(self.folder, self.seed, plan)?]].concat();
        // Under madsim nothing is delayed, and the seed chooses the interleaving. Its default changes only once a second.
        variables.extend(std::env::var_os(MADSIM_SEED).is_none().then(|| (MADSIM_SEED, self.seed.to_string())));
        work(&Run { variables: &variables, test: self.only.as_deref().or(self.run.test), ..*self.run })
    }

    pub(super) fn execute(&self, plan: Vec<Injection>) -> Result<Trial, Error> {
        let place = Place::new(Some(self.folder), Path::new("")).map_err(Error::Other)?;
        let outcome = self.with_plan(&plan, |run| self.target.run(&place, run))?;
        let mut trial = Trial::new(place, outcome, plan);
        trial.assess(self.target.session(), &self.baseline);
        let is_undone = self.provoker.has_undone_sleep(&trial);
        if let Some(failed) = trial.failed.as_mut().filter(|_| is_undone) {
            failed.doubt = None;
        }
        Ok(trial)
    }

    /// Whether work that may take this `time` from `begin` must end.
    fn is_late(&self, begin: Duration, time: Duration) -> bool {
        self.target.now() > self.provoker.shrinks_until.min(begin + time)
    }

    /// Executes `plan`. If the result is wanted, it replaces `best` and its files.
    fn replace(
        &self,
        best: &mut Trial,
        plan: &[Injection],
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
        let trial = self.execute(plan.to_vec());
        let trial = trial.map(|it| (it.outcome.end != End::Interrupted && is_wanted(&it, best)).then_some(it));
        if !matches!(trial, Ok(Some(_))) {
            for path in entries(self.folder).map_err(unusable)?.iter().map(fs::DirEntry::path) {
                fs::remove_file(&path).or_else(|_| fs::remove_dir_all(&path)).map_err(unusable)?;
            }
            transfer(&aside, self.folder).map_err(unusable)?;
        }
        fs::remove_dir_all(&aside).map_err(unusable)?;
        Ok(trial?.map(|trial| *best = trial).is_some())
    }

    /// Repeats a failure that is in doubt without injections. If the same seed still fails, that run takes its place.
    /// Otherwise it shows which of the clocks' decisions are the program's own.
    pub(super) fn control(&mut self, best: &mut Trial) -> Result<(), Error> {
        let tests = &best.outcome.tests;
        let failed = Vec::from_iter(best.outcome.failed_tests(self.target.session().checks()));
        self.only = failed.first().filter(|_| failed.len() == 1 && tests.len() > 1).map(|test| test.name.clone());
        let mut baseline = Baseline::default();
        let is_replaced = self.replace(best, &[], |control, _| {
            control.traces().for_each(|(trace, _)| baseline.add(trace));
            control.counts()
        })?;
        if !is_replaced {
            (self.only, self.baseline) = (None, baseline);
            best.assess(self.target.session(), &self.baseline);
        }
        Ok(())
    }

    /// Leaves out the other tests and their rules, if the failure remains.
    pub(super) fn narrow(&mut self, best: &mut Trial) -> Result<(), Error> {
        let (tests, id) = (&best.outcome.tests, best.failed.as_ref().and_then(|failed| failed.test.as_ref()));
        let Some(failed) = tests.iter().find(|test| Some(&test.id) == id) else { return Ok(()) };
        if self.target.sharing() == Sharing::Never && self.run.test.is_none()
            || tests.iter().any(|other| other.name != failed.name)
        {
            self.only = Some(failed.name.clone());
            let mut own = best.by_line();
            own.retain(|it| it.rule.test.is_none() || it.rule.test.as_ref() == id);
            if !self.replace(best, &own, fails_alike)? {
                self.only = None;
            }
        }
        Ok(())
    }

    /// Removes all injections of one kind, then those of whole lines, then single ones. Only in a simulation does an
    /// arrival keep its number.
    pub(super) fn shrink(&self, best: &mut Trial) -> Result<(), Error> {
        let (begin, mut runs, mut error) = (self.target.now(), 0, None);
        let mut fails = |best: &mut Trial, plan: &[Injection]| {
            runs += 1;
            let time = if best.counts() {
                self.provoker.shrink_time
            } else {
                SHRINK_TIME_IN_DOUBT.min(self.provoker.shrink_time / 8)
            };
            if runs > SHRINK_RUNS || runs > 2 && self.is_late(begin, time) || self.target.session().is_interrupted() {
                return None;
            }
            self.replace(best, plan, fails_alike).map_err(|it| error = Some(it)).ok()
        };
        // A failure in doubt has had its control.
        if best.fired.is_empty() || best.counts() && fails(best, &[]) != Some(false) {
            return error.map_or(Ok(()), Err);
        }
        let (preemptions, delays): (Vec<_>, Vec<_>) = best.by_line().into_iter().partition(Injection::is_preemption);
        if !preemptions.is_empty() && !delays.is_empty() && fails(best, &preemptions) == Some(false) {
            fails(best, &delays);
        }
        shrink::minimize(best.by_line(), |plan| fails(best, plan));
        if self.run.seed.is_some() {
            shrink::minimize(best.by_arrival(), |plan| fails(best, plan));
        }
        error.map_or(Ok(()), Err)
    }

    /// Counts how often `plan` causes the failure of `best` again.
    pub(super) fn repeat(&self, best: &mut Trial, plan: &[Injection]) -> Result<Option<(usize, usize)>, Error> {
        let (begin, failed, mut all) = (self.target.now(), Cell::new(0), 0);
        while all < REPETITIONS
            && (all < 2 || !self.is_late(begin, self.provoker.shrink_time))
            && !self.target.session().is_interrupted()
        {
            self.replace(best, plan, |trial, best| {
                failed.set(failed.get() + usize::from(trial.cause() == best.cause()));
                false
            })?;
            all += usize::from(!self.target.session().is_interrupted());
        }
        Ok((all > 0).then_some((failed.get(), all)))
    }
}

/// Whether `trial` has the failure of `best`, and leaves no more doubt about it.
fn fails_alike(trial: &Trial, best: &Trial) -> bool {
    trial.cause() == best.cause() && (trial.counts() || !best.counts())
}
