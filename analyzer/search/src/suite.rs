//! The search of a suite: each test gets a search of its own, and a share of the time.

mod agenda;
mod batch;
mod beside;
mod failures;
pub(crate) mod focus;
mod gaps;
mod jobs;
pub mod lost;
pub(crate) mod memory;
mod observations;
mod options;
mod plain;
mod race;
mod results;
pub mod rules;
mod scenarios;
pub(crate) mod sightings;
mod step;
mod stopped;
mod survey;
mod suspects;
pub mod test;
mod together;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use std::{fs, mem};

use peerscope_explore::aim::Aim;
use peerscope_explore::scenario::kinds::{self, FaultKind};
use peerscope_explore::search::Means;
use peerscope_explore::shares::{Ending, Grant, Shares, Turn};
use peerscope_explore::steering;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::Error;
use peerscope_run::go::{NO_GO_FILES, map_reduce, subtests};
use peerscope_run::outcome::Outcome;
use peerscope_run::target::{Sharing, Target, TestId};

use self::focus::Relation;
use self::lost::Loss;
use self::memory::Remembered;
use self::step::Step;
use self::survey::Surveys;
use self::test::{Role, Searched};
use super::campaign::{Campaign, Done, Job, Next, Strategy};
use super::experiment::effort::Effort;
use super::identity::is_of_test;
use super::judge::Policy;
use super::judge::account::{Account, Weight};
use super::judge::inquiry::Situation;
use super::judge::test::TestResult;
use super::provoker::Provoker;
use super::saved::{self, Examination, Saved};
use crate::parallel::lock;
use crate::report::escape::quoted;

pub(crate) use self::options::{OnFailure, Options};

pub struct Suite<'t> {
    target: &'t dyn Target,
    options: Options,
    /// The failures to try early in their tests.
    saved: Vec<Aim>,
    /// By the target's clock.
    begin: Duration,
    /// How long the builds before the search have taken.
    time_of_builds: Duration,
    /// When the current phase ends.
    end: Mutex<Duration>,
    effort: Arc<Effort>,
    state: Mutex<State>,
}

pub struct State {
    /// In the order of the target's list, with subtests at the end. `shares` has the same order.
    pub tests: Vec<Searched>,
    pub(crate) shares: Shares,
    /// What the runs could not check.
    pub gaps: Account,
    detectors: gaps::DetectorGaps,
    rules: rules::RuleGaps,
    /// The number of runs so far, which names their directories.
    begun: usize,
    /// By binary.
    surveys: BTreeMap<Option<usize>, Surveys>,
    /// The runs in progress, by their directories.
    open: BTreeMap<PathBuf, Open>,
}

/// A run in progress, with indexes into [`State::tests`].
#[derive(Default)]
struct Open {
    test: usize,
    /// The tests that have run at the same time.
    neighbors: BTreeSet<usize>,
    /// Those of its plan, which a run that is refused does not return.
    faults: BTreeSet<FaultKind>,
}

impl State {
    fn position(&self, binary: Option<usize>, name: &str) -> Option<usize> {
        self.tests.iter().position(|test| test.id.binary == binary && test.id.name.as_deref() == Some(name))
    }

    fn begin(&mut self, test: usize, job: &Job) {
        let mut neighbors = BTreeSet::new();
        for other in self.open.values_mut().filter(|other| other.test != test) {
            other.neighbors.insert(test);
            neighbors.insert(other.test);
        }
        let faults = job.plan.as_ref().map(|plan| kinds::in_plan(&plan.injections)).unwrap_or_default();
        self.open.insert(job.folder.clone(), Open { test, neighbors, faults });
    }
}

impl<'t> Suite<'t> {
    /// The time begins now.
    pub fn new(target: &'t dyn Target, mut tests: Vec<TestId>, saved: &[Saved], options: Options) -> Suite<'t> {
        let saved = saved::aims(saved, target.session());
        let state = State {
            tests: Vec::new(),
            shares: Shares::new(options.time, options.workers),
            gaps: Account::default(),
            detectors: gaps::DetectorGaps::default(),
            rules: rules::RuleGaps::default(),
            surveys: BTreeMap::new(),
            open: BTreeMap::new(),
            begun: 0,
        };
        let effort = options.effort(&tests).into();
        tests.sort_by_cached_key(|id| options.memory.of(id).map(|it| (it.runs, it.cost)).unwrap_or_default());
        // The first run of doc tests costs no time of the search, so it must not wait for long first runs.
        // MadRaft has its services in the same binary, and their tests take much longer.
        tests.sort_by_key(|id| {
            let has_failed = saved.iter().any(|aim| is_of_test(aim, id, target));
            (!id.is_doc_tests(), !has_failed, id.is_scenario(), !scenarios::is_key(id), id.module() != "raft::tests")
        });
        let suite = Suite {
            target,
            saved,
            effort,
            end: Mutex::default(),
            begin: target.now(),
            time_of_builds: target.session().time_of_builds(),
            state: Mutex::new(state),
            options,
        };
        tests.into_iter().for_each(|id| suite.add(&mut suite.state(), id, 1.0, None));
        suite.update_scenarios(&mut suite.state());
        suite
    }

    /// Searches until the time is over, or no test needs another run.
    pub fn search(&self, on_overdue: &dyn Fn()) -> Result<(), Error> {
        for (only_first, time) in [(true, self.options.first_runs), (false, self.options.time)] {
            self.state().shares.only_first = only_first;
            *lock(&self.end) = self.target.now() + time;
            let workers = self.options.workers;
            let campaign = Campaign::new(self.target).workers(workers).suspending(workers + tuning::SUSPENDED);
            campaign
                .until(if only_first { self.end() } else { self.stop() })
                .stopped_at(if only_first { Duration::MAX } else { self.stop() })
                .run(self, on_overdue)?;
        }
        Ok(())
    }

    /// Adds this search to the memory. Call it once.
    pub fn remember(&self) {
        let state = self.state();
        let tests = state.tests.iter().zip(&state.shares.tests).filter(|(test, _)| test.role == Role::Test);
        let searched = tests.map(|(test, share)| {
            let remembered = Remembered {
                runs: test.verdict().runs,
                cost: share.usual().or(share.too_short).unwrap_or_default(),
                position: test.position,
                tried: test.provoker.search().tried(),
            };
            (&test.id, remembered)
        });
        self.options.memory.add(&Vec::from_iter(searched));
    }

    /// Returns the time until the search ends, or `None` before that time has begun.
    pub fn left(&self) -> Option<Duration> {
        (!self.state().shares.only_first).then(|| self.end().saturating_sub(self.target.now()))
    }

    /// The results so far. No run can begin or end while they are locked.
    pub fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    /// The same, with a verdict for the tests that needed more runs.
    pub(crate) fn conclude(&self) -> MutexGuard<'_, State> {
        let mut state = self.state();
        state.release_held();
        let State { tests, gaps, open, rules, detectors, .. } = &mut *state;
        gaps.add_lesser(rules.gaps());
        for (rule, text) in rules.unchecked() {
            gaps.add(Weight::Unchecked(format!("rule `{rule}`")), text);
        }
        detectors.enter(gaps);
        for (folder, Open { test, .. }) in open.iter() {
            let (name, folder) = (&tests[*test].id, quoted(folder));
            let text = format!("the last run of {name}, whose check had not finished; see `peerscope check {folder}`");
            gaps.add(Weight::Lesser, text);
            tests[*test].history.has_unchecked_run = true;
        }
        gaps.add_lesser(self.options.separates_race.then(|| race::merge(tests)).flatten());
        gaps.add_lesser(beside::gaps(tests));
        failures::leave_failures_to_subtests(tests);
        gaps.add_lesser(tests.iter().filter_map(batch::gap));
        let ours = tests.iter().filter(|test| test.id.is_scenario());
        gaps.add_lesser(ours.filter_map(|test| scenarios::gap(tests, test)));
        // An entry with the race detector only repeats some runs of its test.
        for test in tests.iter().filter(|test| test.role == Role::Test) {
            test.lost.enter_lost_faults(&test.id, test.has_nodes(), gaps);
            if test.has_nodes() && test.result() == TestResult::Passed {
                test.lost.enter_untried_faults(&test.id, gaps);
            }
        }
        state
    }

    /// Takes the first run of each failure that counts out of the results.
    pub(crate) fn take_failures(&self) -> Vec<(Done, Examination)> {
        let mut all = Vec::new();
        for test in self.conclude().tests.iter_mut().filter(|it| it.result().is_failure() && it.stub().is_none()) {
            for done in mem::take(&mut test.ledger.failures) {
                let examination = test.sightings.examination(&done.verdict);
                all.push((done, examination));
            }
        }
        all
    }

    pub fn elapsed(&self) -> Duration {
        self.target.now() - self.begin
    }

    /// Returns when no more runs begin, apart from those that a failure still needs.
    fn end(&self) -> Duration {
        *lock(&self.end)
    }

    fn is_over(&self) -> bool {
        self.target.now() >= self.end() || self.target.session().is_interrupted()
    }

    /// Returns when all runs are stopped.
    fn stop(&self) -> Duration {
        self.end() + self.options.time.mul_f64(tuning::OVERTIME_SHARE)
    }

    fn provoker(&self, test: &TestId) -> Arc<Provoker> {
        let own = |all: &[Aim]| Vec::from_iter(all.iter().filter(|aim| is_of_test(aim, test, self.target)).cloned());
        let saved = own(&self.saved);
        let spares_stubs = self.options.leaves_out_stubs && test.name.is_some() && saved.is_empty();
        let provoker = self.new_provoker().knowing(saved).sharing(self.effort.clone(), own(&self.options.accepted));
        Arc::new(if spares_stubs { provoker.sparing_stubs() } else { provoker })
    }

    fn new_provoker(&self) -> Provoker {
        let policy = Policy::Survive(self.options.pause);
        Provoker::new(
            self.target.session(),
            policy,
            Means::Both,
            steering::Strategy::Steered,
            self.options.faults.clone(),
        )
    }

    fn add(&self, state: &mut State, id: TestId, weight: f64, guess: Option<Duration>) {
        let saved = self.saved.iter().enumerate().filter(|(_, aim)| is_of_test(aim, &id, self.target));
        let steps = [Step::First].into_iter().chain(saved.map(|(index, _)| Step::Saved(index))).collect();
        let relation = self.options.focus.as_ref().map_or(Relation::RunsFunction, |focus| focus.of_name(&id));
        let mut test = Searched::new(id.clone(), steps, self.provoker(&id)).with(relation);
        // The search itself tries other seeds, and keeps apart the tests that use files.
        test.situation = Situation {
            is_isolated: test.id.name.is_some() && self.target.sharing() != Sharing::Never,
            has_plain_build: self.target.session().is_go(),
            // Such a run would lack the steps of a scenario.
            can_run_in_real_time: !id.is_scenario(),
            repeats_in_real_time: self.options.has_plain_runs,
            ..Situation::default()
        };
        state.shares.add(weight * relation.weight(), guess);
        if !self.target.session().options.simulate {
            test.refused(Step::First, map_reduce::REASON.into(), false);
            state.shares.tests[state.tests.len()].is_exclusive = true;
        }
        if let Some(earlier) = self.options.memory.of(&id) {
            let start = &mut state.surveys.entry(id.binary).or_default().earlier_start;
            *start = start.iter().copied().chain((earlier.runs > 0).then_some(earlier.cost)).min();
            test.position = earlier.position;
            test.provoker.search().resume(&earlier.tried);
            state.shares.tests[state.tests.len()].earlier_runs = earlier.runs;
        }
        state.tests.push(test);
    }

    /// Plans a directed run if a run that `took` so long has missed a saved failure. An edit moves its exact schedule.
    fn follow_saved(&self, state: &mut State, index: usize, step: Step, took: Duration) {
        let (saved, runs) = match step {
            Step::Saved(saved) => (saved, 1),
            Step::Near(saved, runs) => (saved, runs + 1),
            _ => return,
        };
        let time = self.options.time.mul_f64(tuning::NEAR_SHARE / self.saved.len() as f64);
        let has_recurred =
            state.tests.iter().flat_map(|it| &it.ledger.failures).any(|it| it.verdict.is(&self.saved[saved]));
        if !has_recurred && u64::from(runs) <= tuning::NEAR_RUNS.min(self.options.most_runs) && took * runs < time {
            state.tests[index].steps.push_back(Step::Near(saved, runs));
        }
    }

    fn announce(&self, state: &State) {
        let Some(on_failure) = &self.options.on_failure else { return };
        let is_certain = |test: &&Searched| {
            test.result().is_failure()
                && test.stub().is_none()
                && !test.awaits_control()
                && test.next_opinion().is_none()
        };
        for test in state.tests.iter().filter(|test| !test.ledger.failures.is_empty()).filter(is_certain) {
            test.ledger.failures.iter().for_each(|done| on_failure(&test.id, &done.verdict));
        }
    }

    /// Passes on to the shares what the test at `index` needs next.
    fn update(&self, state: &mut State, index: usize) {
        match state.tests[index].role {
            Role::Group => return self.update_group(state, index),
            Role::Batch | Role::Plain | Role::Whole => return,
            Role::Test | Role::Race => {}
        }
        let test = &state.tests[index];
        if let Some(line) = test.stub() {
            // A single test may have reached that line by chance.
            let same =
                Vec::from_iter((0..state.tests.len()).filter(|it| state.tests[*it].stub().as_ref() == Some(&line)));
            let most_runs = tuning::RUNS_BEFORE_OPINION.min(self.options.most_runs);
            let is_settled = same.len() > 1 || test.is_settled(most_runs);
            same.into_iter().for_each(|other| state.shares.tests[other].is_settled = is_settled);
            return;
        }
        // Each run of doc tests compiles them again.
        let is_minor = test.id.is_doc_tests() && state.tests.len() > 1;
        let most_runs = self.options.most_runs.min(if is_minor { tuning::FEW_RUNS } else { u64::MAX });
        let has_enough = test.runs() >= tuning::RUNS_BEFORE_OPINION.min(self.options.most_runs) || !test.has_choices;
        let (test, share) = (&mut state.tests[index], &mut state.shares.tests[index]);
        let is_due = has_enough || share.spent > self.options.time.mul_f64(tuning::SHARE_BEFORE_OPINION);
        if is_due && test.steps.is_empty() {
            test.steps.extend(test.next_opinion().map(Step::Opinion));
        }
        test.repeat_early_failures();
        share.is_urgent = test.runs() > 0 && !test.steps.is_empty() || test.next_opinion().is_some();
        share.is_exclusive |= test.real_time.is_some() || test.steps.front().is_some_and(|step| step.is_in_real_time());
        share.is_settled = test.is_settled(most_runs);
        share.has_failed = !test.ledger.failures.is_empty() && !test.fails_only_in_plain_runs();
    }
}

impl Strategy for Suite<'_> {
    type Key = (Turn, Step, Duration, PathBuf);

    fn next(&self, _: usize) -> Result<Next<Self::Key>, Error> {
        let (mut state, now) = (self.state(), self.target.now());
        if self.options.until_failure && state.tests.iter().any(Searched::has_certain_failure) {
            return Ok(Next::End);
        }
        let State { tests, shares, .. } = &mut *state;
        let grant = if now < self.end() { shares.next(self.end() - now) } else { None };
        let is_owed = |index: usize| matches!(tests[index].steps.front(), Some(Step::Suspected | Step::Beside(_)));
        let turn = match grant.or_else(|| shares.overtime(self.stop().saturating_sub(now), is_owed)) {
            Some(Grant::Start(turn)) => turn,
            Some(Grant::Resume(number, end)) => return Ok(Next::Resume(number, end)),
            None => return Ok(Next::Wait),
        };
        state.begun += 1;
        let number = state.begun;
        if let Some(job) = self.survey(&mut state, turn.test, number) {
            state.begin(turn.test, &job);
            return Ok(Next::Run((turn, Step::Survey, now, job.folder.clone()), job.into()));
        }
        let test = &mut state.tests[turn.test];
        let step = test.next_step();
        let mut job = self.job(test, step, turn.limit, number);
        if let Some(plan) =
            job.plan.as_mut().filter(|_| test.is_scenario() && matches!(step, Step::First | Step::Search))
        {
            plan.injections.extend(scenarios::steps(&state.tests, &state.tests[turn.test], plan.seed));
        }
        scenarios::note_steps(&mut state.tests[turn.test], job.plan.as_ref().map_or(&[], |plan| &plan.injections));
        let is_timed = matches!(step, Step::Repeat | Step::Overlong) && state.tests[turn.test].runs() > 0;
        if let Some(usual) = state.shares.tests[turn.test].usual().filter(|_| is_timed) {
            job.fail_after(tuning::hang_time(usual));
        }
        if matches!(step, Step::Together | Step::Batch | Step::Plain) {
            match step {
                Step::Batch => self.fill_batch(&mut state, turn.test, &mut job),
                Step::Plain => self.fill_plain(&mut state, turn.test, &mut job),
                _ => self.fill(&mut state, turn.test, &mut job),
            }
            if job.test.is_none() || job.others.is_empty() && step != Step::Plain {
                state.shares.end(turn, Ending::Other, Duration::ZERO, Duration::ZERO);
                state.shares.tests[turn.test].is_settled = true;
                drop(state);
                return self.next(number);
            }
        }
        state.begin(turn.test, &job);
        Ok(Next::Run((turn, step, now, job.folder.clone()), job.into()))
    }

    fn slice(&self, (turn, step, ..): &Self::Key) -> Option<Duration> {
        if *step == Step::Survey { None } else { turn.slice }
    }

    fn suspend(&self, (turn, _, _, folder): &Self::Key, number: usize, used: Duration) -> bool {
        let mut state = self.state();
        let test = &state.tests[turn.test];
        let can_split =
            test.id.name.is_some() && !test.has_listed && !test.is_subtest() && folder.join(subtests::FILE).exists();
        if can_split && used > self.options.time.mul_f64(tuning::SHARE_BEFORE_SUBTESTS) && !state.shares.only_first {
            return false;
        }
        state.shares.suspend(turn.test, number, used);
        self.add_plain(&mut state, turn.test);
        true
    }

    fn finished(&self, (turn, step, begin, folder): Self::Key, done: Result<Done, Error>) -> Result<(), Error> {
        let mut state = self.state();
        let used = (self.target.now() - begin).saturating_sub(done.as_ref().map_or(Duration::ZERO, |it| it.suspended));
        if step == Step::Survey {
            let binary = state.tests[turn.test].id.binary;
            state.surveys.entry(binary).or_default().is_running = false;
        }
        let Open { neighbors, faults, .. } = state.open.remove(&folder).unwrap_or_default();
        let neighbors = Vec::from_iter(neighbors);
        let mut took = done.as_ref().map_or(used, |done| done.took);
        // The clock stands still during the first run of doc tests, but not during the next.
        if state.tests[turn.test].id.is_doc_tests() && state.tests[turn.test].runs() == 0 {
            took += self.target.session().time_of_builds() - self.time_of_builds;
        }
        let (ending, is_kept) = match done {
            Ok(Done { outcome: Outcome { build_failure: Some(messages), .. }, .. }) => {
                let test = &mut state.tests[turn.test];
                // A Go package may have nothing but a test with nodes, which is built only for a simulation.
                let is_fallback = step == Step::Repeat && self.target.session().options.simulate;
                if !is_fallback || !messages.0.contains(NO_GO_FILES) {
                    return Err(Error::Build(messages.0));
                }
                test.obstacle = test.lacks_simulation();
                (Ending::Other, false)
            }
            Ok(done) => {
                let (ending, discarded) = self.learn(&mut state, (turn.test, step), done, neighbors);
                (ending, discarded.is_none())
            }
            Err(Error::Refused(cause)) if step == Step::Plain => {
                state.gaps.add(Weight::Lesser, cause);
                state.shares.tests[turn.test].is_settled = true;
                (Ending::Other, false)
            }
            Err(Error::Refused(cause)) if step != Step::First && state.tests[turn.test].id.is_doc_tests() => {
                state.gaps.add(Weight::Lesser, format!("further runs of the doc tests: {cause}"));
                state.tests[turn.test].obstacle = Some(cause);
                (Ending::Other, false)
            }
            Err(Error::Refused(cause)) => {
                let test = &mut state.tests[turn.test];
                let loss = Loss::Refused(cause.clone());
                if test.refused(step, cause, self.target.sharing() != Sharing::Never) {
                    state.shares.restart(turn.test);
                } else if test.obstacle.is_none() && step.tests_alone() {
                    test.lost.add(loss, &faults);
                }
                (Ending::Other, false)
            }
            Err(error) => return Err(error),
        };
        state.shares.end(turn, ending, took, used);
        if step == Step::First {
            self.add_race(&mut state, turn.test);
        }
        self.follow_saved(&mut state, turn.test, step, took);
        self.update(&mut state, turn.test);
        self.announce(&state);
        self.update_scenarios(&mut state);
        if matches!(step, Step::First | Step::Survey) || step == Step::Repeat && state.tests[turn.test].runs() == 1 {
            self.add_group(&mut state, turn.test);
            self.add_plain(&mut state, turn.test);
        }
        drop(state);
        if !is_kept {
            let _ = fs::remove_dir_all(folder);
        }
        Ok(())
    }
}
