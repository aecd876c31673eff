//! Executes one plan, shrinks its failure, and saves the schedule of that.

mod stubs;

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::explain::{self, MAX_DECIDING};
use peerscope_explore::fairness::Baseline;
use peerscope_explore::network::Fault;
use peerscope_explore::plan::Injection;
use peerscope_explore::schedule::{self, DrawnAs};
use peerscope_explore::search::{Means, Search};
use peerscope_explore::steering::Strategy;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;
use peerscope_run::outcome::Outcome;
use peerscope_run::session::Session;
use peerscope_run::simulation::replay::Replay;
use peerscope_run::simulation::{digest, earlier};
use peerscope_run::supervisor::End;
use peerscope_run::target::{Run, Target};

use super::causes::{self, Cause};
use super::experiment::attempts::Attempts;
use super::experiment::effort::{self, Effort};
use super::experiment::leftovers::Leftovers;
use super::experiment::trial::{Setup, Trial};
use super::experiment::{Claim, story};
use super::identity::Sought;
use super::judge::Policy;
use super::judge::run::Judge;
use super::provoker::stubs::Stubs;
use super::schedules::{self, SCHEDULE};
use super::verdict::{Provocation, Verdict};
use crate::parallel::lock;
use crate::report::twin::{self, Precision};
use crate::vocabulary::Kind;

/// A schedule with more arrivals than this has one entry for each line instead.
const MAX_ARRIVALS: usize = 200;
/// How many entries of a schedule a report shows.
const SHOWN: usize = 5;

const NOTHING_TO_DELAY: &str = "--provoke has nothing to delay, because the command recorded no trace; in Rust, use the \
    locks, channels and tasks of the peerscope crate; add `--go always` if the command builds Go code";

/// What the runs of one search share.
pub struct Provoker {
    search: Mutex<Search>,
    /// Only the first failure of each cause is shrunk; once among those that count, and once among the others.
    examined: Mutex<BTreeMap<(Cause, bool), Examined>>,
    /// The lines whose unsynced changes have been shown to cause failures.
    lost_writes: Mutex<Vec<String>>,
    leftovers: Leftovers,
    stubs: Mutex<Stubs>,
    pub judge: Judge,
    has_passed: AtomicBool,
    /// Whether failures are shrunk and explained.
    examines: AtomicBool,
    effort: Arc<Effort>,
    /// The failures that need no explanation.
    accepted: Vec<Aim>,
    /// Whether a failure that a seed has by itself is replaced by one that needs preemptions, which say where it lies.
    needs_schedule: bool,
    /// Whether the caller only wants the outcome of the first execution.
    is_screening: bool,
}

/// How often a failure has been shrunk, and what would be worth doing that again.
#[derive(Default)]
struct Examined {
    times: u32,
    /// Whether its cause is still unknown, or not exact.
    is_open: bool,
    /// Whether there was no time to find its cause. A run with few injections needs less.
    was_too_large: bool,
    /// A run with pauses of up to this length improves on its margin.
    shorter_ns: Option<u64>,
    /// A scenario improves on its story if it has fewer lines than this.
    story_length: usize,
}

/// The execution that stands for a run.
pub struct Executed {
    pub outcome: Outcome,
    pub verdict: Verdict,
    /// How long the first execution took.
    pub(crate) took: Duration,
    pub setup: Setup,
}

impl Provoker {
    /// `means` applies to a simulation. In real time there are only delays.
    pub fn new(session: &Session, policy: Policy, means: Means, strategy: Strategy, faults: Vec<Fault>) -> Provoker {
        let means = if session.options.simulate { means } else { Means::Delays };
        let search = Mutex::new(Search::new(means, strategy).with_faults(faults));
        let effort = Effort::new(effort::LONGEST, Duration::MAX).into();
        Provoker {
            search,
            examined: Mutex::default(),
            lost_writes: Mutex::default(),
            leftovers: Leftovers::default(),
            stubs: Mutex::default(),
            judge: Judge::new(policy),
            has_passed: false.into(),
            examines: true.into(),
            effort,
            accepted: Vec::new(),
            needs_schedule: false,
            is_screening: false,
        }
    }

    /// Counts these saved failures, even if its own policy would not.
    pub fn knowing(mut self, saved: Vec<Aim>) -> Provoker {
        self.judge.saved = saved;
        self
    }

    /// For tests whose failures have had their second opinions.
    pub fn assuming_flaky(self) -> Provoker {
        self.assume_passing();
        self
    }

    pub(crate) fn assume_passing(&self) {
        self.has_passed.store(true, Relaxed);
    }

    /// Reports a failure with the preemptions that bring it about, even if a seed has had it without any.
    pub fn locating(self) -> Provoker {
        Provoker { needs_schedule: true, ..self }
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
        Provoker { effort: Effort::new(time.min(effort::LONGEST), Duration::MAX).into(), ..self }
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

    /// For a version of the code that is meant to fix these failures.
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

    /// For a search of at most this many runs.
    pub fn limited(mut self, runs: usize) -> Provoker {
        if let Ok(search) = self.search.get_mut() {
            search.limit(runs as u64);
        }
        self
    }

    /// Returns the plan of the run at this position in the search of one test.
    pub fn plan(&self, position: u64, seed: u64) -> Vec<Injection> {
        let shorter_ns = lock(&self.examined).values().filter_map(|it| it.shorter_ns).min();
        self.search().plan_in_turns(position, seed, self.judge.policy.pause_ns(), shorter_ns)
    }

    /// Whether another run with this failure would be examined for a better cause.
    pub(crate) fn wants_again(&self, cause: &Cause) -> bool {
        lock(&self.examined).get(&(cause.clone(), true)).is_some_and(|it| it.is_open)
    }

    /// Whether no earlier run has failed with this root cause, and it is not accepted.
    fn is_unseen(&self, cause: &Cause) -> bool {
        let (detector, src) = cause.finding();
        let is_accepted = self.accepted.iter().any(|aim| aim.is_same(detector, src));
        !is_accepted && !lock(&self.examined).contains_key(&(cause.clone(), true))
    }

    /// Whether the failure of `trial` is to be shrunk now.
    fn claim(&self, kind: &(Cause, bool), trial: &Trial) -> bool {
        let mut all = lock(&self.examined);
        let examined = all.entry(kind.clone()).or_default();
        let is_shorter = examined.shorter_ns.is_some_and(|ns| trial.paused_ns() <= ns)
            || trial.story_length() < examined.story_length;
        let is_small = examined.was_too_large && (1..=MAX_DECIDING).contains(&trial.fired.len());
        let is_due = examined.times == 0 || is_shorter || is_small || examined.is_open && self.has_passed.load(Relaxed);
        if is_due {
            *examined = Examined { times: examined.times + 1, ..Examined::default() };
        }
        is_due
    }

    /// Executes `run` with `plan` in the empty directory `folder`. Leaves the execution that it returns there.
    ///
    /// If the run has several bugs, it is examined for the one that is `sought`, or else for a new one.
    pub fn execute(
        &self,
        target: &dyn Target,
        folder: &Path,
        run: &Run<'_>,
        seed: u64,
        plan: Vec<Injection>,
        sought: Option<&Sought>,
    ) -> Result<Executed, Error> {
        let experiment = Run { slice: None, is_experiment: true, ..*run };
        let (baseline, begin, runs) = (Baseline::default(), target.now(), Cell::default());
        let drawn_as = match sought {
            // A run with another seed is not meant to repeat any draw.
            Some(Sought::Known(aim)) if aim.seed == seed => &aim.drawn_as,
            _ => &DrawnAs::default(),
        };
        let mut attempts = Attempts {
            judge: &self.judge,
            has_passed: &self.has_passed,
            limit: self.effort.limit().min(effort::LONGEST),
            target,
            folder,
            run,
            drawn_as,
            subject: None,
            baseline,
            begin,
            runs,
            probed: Default::default(),
            log: &Default::default(),
        };
        let is_base = |it: &Injection| it.is_choice() && it.rule.at.is_none() || it.is_census();
        let (base, plan): (Vec<_>, Vec<_>) = plan.into_iter().partition(is_base);
        let (test, others) = (run.test.map(str::to_owned), run.others.to_vec());
        let mut trial =
            attempts.execute(&Setup { seed, base, test, others, shuffle: run.shuffle, watch: None }, &plan)?;
        let took = target.now() - begin;
        attempts.run = &experiment;
        if self.is_screening {
            return Ok(Executed { outcome: trial.outcome, verdict: Verdict::default(), took, setup: trial.setup });
        }
        if trial.outcome.end != End::Interrupted {
            trial.traces().for_each(|(trace, report)| self.search().learn(trace, report));
        }
        if trial.outcome.end != End::Interrupted || trial.failed.is_some() {
            lock(&self.stubs).add(&trial);
        }
        let is_spared = self.stub().is_some();
        let Outcome { end, reports, unreadable, unrecorded, .. } = &trial.outcome;
        let is_silent = reports.is_empty() && unreadable.is_none() && unrecorded.is_empty();
        if *end == End::Status(0) && is_silent && !target.session().is_go() {
            let _ = fs::remove_dir_all(folder);
            return Err(Error::Other(NOTHING_TO_DELAY.into()));
        }
        let preempted = trial.fired.iter().filter(|it| it.exact.is_preemption()).count();
        let mut note = Provocation { injected: trial.delays(), preempted, ..Provocation::default() };
        note.failed_at_first = causes::is_failure(trial.outcome.end);
        let mut beside = trial.counting_causes();
        let has_sought = sought.is_some_and(|sought| trial.prefer(|cause| sought.is(cause)));
        if !has_sought {
            trial.prefer(|cause| self.is_unseen(cause));
        }
        attempts.subject = trial.cause().cloned();
        if trial.failed.is_some() && !trial.counts() && run.others.is_empty() {
            attempts.control(&mut trial)?;
        }
        let is_new =
            |trial: &Trial| trial.cause().is_some_and(|it| !lock(&self.examined).contains_key(&(it.clone(), true)));
        if is_new(&trial) && !trial.counts() {
            attempts.isolate_delay(&mut trial)?;
        }
        let has_leftovers =
            !is_spared && is_new(&trial) && trial.counts() && self.leftovers.explain(&attempts, &trial)?;
        if has_leftovers {
            trial.fails_only_on_used_date = true;
            attempts.assess(&mut trial);
        }
        let Some(cause) = trial.cause().cloned() else {
            let verdict = Verdict { provocation: note, ..Verdict::default() };
            return Ok(Executed { outcome: trial.outcome, verdict, took, setup: trial.setup });
        };
        attempts.subject = Some(cause.clone());
        let kind = (cause, trial.counts());
        note.shrunk = !is_spared && self.claim(&kind, &trial) && (kind.1 || self.effort.add_excused(&kind.0, run.test));
        let (detector, src) = kind.0.finding();
        let is_known = self.effort.is_explained(&kind.0, run.binary, run.test) && !trial.is_scenario()
            || self.accepted.iter().any(|aim| aim.is_same(detector, src));
        // After a time limit, every attempt would wait for it again.
        let is_duplicate = is_known && trial.counts() && run.others.is_empty();
        let is_repeatable = note.shrunk
            && self.examines.load(Relaxed)
            && !has_leftovers
            && !is_duplicate
            && !matches!(trial.outcome.end, End::TookTooLong(_) | End::Interrupted);
        let was_excused = lock(&self.examined).contains_key(&(kind.0.clone(), false));
        let claim = if is_repeatable { self.examine(&mut attempts, &mut trial, &kind)? } else { None };
        let (mut lost_write, mut unsynced) = (None, None);
        if is_repeatable {
            let proved = lock(&self.lost_writes).clone();
            (lost_write, unsynced) = attempts.find_lost_write(&trial, &proved)?.unzip();
            lock(&self.lost_writes).extend(lost_write.iter().map(|write| write.src.clone()));
            note.lacked_time = attempts.is_out_of_time() && run.seed.is_some();
            note.within_course = attempts.try_within_course(&trial)?;
            self.effort.add(target.now() - attempts.begin, trial.counts().then_some(&kind.0), run.binary, run.test);
        }
        // Only the experiments have shown that it does not count, so the next run like it needs them too.
        if kind.1 && !trial.counts() {
            lock(&self.examined).remove(&kind);
            note.shrunk = !was_excused;
        }
        let replay = save(&attempts, &trial, &mut note, is_repeatable)?;
        if lost_write.is_some() {
            trial.outcome.reports.iter_mut().for_each(twin::remove_unknown_cause);
        }
        unsynced.iter().try_for_each(|it| it.write(folder)).map_err(Error::at(folder))?;
        if let Some(story) = &mut note.story {
            story.lost_write = lost_write;
        }
        // If the same choices can also pass, the experiments have shown nothing.
        let claim = if replay.has_passed { None } else { claim };
        let (mut deciding, support) = claim.map(|it| (it.cause, it.support)).unzip();
        note.endless_wait = endless_wait(&attempts, &trial);
        if let (Some(cause), Some(wait)) = (&mut deciding, &note.endless_wait) {
            cause.text += &format!("; in the failing run, {wait}");
        }
        deciding.iter().filter(|_| trial.counts()).try_for_each(|it| it.write(folder)).map_err(Error::at(folder))?;
        let paused_ns = trial.paused_ns();
        beside.retain(|cause| trial.cause() != Some(cause));
        let (failure, doubt) = trial.failed.map(|it| ((it.cause, it.title), it.doubt)).unzip();
        let replay = Some(replay);
        let mut verdict =
            Verdict { failure, beside, replay, provocation: note, deciding, support, paused_ns, ..Verdict::default() };
        if let Some(doubt) = doubt.flatten() {
            verdict.excuse(&doubt);
        }
        Ok(Executed { outcome: trial.outcome, verdict, took, setup: trial.setup })
    }

    /// Shrinks a failure of this `kind`, and looks for its deciding choice if that is wanted.
    fn examine(
        &self,
        attempts: &mut Attempts<'_>,
        trial: &mut Trial,
        kind: &(Cause, bool),
    ) -> Result<Option<Claim>, Error> {
        (attempts.begin, attempts.runs) = (attempts.target.now(), Cell::default());
        if trial.is_scenario() {
            // Scenarios often find several bugs, and a shorter run of each.
            attempts.limit /= 2;
            attempts.shrink_scenario(trial)?;
            lock(&self.examined).entry(kind.clone()).or_default().story_length = trial.story_length();
            return Ok(None);
        }
        if self.judge.policy.measures_margins() && kind.0.is_assertion() && !trial.profile.relies_on_detectors {
            attempts.limit = self.effort.limit();
        }
        let mut claim = attempts.examine(trial)?;
        let is_alone = trial.setup.others.is_empty();
        if is_alone && !self.judge.policy.measures_margins() {
            let is_unlocated = trial.fired.is_empty() && kind.0.is_assertion() && attempts.run.seed.is_some();
            if self.needs_schedule && is_unlocated && attempts.can_pass() {
                attempts.move_to_passing_setup(trial)?;
            }
            return Ok(None);
        }
        if let Some(Claim { cause, .. }) = &mut claim
            && is_alone
            && detector_knows_fix(&kind.0, cause, trial)
        {
            cause.remedy.clear();
        }
        let mut all = lock(&self.examined);
        all.entry((kind.0.clone(), trial.counts())).or_default().update(
            attempts,
            trial,
            claim.as_ref().map(|it| &it.cause),
        );
        Ok(claim)
    }
}

impl Examined {
    /// Notes what an examination that has found this `cause` leaves to a later one.
    fn update(&mut self, attempts: &Attempts<'_>, trial: &Trial, cause: Option<&twin::Cause>) {
        self.times = self.times.max(1);
        if !trial.counts() || self.times >= tuning::EXAMINATIONS {
            return;
        }
        let is_simulated = attempts.run.seed.is_some();
        let is_rough = cause.is_none_or(|it| it.precision > Precision::Exact && !trial.profile.relies_on_detectors);
        if !trial.setup.others.is_empty() {
            // Tests that run one after another fail in the same way each time.
            self.is_open = is_rough && is_simulated && attempts.are_at_once(trial);
        } else if attempts.is_spent(trial) || !is_simulated {
            // In real time, only a run with a delay can have a cause.
            self.was_too_large = cause.is_none();
        } else {
            self.is_open = is_rough;
            self.shorter_ns = cause.and_then(|it| it.margin_ms).map(|_| tuning::shorter_pause_ns(trial.paused_ns()));
        }
    }
}

/// A detector knows the fix for what it has proved, unless a task merely waits for what a short sleep has missed.
fn detector_knows_fix(failure: &Cause, deciding: &twin::Cause, trial: &Trial) -> bool {
    let is_wait = matches!(failure.finding().0, Some("stuck-task" | "channel-without-partner"));
    let is_sleep = |line: &String| {
        trial.traces().any(|(trace, _)| trace.events_of(&[Kind::Sleep]).any(|it| it.src() == Some(line)))
    };
    let is_missed = is_wait && !trial.profile.relies_on_detectors && deciding.limit.as_ref().is_some_and(is_sleep);
    !failure.is_assertion() && !is_missed
}

/// Describes the wait that nothing can end, if the test of a simulated `trial` has timed out on one.
fn endless_wait(attempts: &Attempts<'_>, trial: &Trial) -> Option<String> {
    let is_wanted = |cause: &&Cause| cause.is_assertion() && trial.counts() && attempts.run.seed.is_some();
    let (_, at) = trial.cause().filter(is_wanted)?.finding();
    let sources = schedules::sources(attempts.target.session().source_root());
    trial.traces().find_map(|(trace, report)| explain::endless_wait(trace, report, at, &sources))
}

/// Saves the schedule of a failure, and describes it in `note`. With `verify`, also tries whether it repeats.
fn save(attempts: &Attempts<'_>, trial: &Trial, note: &mut Provocation, verify: bool) -> Result<Replay, Error> {
    let Attempts { target, folder, run, .. } = *attempts;
    let is_exact = run.seed.is_some() && trial.fired.len() <= MAX_ARRIVALS;
    let mut plan = if is_exact { trial.by_arrival() } else { trial.by_line() };
    let injected = || plan.iter().filter(|it| !it.is_step());
    note.story = trial.story();
    note.has_faults = trial.delays() > 0;
    note.needed = injected().count();
    // A search names an order only if it has compared two runs. In a lab that is seldom possible.
    let names_orders = is_exact && (!attempts.judge.policy.measures_margins() || trial.profile.relies_on_detectors);
    note.delays =
        if names_orders { trial.describe(SHOWN) } else { injected().take(SHOWN).map(Injection::to_string).collect() };
    note.delays.dedup();
    if trial.is_scenario() && note.needed > SHOWN {
        note.delays = story::summary(&trial.lines_besides_steps());
        note.needed = note.delays.len();
    }
    plan.sort_by_key(schedule::position);
    let (setup, mut options) = (Setup { base: trial.used_base(), ..trial.setup.clone() }, Vec::new());
    if !plan.is_empty() || !setup.base.is_empty() {
        options = vec!["--schedule".into(), folder.join(SCHEDULE).into()];
        let mut schedule = attempts.schedule_of(trial, &plan, verify && trial.counts())?;
        if run.seed.is_some() && trial.counts() {
            schedule = schedule.with_digest(digest::of(&trial.outcome, trial.failed_test()));
        }
        schedules::save(folder, &schedule)?;
        if verify && trial.counts() && run.seed.is_none() {
            note.reproduced = attempts.repeat(trial, &plan)?;
        }
    } else if note.shrunk {
        // The other runs with a known cause are not reported.
        earlier::remember(target.session(), &attempts.run_of(&setup), folder, &trial.outcome, trial.failed_test());
    }
    // The search of a suite can have many failures that do not count, and needs the time.
    if !(verify && run.seed.is_some()) || !trial.counts() && attempts.judge.policy.measures_margins() {
        return Ok(Replay::new(target, &attempts.run_of(&setup), &trial.outcome, &options));
    }
    attempts.with_plan(folder, &setup, &plan, |run| {
        Replay::verified(target, run, (&trial.place, &trial.outcome), None, &options)
    })
}
