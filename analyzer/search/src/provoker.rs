//! Executes one plan, shrinks its failure, and saves the schedule of that.

mod batching;
mod examination;
mod examined;
pub(crate) mod known;
mod saving;
mod screen;
mod stubs;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::fairness::Baseline;
use peerscope_explore::network::Fault;
use peerscope_explore::plan::Injection;
use peerscope_explore::schedule::DrawnAs;
use peerscope_explore::search::Search;
use peerscope_run::Error;
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Run, Target};
use peerscope_trace::parallel::lock;

use self::batching::Batching;
use self::examined::{Examined, FailureKind};
use self::known::KnownBugs;
use self::screen::Screen;
use self::stubs::Stubs;
use super::causes::{self, Cause};
use super::experiment::attempts::Attempts;
use super::experiment::budget::Budget;
use super::experiment::effort::{self, Effort};
use super::experiment::leftovers::Leftovers;
use super::experiment::probes::Probes;
use super::experiment::single;
use super::experiment::trial::{Setup, Trial};
use super::identity::Sought;
use super::judge::history::Shown;
use super::judge::run::{Judge, shown_by};
use super::verdict::{Provocation, Recording, Verdict};

const NOTHING_TO_DELAY: &str = "--provoke has nothing to delay, because the command recorded no trace; in Rust, use the \
    locks, channels and tasks of the peerscope crate; add `--go always` if the command builds Go code";

/// What the runs of one search share.
pub struct Provoker {
    search: Mutex<Search>,
    examined: Examined,
    /// The lines whose unsynced changes have been shown to cause failures.
    lost_writes: Mutex<Vec<String>>,
    leftovers: Leftovers,
    batching: Mutex<Batching>,
    /// See [`Screen::long_waits`].
    long_waits: Mutex<BTreeSet<String>>,
    stubs: Mutex<Stubs>,
    pub judge: Judge,
    has_passed: AtomicBool,
    /// Whether failures are shrunk and explained.
    examines: AtomicBool,
    effort: Arc<Effort>,
    /// The failures that need no explanation.
    accepted: Vec<Aim>,
    /// Whether the caller only wants the outcome of the first execution.
    is_screening: bool,
}

/// How to deal with one run. By default it is recorded in full, and any new failure is examined at once.
#[derive(Default)]
pub struct Handling {
    /// If the run has several bugs, it is examined for this one.
    pub sought: Option<Sought>,
    /// If it begins with a lean run: the time for that.
    pub(crate) lean_limit: Option<Duration>,
    pub(crate) known: KnownBugs,
    pub(crate) timing: Timing,
    /// The lines of the saved failure whose postponed run it repeats.
    pub(crate) drawn_as: DrawnAs,
}

impl Handling {
    pub fn seeking(sought: Option<Sought>) -> Handling {
        Handling { sought, ..Handling::default() }
    }
}

/// When a failed scenario is examined.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Timing {
    #[default]
    Now,
    /// When the caller repeats it, as [`Verdict::postponed`] describes.
    Later,
    /// Now, with this time for shrinking.
    Within(Duration),
}

/// The execution that stands for a run.
pub struct Executed {
    pub outcome: Outcome,
    pub verdict: Verdict,
    /// How long the first execution took.
    pub(crate) took: Duration,
    pub setup: Setup,
}

impl Executed {
    /// Adds the failure of `trial`, if it has one, to the `verdict` on it.
    fn new(trial: Trial, mut verdict: Verdict, took: Duration) -> Executed {
        if let Some(failed) = trial.failed {
            verdict.set_failure(Some((failed.cause, failed.title)), &trial.outcome);
            if let Some(doubt) = failed.doubt {
                verdict.excuse(&doubt);
            }
        }
        Executed { outcome: trial.outcome, verdict, took, setup: trial.setup }
    }
}

impl Provoker {
    /// Starts a search, in which a test must survive any pause shorter than `pause`.
    pub fn new(pause: Duration, faults: Vec<Fault>) -> Provoker {
        let search = Mutex::new(Search::new(faults));
        let effort = Effort::new(effort::LONGEST, Duration::MAX).into();
        Provoker {
            search,
            examined: Examined::default(),
            lost_writes: Mutex::default(),
            leftovers: Leftovers::default(),
            batching: Mutex::default(),
            long_waits: Mutex::default(),
            stubs: Mutex::default(),
            judge: Judge::new(pause),
            has_passed: false.into(),
            examines: true.into(),
            effort,
            accepted: Vec::new(),
            is_screening: false,
        }
    }

    /// Counts these saved failures, even if they need a longer pause.
    pub fn knowing(mut self, saved: Vec<Aim>) -> Provoker {
        self.judge.saved = saved;
        self
    }

    /// Assumes that the tests can pass, because their failures have had their second opinions.
    pub fn assuming_flaky(self) -> Provoker {
        self.assume_passing();
        self
    }

    pub(crate) fn assume_passing(&self) {
        self.has_passed.store(true, Relaxed);
    }

    /// Neither learns from a run nor judges it.
    pub(crate) fn screening(self) -> Provoker {
        Provoker { is_screening: true, ..self }
    }

    /// Examines no failure as long as every run has reached a stub.
    pub(crate) fn sparing_stubs(self) -> Provoker {
        Provoker { stubs: Stubs::NoRun.into(), ..self }
    }

    /// Returns the line of a stub, if it spares those and every run has reached one.
    pub(crate) fn stub(&self) -> Option<String> {
        lock(&self.stubs).line().map(str::to_owned)
    }

    /// Shortens the shrinking of each failure to this time.
    pub(crate) fn shrinking_for(self, time: Duration) -> Provoker {
        let effort = Effort::new(time.min(effort::LONGEST), Duration::MAX);
        Provoker { effort: Arc::new(effort), ..self }
    }

    /// Shares the time for explanations with other tests, and spends none on the `accepted` failures.
    pub fn sharing(self, effort: Arc<Effort>, accepted: Vec<Aim>) -> Provoker {
        Provoker { effort, accepted, ..self }
    }

    /// Spends no time on explaining these failures.
    pub(crate) fn sparing(self, accepted: Vec<Aim>) -> Provoker {
        Provoker { accepted, ..self }
    }

    /// From now on, leaves every failure as it is.
    pub(crate) fn stop_examining(&self) {
        self.examines.store(false, Relaxed);
    }

    /// Tells the judge that this version of the code is meant to fix these failures.
    pub(crate) fn expecting(mut self, failures: &[Aim]) -> Provoker {
        self.judge.expected = failures.to_vec();
        self
    }

    /// Ignores all failures but those that it expects.
    pub(crate) fn ignoring_others(mut self) -> Provoker {
        self.judge.ignores_others = true;
        self
    }

    pub fn search(&self) -> MutexGuard<'_, Search> {
        lock(&self.search)
    }

    /// Returns the plan of the run at this position in the search of one test.
    pub fn plan(&self, position: u64, seed: u64) -> Vec<Injection> {
        let shorter_ns = self.examined.shorter_pause_ns();
        self.search().plan(position, seed, self.judge.pause_ns, shorter_ns)
    }

    /// Whether another run with this failure would be examined for a better cause.
    pub(crate) fn wants_again(&self, cause: &Cause) -> bool {
        self.examined.is_open(&FailureKind::counting(cause))
    }

    /// Executes `run` with `plan` in the empty directory `folder`. Leaves the execution that it returns there.
    pub fn execute(
        &self,
        target: &dyn Target,
        folder: &Path,
        run: &Run<'_>,
        seed: u64,
        plan: Vec<Injection>,
        handling: &Handling,
    ) -> Result<Executed, Error> {
        let drawn_as = match &handling.sought {
            // With its own seed, a known failure repeats its random draws. A run with another seed is not meant to.
            Some(Sought::Known(aim)) if aim.seed == seed => &aim.drawn_as,
            _ => &handling.drawn_as,
        };
        let mut attempts = Attempts {
            judge: &self.judge,
            has_passed: &self.has_passed,
            target,
            folder,
            run,
            drawn_as,
            subject: None,
            baseline: Baseline::default(),
            budget: Budget::new(target, run, self.effort.limit().min(effort::LONGEST)),
            probes: Probes::default(),
            log: &RefCell::default(),
        };

        // 1. Execute the plan. All later executions are experiments.
        let (setup, plan) = separate_setup(run, seed, plan);
        let (mut trial, recording) = match handling.lean_limit {
            Some(limit) => {
                let screen =
                    Screen { limit, known: &handling.known, batching: &self.batching, long_waits: &self.long_waits };
                screen.execute(&attempts, &setup, &plan)?
            }
            None => (attempts.execute(&setup, &plan)?, Recording::Full),
        };
        let took = attempts.budget.used();
        let may_batch = lock(&self.batching).is_trusted();
        let experiment = Run { slice: None, is_experiment: true, may_batch, ..*run };
        attempts.run = &experiment;
        // A caller that only screens tests wants nothing but the outcome.
        if self.is_screening {
            return Ok(Executed { outcome: trial.outcome, verdict: Verdict::default(), took, setup: trial.setup });
        }
        // A lean run lacks the events from which the search learns, and its failure is a known one.
        if recording == Recording::Lean {
            let verdict = Verdict { recording, ..unsaved(&trial, note_before_shrinking(&trial)) };
            return Ok(Executed::new(trial, verdict, took));
        }

        // 2. Learn from the run.
        self.learn(&trial);
        // Without a trace, no run of this command can be provoked, so the user is told how to get one.
        if passed_without_trace(&trial.outcome) && !target.session().is_go() {
            let _ = fs::remove_dir_all(folder);
            return Err(Error::Other(NOTHING_TO_DELAY.into()));
        }

        // 3. Deal with its failure, if it has one.
        let verdict = self.handle_failure(&mut attempts, &mut trial, handling)?;
        Ok(Executed::new(trial, Verdict { recording, ..verdict }, took))
    }

    /// Tells the search what a first execution has reached, and notes whether that includes a stub such as `todo!()`.
    fn learn(&self, trial: &Trial) {
        let is_complete = trial.outcome.end != End::Interrupted;
        if is_complete {
            for (trace, report) in trial.traces() {
                self.search().learn(trace, report);
            }
        }
        // A run that was interrupted before it failed might still have reached a stub, so it says nothing.
        if is_complete || trial.failed.is_some() {
            lock(&self.stubs).add(trial);
        }
    }

    /// Decides whether the failure of `trial` counts, examines it if that is due, and saves it. A simpler run may
    /// replace `trial` on the way. For a run without a failure, the verdict only counts the injections.
    fn handle_failure(
        &self,
        attempts: &mut Attempts<'_>,
        trial: &mut Trial,
        handling: &Handling,
    ) -> Result<Verdict, Error> {
        // A test that has reached a stub such as `todo!()` in every run is not implemented yet, and needs no explanation.
        let is_unimplemented = self.stub().is_some();
        let mut note = note_before_shrinking(trial);
        let all_causes = trial.counting_causes();

        // 1. Choose one of its bugs, and find out whether that is the program's.
        self.choose_bug(trial, handling.sought.as_ref());
        attempts.subject = trial.cause().cloned();
        self.resolve_doubt(attempts, trial)?;
        let has_leftovers = !is_unimplemented && self.blame_leftovers(attempts, trial)?;
        let Some(cause) = trial.cause().cloned() else {
            return Ok(Verdict { provocation: note, ..Verdict::default() });
        };
        // The runs above may have replaced `trial` by one with another bug.
        attempts.subject = Some(cause.clone());

        // 2. Examine it, unless that is left for later, or an equally good run has been examined.
        let kind = FailureKind { cause, counts: trial.failure_counts() };
        let is_worth_experiments =
            !is_unimplemented && !has_leftovers && self.is_worth_experiments(&kind.cause, attempts.run, trial);
        // Only experiments can show that a failure in doubt counts, and one without steps is quickly examined.
        let has_steps_of_one_test = !trial.steps().is_empty() && trial.setup.others.is_empty();
        let can_wait = is_worth_experiments && kind.counts && has_steps_of_one_test;
        let mut postponed = None;
        if can_wait && handling.timing == Timing::Later {
            postponed = self.examined.postpone(&kind, attempts, trial);
        } else {
            note.shrunk = !is_unimplemented && self.claim(&kind, attempts, trial);
        }
        let is_due = note.shrunk && is_worth_experiments;
        let was_excused = self.examined.contains(&FailureKind::excused(&kind.cause));
        let examination =
            if is_due { Some(examination::examine(self, attempts, trial, &kind, handling.timing)?) } else { None };
        // If only the experiments have shown that it does not count, the next run like it needs them too. This run then
        // stands for such failures, unless an earlier one that did not count already does.
        if kind.counts && !trial.failure_counts() {
            self.examined.forget(&kind);
            note.shrunk = !was_excused;
        }

        // 3. Save its schedule and its cause, unless the report has a run that is as good.
        let is_repeat = !note.shrunk && handling.known.cover(trial);
        let mut verdict =
            if is_repeat { unsaved(trial, note) } else { saving::save(attempts, trial, note, examination)? };
        verdict.beside = all_causes.into_iter().filter(|cause| trial.cause() != Some(cause)).collect();
        verdict.postponed = postponed;
        Ok(verdict)
    }

    /// Makes `trial` fail with the bug that is `sought`, or else with one that is new and not accepted, if it has one.
    fn choose_bug(&self, trial: &mut Trial, sought: Option<&Sought>) {
        if let Some(sought) = sought
            && trial.prefer(|cause| sought.is(cause))
        {
            return;
        }
        trial.prefer(|cause| !self.is_accepted(cause) && self.is_new(cause));
    }

    fn is_accepted(&self, cause: &Cause) -> bool {
        let (detector, src) = cause.finding();
        self.accepted.iter().any(|aim| aim.is_same(detector, src))
    }

    /// Whether no earlier run has had a failure with this root cause that counts.
    fn is_new(&self, cause: &Cause) -> bool {
        !self.examined.contains(&FailureKind::counting(cause))
    }

    /// If our delays may have caused the failure of `trial`, looks for a run with fewer of them whose failure counts.
    fn resolve_doubt(&self, attempts: &mut Attempts<'_>, trial: &mut Trial) -> Result<(), Error> {
        let is_in_doubt = trial.failed.is_some() && !trial.failure_counts();
        // First try the same seed without any delay.
        if is_in_doubt && attempts.run.others.is_empty() {
            attempts.control(trial)?;
        }
        let is_new = trial.cause().is_some_and(|cause| self.is_new(cause));
        // Then try each delay alone, unless a failure with this root cause already counts.
        if is_new && !trial.failure_counts() {
            single::isolate_delay(attempts, trial)?;
        }
        Ok(())
    }

    /// Returns whether a new failure comes from the files of an earlier run. If so, `trial` is judged again.
    fn blame_leftovers(&self, attempts: &Attempts<'_>, trial: &mut Trial) -> Result<bool, Error> {
        let is_new = trial.cause().is_some_and(|cause| self.is_new(cause));
        if !is_new || !trial.failure_counts() {
            return Ok(false);
        }
        let has_leftovers = self.leftovers.explain(attempts, trial)?;
        if has_leftovers {
            trial.comes_from_leftovers = true;
            attempts.assess(trial);
        }
        Ok(has_leftovers)
    }

    /// Returns whether `trial` is the run that stands for failures of this `kind` from now on, and notes that.
    fn claim(&self, kind: &FailureKind, attempts: &Attempts<'_>, trial: &Trial) -> bool {
        if !self.examined.claim(kind, attempts, trial) {
            return false;
        }
        if kind.counts {
            return true;
        }
        // The subtests of one test often run the same code, so only one of them examines a failure that does not count.
        self.effort.add_excused(&kind.cause, attempts.run.test)
    }

    /// Whether to spend more runs on the failure of `trial`, which has this root `cause`. They are not spent on a failure
    /// that the user has accepted, or whose bug another test has already explained.
    fn is_worth_experiments(&self, cause: &Cause, run: &Run<'_>, trial: &Trial) -> bool {
        if !self.examines.load(Relaxed) {
            return false;
        }
        // After a time limit, every attempt would wait for it again.
        if matches!(trial.outcome.end, End::TookTooLong(_) | End::Interrupted) {
            return false;
        }
        // A test that is too busy to simulate first needs the time for a run in real time.
        let is_only_slowed = shown_by(cause, &trial.outcome) == Shown::SlowedFailure && !self.has_passed.load(Relaxed);
        if is_only_slowed {
            return false;
        }
        // A scenario is shrunk even then, because its own steps are what a reader has to follow.
        let is_explained_elsewhere = self.effort.is_explained(cause, run.binary, run.test) && !trial.is_scenario();
        let is_known = is_explained_elsewhere || self.is_accepted(cause);
        let is_duplicate = is_known && trial.failure_counts() && run.others.is_empty();
        !is_duplicate
    }
}

/// Splits `plan` into the setup of `run`, which has the rules that stay, and the injections that experiments vary.
fn separate_setup(run: &Run<'_>, seed: u64, plan: Vec<Injection>) -> (Setup, Vec<Injection>) {
    let (base, injections) = plan.into_iter().partition(|it| {
        let makes_all_choices_of_kind = it.is_choice() && it.rule.at.is_none();
        makes_all_choices_of_kind || it.is_census()
    });
    let test = run.test.map(str::to_owned);
    let setup = Setup { seed, base, test, others: run.others.to_vec(), shuffle: run.shuffle, ..Setup::default() };
    (setup, injections)
}

/// Whether a command has succeeded without any sign of a trace.
fn passed_without_trace(outcome: &Outcome) -> bool {
    let is_silent = outcome.reports.is_empty() && outcome.unreadable.is_none() && outcome.unrecorded.is_empty();
    outcome.end == End::Status(0) && is_silent
}

/// Returns the verdict on a run that no report will show, so that it needs no schedule. The search only counts it.
fn unsaved(trial: &Trial, mut note: Provocation) -> Verdict {
    note.has_faults = trial.delays() > 0;
    note.outline = trial.scenario();
    note.clarity = trial.clarity();
    let beside = trial.beside.iter().map(|failed| failed.cause.clone()).collect();
    Verdict { provocation: note, beside, ..Verdict::default() }
}

/// Counts the injections of a first execution, and notes whether its command has failed.
fn note_before_shrinking(trial: &Trial) -> Provocation {
    Provocation {
        injected: trial.delays(),
        preempted: trial.fired.iter().filter(|it| it.exact.is_preemption()).count(),
        failed_at_first: causes::is_failure(trial.outcome.end),
        ..Provocation::default()
    }
}
