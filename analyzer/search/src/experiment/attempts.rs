//! The executions of one provoked run: the first, a control without injections, and those of the experiments. The
//! one that shows the failure best is in the run's directory.

mod aside;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use peerscope_explore::fairness::Baseline;
use peerscope_explore::plan::{self, Injection};
use peerscope_explore::scenario::SKIP_RECOVERY;
use peerscope_explore::schedule::{DrawnAs, Schedule};
use peerscope_report::report::twin::PASSING;
use peerscope_run::Error;
use peerscope_run::place::Place;
use peerscope_run::simulation::replay::MADSIM_SEED;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Meeting, Run, Target};

use self::aside::Aside;
use super::budget::Budget;
use super::probes::{Probe, Probes};
use super::trial::{Setup, Trial, fails_alike};
use crate::causes::Cause;
use crate::judge::run::{Context, Judge};
use crate::{rerun, schedules};

/// What has become of a change to a run that an experiment wanted to try.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Accepted,
    Rejected,
    /// The budget was spent.
    NotTried,
}

impl Change {
    pub(super) fn accepted_if(is_accepted: bool) -> Change {
        if is_accepted { Change::Accepted } else { Change::Rejected }
    }
}

/// Whether one more execution may count the arrivals at all lines.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Census {
    Allowed,
    Skipped,
}

pub(crate) struct Logged {
    pub(super) seed: u64,
    pub(super) has_passed: bool,
    pub(super) failure: Option<Cause>,
}

/// Executes variants of one run, and has each of them judged.
#[derive(Clone)]
pub(crate) struct Attempts<'a> {
    pub judge: &'a Judge,
    /// Whether any run of the search has passed.
    pub(crate) has_passed: &'a AtomicBool,
    pub target: &'a dyn Target,
    pub folder: &'a Path,
    pub run: &'a Run<'a>,
    /// The lines of the saved failure that it repeats, if any.
    pub drawn_as: &'a DrawnAs,
    /// The bug that is being examined. A run that has several fails with this one.
    pub subject: Option<Cause>,
    /// What clocks decided in the control.
    pub baseline: Baseline,
    pub budget: Budget<'a>,
    pub probes: Probes,
    /// The result of each execution so far.
    pub log: &'a RefCell<Vec<Logged>>,
}

impl Attempts<'_> {
    pub(crate) fn is_simulated(&self) -> bool {
        self.run.seed.is_some()
    }

    /// Whether any run has passed. Until then, a failure has no choice that decides it.
    pub(crate) fn can_pass(&self) -> bool {
        self.has_passed.load(Relaxed)
    }

    /// Returns a function that reads the source files of the tests.
    pub(crate) fn sources(&self) -> impl Fn(&str) -> Option<String> + use<> {
        schedules::sources(self.target.session().source_root())
    }

    /// The options of a run with this setup, without its plan.
    pub(crate) fn run_of<'s>(&'s self, setup: &'s Setup) -> Run<'s> {
        Run {
            seed: self.is_simulated().then_some(setup.seed),
            test: setup.test.as_deref(),
            others: &setup.others,
            shuffle: setup.shuffle,
            ..*self.run
        }
    }

    /// Writes `plan`, and the rules that `setup` adds to every plan, to a file in `folder`. Then calls `work` with a run
    /// that follows them.
    pub(crate) fn with_plan<R>(
        &self,
        folder: &Path,
        setup: &Setup,
        plan: &[Injection],
        work: impl FnOnce(&Run<'_>) -> Result<R, Error>,
    ) -> Result<R, Error> {
        let rules = [plan, &setup.base].concat();
        let mut text = plan::encode_all(setup.seed, &rules);
        if let Some(watch) = &setup.watch {
            text += &watch.encode();
        }
        if setup.skips_recovery {
            text += SKIP_RECOVERY;
        }
        // A saved failure repeats its random draws only with the lines that it had when it was saved.
        text += &self.drawn_as.encode();

        let mut variables = self.run.variables.to_vec();
        variables.push(schedules::install_text(folder, &text)?);
        // Under madsim nothing is delayed, and the seed chooses the interleaving. Its default changes only once a second.
        if std::env::var_os(MADSIM_SEED).is_none() {
            variables.push((MADSIM_SEED, setup.seed.to_string()));
        }
        work(&Run { variables: &variables, ..self.run_of(setup) })
    }

    /// Executes `plan` in the run's own directory.
    pub(crate) fn execute(&self, setup: &Setup, plan: &[Injection]) -> Result<Trial, Error> {
        self.execute_in(self.folder, setup, plan)
    }

    /// Executes `plan` in `folder`, has the result judged, and enters it in the budget and the log.
    fn execute_in(&self, folder: &Path, setup: &Setup, plan: &[Injection]) -> Result<Trial, Error> {
        let place = Place::new(Some(folder), Path::new("")).map_err(Error::Other)?;
        // The simulator is not suspected of a failure if comparable simulated runs have passed.
        let is_flaky = |cause: &Cause| self.can_pass() && self.judge.is_comparable(cause);
        let outcome = self.with_plan(folder, setup, plan, |run| {
            rerun::until_fair_to(&is_flaky, self.target, (&place, run), || self.target.run(&place, run))
        })?;
        let mut trial = Trial::new(setup.clone(), place, outcome, plan.to_vec());
        self.assess(&mut trial);

        self.budget.count_run();
        let logged = Logged { seed: setup.seed, has_passed: trial.has_passed(), failure: trial.cause().cloned() };
        self.log.borrow_mut().push(logged);
        Ok(trial)
    }

    /// Decides whether `trial` has failed, and whether that counts.
    pub(crate) fn assess(&self, trial: &mut Trial) {
        let session = self.target.session();
        let context = Context {
            checks: session.checks(),
            sources: &self.sources(),
            shuffles_tests: self.target.meeting() == Meeting::Shuffled,
            has_time_limit: session.options.time_limit.is_some(),
            is_test: session.checker.is_test,
        };
        self.judge.assess(trial, &context, &self.baseline);
        // A run with several bugs fails with the one that is being examined, so that it can be compared with the others.
        trial.prefer(|cause| self.subject.as_ref() == Some(cause));
        if trial.has_passed() {
            self.has_passed.store(true, Relaxed);
        }
    }

    /// Executes `plan` to answer a question, and leaves no files. Returns `None` if the run has not finished.
    pub(crate) fn observe(&self, setup: &Setup, plan: &[Injection]) -> Result<Option<Trial>, Error> {
        let folder = self.folder.join("probe");
        let result = self.execute_in(&folder, setup, plan);
        fs::remove_dir_all(&folder).map_err(Error::at(&folder))?;
        if_finished(result)
    }

    /// Returns whether a run with `setup` and `plan` passes, or fails like `best`. Executes it only if that is unknown.
    ///
    /// The result is `Unknown` if the budget is spent, or if the run does not finish or fails in another way.
    pub(super) fn probe(&self, best: &Trial, setup: &Setup, plan: &[Injection]) -> Result<Probe, Error> {
        let repeats_best = best.ignores_seed() && best.plan == plan && best.setup.equals_but_for_seed(setup);
        if repeats_best {
            return Ok(Probe::FailsAlike);
        }
        if let Some(result) = self.probes.get(setup, plan) {
            return Ok(result);
        }
        if self.budget.is_spent(best) {
            return Ok(Probe::Unknown);
        }
        let Some(trial) = self.observe(setup, plan)? else { return Ok(Probe::Unknown) };
        let result = if trial.has_passed() {
            Probe::Passes
        } else if fails_alike(&trial, best) {
            Probe::FailsAlike
        } else {
            return Ok(Probe::Unknown);
        };
        if self.is_simulated() {
            // Only a simulated run ends in the same way each time.
            self.probes.add(&trial, result);
        }
        Ok(result)
    }

    /// Executes `plan`. If `is_wanted(new, best)`, the new run replaces `best` and its files. Returns whether it has.
    pub(super) fn replace(
        &self,
        best: &mut Trial,
        setup: &Setup,
        plan: &[Injection],
        is_wanted: impl FnOnce(&Trial, &Trial) -> bool,
    ) -> Result<bool, Error> {
        let unusable = Error::at(self.folder);
        // The new run uses the same directory, so the files of `best` wait elsewhere until one of the two is chosen.
        let files_of_best = Aside::new(self.folder).map_err(unusable)?;
        let trial = match if_finished(self.execute(setup, plan)) {
            Ok(trial) => trial,
            Err(error) => {
                files_of_best.restore().map_err(unusable)?;
                return Err(error);
            }
        };
        if let Some(trial) = trial
            && is_wanted(&trial, best)
        {
            files_of_best.discard().map_err(unusable)?;
            *best = trial;
            return Ok(true);
        }
        files_of_best.restore().map_err(unusable)?;
        Ok(false)
    }

    /// Executes `plan` if the budget allows it. That run replaces `best` if it fails in the same way.
    pub(super) fn adopt(&self, best: &mut Trial, setup: &Setup, plan: &[Injection]) -> Result<Change, Error> {
        if self.budget.is_spent(best) {
            return Ok(Change::NotTried);
        }
        let is_replaced = self.replace(best, setup, plan, |trial, best| {
            // Any failure that counts matters more than one that does not.
            let matters_more = trial.failure_counts() && !best.failure_counts();
            fails_alike(trial, best) || matters_more
        })?;
        Ok(Change::accepted_if(is_replaced))
    }

    /// Repeats a failure that our delays may have caused, with the same seed but without them. If that control run has a
    /// failure that counts, it replaces `best`. Otherwise `best` is judged again, now that the control has shown which
    /// timeouts and other decisions of clocks the program has by itself.
    pub(crate) fn control(&mut self, best: &mut Trial) -> Result<(), Error> {
        let mut setup = best.setup.clone();
        // If only one of several tests has failed, only that one is repeated.
        let failed = Vec::from_iter(best.outcome.failed_tests(self.target.session().checks()));
        if let [only] = failed[..]
            && best.outcome.tests.len() > 1
            && setup.test.is_none()
        {
            setup.test = Some(only.name.clone());
        }

        // The steps of a scenario are the test itself, so the control keeps them.
        let steps = best.steps();
        let mut baseline = Baseline::default();
        let is_replaced = self.replace(best, &setup, &steps, |control, _| {
            baseline = control.baseline();
            control.failure_counts()
        })?;
        if !is_replaced {
            self.baseline = baseline;
            self.assess(best);
        }
        Ok(())
    }

    /// Runs `setup` with `plan` as the twin of a failure: the passing run with which a report compares it. Its traces and
    /// its schedule stay beside those of the failure. Returns `None`, and leaves no files, if it does not pass or is
    /// refused.
    pub(super) fn keep_twin(&self, setup: &Setup, plan: &[Injection]) -> Result<Option<Trial>, Error> {
        let folder = self.folder.join(PASSING);
        let _ = fs::remove_dir_all(&folder);
        match self.execute_in(&folder, setup, plan) {
            Ok(twin) if twin.has_passed() => {
                let schedule = self.schedule_of(&twin, plan, Census::Skipped)?;
                schedules::save(&folder, &schedule)?;
                Ok(Some(twin))
            }
            Ok(_) | Err(Error::Refused(_)) => {
                fs::remove_dir_all(&folder).map_err(Error::at(&folder))?;
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Returns the schedule that repeats `trial` with `plan`, also after edits that move lines.
    pub(crate) fn schedule_of(&self, trial: &Trial, plan: &[Injection], census: Census) -> Result<Schedule, Error> {
        let sources = self.sources();
        // Of the rules that the setup adds to every plan, only those that have made a choice are needed.
        let rules = [plan, &trial.used_base()].concat();
        let date = self.target.session().date(self.run);
        let schedule = Schedule::of(trial.setup.seed, self.is_simulated(), &rules, &sources).on(date);
        if !self.is_simulated() {
            return Ok(schedule);
        }

        // The schedule also names the lines at which the run draws random numbers.
        let mut lines = trial.lines_of_choices();
        // A rule that leaves anything to chance draws wherever a task arrives, also where it then does nothing.
        if plan.iter().any(Injection::is_random) {
            lines.extend(trial.lines());
            if census == Census::Allowed {
                lines.extend(self.lines_of_census(trial)?);
            }
        }
        let lines = Vec::from_iter(lines.iter().map(String::as_str));
        Ok(schedule.drawing_at(&lines, self.drawn_as, &sources))
    }

    /// Repeats `trial` with a census, a rule that records every arrival at a line, and returns those lines. They include
    /// the ones that otherwise have no event, such as atomic operations.
    ///
    /// Returns no lines if `trial` has had a census itself, or if the target refuses the run.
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
}

/// Returns `None` for a run that was interrupted, or that the target has refused.
fn if_finished(result: Result<Trial, Error>) -> Result<Option<Trial>, Error> {
    match result {
        Ok(trial) if trial.outcome.end == End::Interrupted => Ok(None),
        Ok(trial) => Ok(Some(trial)),
        Err(Error::Refused(_)) => Ok(None),
        Err(error) => Err(error),
    }
}
