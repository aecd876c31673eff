//! The numbered runs of one search of a whole command, each in a directory of its own.
//!
//! It counts their results, and keeps the first run of each failure. `test --provoke` and `confirm` consist of these.

pub mod retry;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use std::{fs, mem};

use peerscope_explore::aim::Aim;
use peerscope_explore::choices;
use peerscope_explore::evidence::Count;
use peerscope_explore::plan::Injection;
use peerscope_run::Error;
use peerscope_run::supervisor::End;
use peerscope_run::target::{Allowance, Run, Target};

use super::campaign::{Campaign, Done, Job, Next, Plan, Sought, Strategy};
use super::causes::{self, Cause};
use super::identity;
use super::ledger::{Ledger, SetAside};
use super::provoker::Provoker;
use super::saved::Counts;
use crate::detect::finding::Severity;
use crate::parallel::lock;
use crate::report::{FindingNote, verdicts};

/// How many runs that cannot finish a tally may have for each one that does.
const MOST_SET_ASIDE: u64 = 5;

/// A run may hang if it has taken this many times as long as the others, and at least this long.
const ENDLESS_FACTOR: u32 = 20;
const ENDLESS_TIME: Duration = Duration::from_secs(5);
const LEAST_PATIENCE: Duration = Duration::from_millis(500);

/// What a run tries.
#[derive(Clone, Copy)]
pub enum Try<'a> {
    /// The next plan of the general search, on all tests.
    Search,
    /// All tests, without the simulator.
    InRealTime,
    /// The seed and the schedule of a known failure.
    Exact(&'a Aim),
    /// A directed run, with this recipe or a new one.
    Around(&'a Aim, Option<u64>),
    /// The test of a known failure, with the next seed and this plan.
    Fresh(&'a Aim, &'a [Injection]),
}

/// The results of the directed runs for one known failure.
#[derive(Clone, Default)]
pub struct Tally {
    /// The runs that failed in any way.
    pub any: Count,
    /// The runs that had this very failure. A run with another failure is not counted if that may have hidden it.
    pub same: Count,
    /// The latest time in a run at which a detector has proved the failure. A longer run would have shown it.
    proved_by_ns: Option<u64>,
    /// The recipes of the runs that failed.
    recipes: Vec<u64>,
    /// The number of events in all runs.
    pub events: usize,
    /// The runs in which the test skipped itself.
    pub(crate) skipped: u64,
    /// By detector and line, the first warning of the runs that passed without delays.
    pub warnings: BTreeMap<(&'static str, Option<String>), FindingNote>,
    /// By detector, the runs in which it has reported an error or a warning.
    pub detectors: BTreeMap<&'static str, u64>,
    /// The runs that could not finish. No count includes them.
    pub(crate) set_aside: u64,
    /// How long a run had lasted when the time was over, if that is far longer than the others.
    pub(crate) endless: Option<Duration>,
    /// How long a run has taken, on average. It is zero before the first.
    pub(crate) time_per_run: Duration,
    /// The runs behind that average. Those of an earlier command are not among them.
    timed_runs: u32,
}

impl Tally {
    /// The tally of this many `runs`, which all had the failure of `done`.
    pub(crate) fn of_certain(runs: u64, done: &Done, aim: &Aim) -> Tally {
        let count = Count { failed: runs, runs };
        Tally { any: count, same: count, proved_by_ns: proof(done, aim).map(|it| it.ts), ..Tally::default() }
    }

    /// Continues from the counts of an earlier command.
    pub(crate) fn continuing(Counts { any, same, skipped }: Counts) -> Tally {
        Tally { any, same, skipped, ..Tally::default() }
    }

    pub fn counts(&self) -> Counts {
        Counts { any: self.any, same: self.same, skipped: self.skipped }
    }

    /// Returns a tally with these `counts`, for runs that repeat the recipes which have failed here.
    pub(crate) fn for_other_version(&self, counts: Counts) -> Tally {
        Tally { recipes: self.recipes.clone(), proved_by_ns: self.proved_by_ns, ..Tally::continuing(counts) }
    }

    /// Whether so many runs could not finish that more would be no use.
    pub(crate) fn is_hopeless(&self) -> bool {
        self.set_aside > MOST_SET_ASIDE * (self.any.runs + 2)
    }

    /// Whether far more of these runs were set aside than of the `old` ones. They may be just those that would fail.
    pub(crate) fn loses_more_than(&self, old: &Tally) -> bool {
        let share = |tally: &Tally| tally.set_aside as f64 / (tally.set_aside + tally.any.runs).max(1) as f64;
        // An old version that always fails may not get as far.
        let has_old_passed = old.any.failed < old.any.runs;
        has_old_passed && self.set_aside >= MOST_SET_ASIDE && share(self) > 2.0 * share(old)
    }

    /// Whether the test skips itself in a greater share of these runs than of the `old` ones.
    pub(crate) fn skips_more_than(&self, old: &Tally) -> bool {
        self.skipped * old.any.runs.max(1) > old.skipped * self.any.runs
    }

    /// How long a run may take once another has been set aside.
    fn patience(&self) -> Duration {
        if self.timed_runs == 0 { ENDLESS_TIME } else { LEAST_PATIENCE.max(self.time_per_run * ENDLESS_FACTOR) }
    }

    fn add_time(&mut self, took: Duration) {
        self.time_per_run = (self.time_per_run * self.timed_runs + took) / (self.timed_runs + 1);
        self.timed_runs += 1;
    }

    /// Whether the `new` version needs no more runs.
    pub(crate) fn is_decided_by(&self, new: &Tally) -> bool {
        self.gone_in(new).is_some_and(|(old, new)| old.is_decided_by(new))
    }

    /// Returns the counts of these runs and of the `new` ones, if they are evidence that the failure is gone.
    ///
    /// One bug can show in several ways. If no new run has failed at all, each of those ways is evidence.
    pub(crate) fn gone_in(&self, new: &Tally) -> Option<(Count, Count)> {
        let counts = [(self.same, new.same), (self.any, new.any)];
        counts.into_iter().find(|(old, new)| self.same.failed > 0 && old.is_gone_in(*new))
    }
}

/// Returns the finding of `aim` in a failed run. A detector's finding counts wherever it is in the report, but any
/// error can lead to an assertion.
fn proof<'d>(done: &'d Done, aim: &Aim) -> Option<&'d FindingNote> {
    if !done.verdict.may_have(aim.failure.as_ref()?) {
        return None;
    }
    let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
    let is_proof = |it: &&FindingNote| done.verdict.has_failed() && !causes::is_assertion(it.detector);
    findings.filter(is_proof).find(|it| aim.is_same(Some(it.detector), it.src()))
}

/// Whether a run has had the failure of `aim`, as its root cause or beside another.
pub fn shows(done: &Done, aim: &Aim) -> bool {
    done.verdict.is(aim) || proof(done, aim).is_some()
}

pub struct Series<'t> {
    pub target: &'t dyn Target,
    pub provoker: Arc<Provoker>,
    directory: PathBuf,
    /// The options of the first run. Each later run has the next seed.
    first: Run<'static>,
    workers: usize,
    /// The limit of each search or measurement.
    most_runs: usize,
    /// Whether a directed run that cannot be simulated is counted and set aside. Otherwise it is an error.
    sets_aside: bool,
    begun: AtomicU64,
    /// How many of the runs belong to the general search.
    searched: AtomicU64,
    ledger: Mutex<Ledger>,
}

impl<'t> Series<'t> {
    pub fn new(target: &'t dyn Target, provoker: Provoker, directory: PathBuf, first: Run<'static>) -> Series<'t> {
        Series {
            target,
            provoker: Arc::new(provoker),
            directory,
            first,
            workers: 1,
            most_runs: usize::MAX,
            sets_aside: false,
            begun: AtomicU64::default(),
            searched: AtomicU64::default(),
            ledger: Mutex::default(),
        }
    }

    /// Executes this many runs at once, and at most `most_runs` in each step.
    pub fn with(self, workers: usize, most_runs: usize) -> Series<'t> {
        Series { workers, most_runs, ..self }
    }

    pub(crate) fn setting_aside(self) -> Series<'t> {
        Series { sets_aside: true, ..self }
    }

    /// Limits the time of each run.
    pub(crate) fn allowing(self, allowance: Allowance) -> Series<'t> {
        Series { first: Run { allowance: Some(allowance), ..self.first }, ..self }
    }

    pub fn begun(&self) -> u64 {
        self.begun.load(Relaxed)
    }

    pub fn searched(&self) -> u64 {
        self.searched.load(Relaxed)
    }

    pub fn ledger(&self) -> MutexGuard<'_, Ledger> {
        lock(&self.ledger)
    }

    /// Whether a run has had this known failure.
    pub(crate) fn has_shown(&self, aim: &Aim) -> bool {
        self.ledger().failures.iter().any(|done| done.verdict.is(aim))
    }

    /// Returns this known failure in words if a run has had it, even beside another root cause.
    pub(crate) fn cause_of(&self, aim: &Aim) -> Option<String> {
        let beside = |done: &Done| proof(done, aim).map(|finding| causes::named(finding).0.to_string());
        self.ledger()
            .failures
            .iter()
            .find_map(|done| if done.verdict.is(aim) { Some(done.verdict.cause()) } else { beside(done) })
    }

    /// The same for the runs whose failure does not count.
    pub(crate) fn has_excused(&self, aim: &Aim) -> bool {
        let ledger = self.ledger();
        let causes = ledger.excused.iter().filter_map(|done| done.verdict.provocation.excused_cause.as_ref());
        causes.map(Cause::finding).any(|(detector, src)| aim.is_same(detector, src))
    }

    fn seed_of(&self, index: u64) -> u64 {
        self.first.seed.unwrap_or(0).wrapping_add(index)
    }

    pub(crate) fn next_seed(&self) -> u64 {
        self.seed_of(self.begun())
    }

    pub fn job(&self, next: Try<'_>) -> Job {
        let index = self.begun.fetch_add(1, Relaxed);
        let own = self.seed_of(index);
        let aim = match next {
            Try::Search | Try::InRealTime => None,
            Try::Exact(aim) | Try::Around(aim, _) | Try::Fresh(aim, _) => Some(aim),
        };
        let is_simulated = !matches!(next, Try::InRealTime) && aim.is_none_or(|aim| aim.is_simulated);
        let (seed, test, injections) = match next {
            Try::InRealTime => (own, None, Vec::new()),
            _ if !is_simulated => (own, aim.and_then(Aim::test), aim.map(Aim::exact).unwrap_or_default()),
            Try::Search => (own, None, self.provoker.search().plan(self.searched.fetch_add(1, Relaxed), own)),
            Try::Exact(aim) => (aim.seed, aim.test(), aim.exact()),
            Try::Fresh(aim, plan) => (own, aim.test(), plan.to_vec()),
            Try::Around(aim, recipe) => {
                let mut plan = self.provoker.search().plan_around(aim, recipe.unwrap_or(own), own);
                // These also show which lines the test reaches.
                plan.extend(choices::all(own));
                plan.push(Injection::census());
                (own, aim.test(), plan)
            }
        };
        let failure = aim.and_then(|aim| aim.failure.as_ref());
        let sought = aim.map(|aim| Sought::Known(aim.clone().into()));
        Job {
            folder: self.directory.join((index + 1).to_string()),
            run: Run {
                seed: self.first.seed.and(is_simulated.then_some(seed)),
                date: if let Try::Exact(aim) = next { Some(aim.date) } else { None },
                shuffle: failure.and_then(|it| it.shuffle),
                binary: failure.and_then(|it| identity::binary_of(it, self.target)),
                ..self.first
            },
            others: failure.map_or(Vec::new(), |it| it.others.clone()),
            test: test.map(str::to_owned),
            plan: Some(Plan { provoker: self.provoker.clone(), seed, injections, sought }),
        }
    }

    /// Executes one run. Its directory stays until the run is given to [`Series::add`].
    pub fn run(&self, next: Try<'_>) -> Result<Done, Error> {
        let done = self.job(next).execute(self.target, None)?;
        // A schedule says less about its failure than the plan that found it.
        Ok(if let Try::Exact(aim) = next { Done { origin: aim.origin.clone(), ..done } } else { done })
    }

    /// As [`Series::run`]. Returns `None` if the run was set aside.
    pub(crate) fn run_or_set_aside(&self, next: Try<'_>) -> Result<Option<Done>, Error> {
        self.unless_set_aside(self.run(next))
    }

    fn unless_set_aside(&self, result: Result<Done, Error>) -> Result<Option<Done>, Error> {
        match result {
            Err(Error::Refused(why)) if self.sets_aside => {
                self.ledger().set_aside.merge(SetAside { runs: 1, first: Some(why) });
                Ok(None)
            }
            other => other.map(Some),
        }
    }

    /// Repeats `done` for another root cause that it has had. Returns `None` if the new run does not have that.
    pub fn repeat_for(&self, done: &Done, cause: &Cause) -> Result<Option<Done>, Error> {
        let index = self.begun.fetch_add(1, Relaxed);
        let seed = done.origin_seed;
        let plan = Plan::new(self.provoker.clone(), seed, done.origin.clone());
        let job = Job {
            folder: self.directory.join((index + 1).to_string()),
            run: Run { seed: done.run.seed.and(Some(seed)), echo: false, ..done.run },
            test: done.test.clone(),
            others: done.others.clone(),
            plan: Some(Plan { sought: Some(Sought::Cause(cause.clone())), ..plan }),
        };
        let repeated = job.execute(self.target, None)?;
        if repeated.verdict.root_cause() == Some(cause) {
            return Ok(Some(repeated));
        }
        let _ = fs::remove_dir_all(repeated.folder);
        Ok(None)
    }

    /// Enters a run in the ledger, and removes its files unless the report needs them.
    pub fn add(&self, done: Done) {
        let unneeded = self.ledger().enter(done);
        if let Some(done) = unneeded {
            let _ = fs::remove_dir_all(done.folder);
        }
    }

    /// Does `work`, and shows the name of that `phase` with the number of runs so far.
    pub(crate) fn showing<R>(&self, phase: &str, work: impl FnOnce() -> R) -> R {
        self.target.session().options.observer.following(|| format!("{phase}; runs: {}", self.begun()), work)
    }

    /// Searches all tests until one fails, or until the general search has had `most` runs.
    pub fn search(&self, until: Duration, most: u64) -> Result<(), Error> {
        Campaign::new(self.target).workers(self.workers).until(until).run(&Searching { series: self, most }, &|| {})
    }

    /// Directs runs at `aims` in turn, until `is_enough` holds for each one's index and tally.
    ///
    /// Every other run repeats a recipe that has led to a failure. The tallies continue from those `so_far`, if there are any.
    pub(crate) fn direct(
        &self,
        until: Duration,
        (aims, so_far): (&[Aim], &[Tally]),
        is_enough: &(dyn Fn(usize, &Tally) -> bool + Sync),
    ) -> Result<Vec<Tally>, Error> {
        let start = |index: usize| so_far.get(index).cloned().unwrap_or_default();
        let directing =
            Directing { series: self, aims, tallies: Mutex::new((0..aims.len()).map(start).collect()), is_enough };
        // Runs in real time could meet on a port or a file.
        let workers = if aims.iter().all(|aim| aim.is_simulated) { self.workers } else { 1 };
        Campaign::new(self.target).workers(workers).until(until).run(&directing, &|| {})?;
        Ok(mem::take(&mut lock(&directing.tallies)))
    }
}

struct Searching<'a> {
    series: &'a Series<'a>,
    most: u64,
}

impl Strategy for Searching<'_> {
    type Key = ();

    fn next(&self, turn: usize) -> Result<Next<()>, Error> {
        let series = self.series;
        let is_due = turn < series.most_runs && series.searched() < self.most && series.ledger().failures.is_empty();
        Ok(if is_due { Next::Run((), series.job(Try::Search).into()) } else { Next::End })
    }

    fn finished(&self, (): (), done: Result<Done, Error>) -> Result<(), Error> {
        done.map(|done| self.series.add(done))
    }
}

struct Directing<'a> {
    series: &'a Series<'a>,
    aims: &'a [Aim],
    tallies: Mutex<Vec<Tally>>,
    is_enough: &'a (dyn Fn(usize, &Tally) -> bool + Sync),
}

impl Strategy for Directing<'_> {
    /// The index of the aim, and the recipe if it is an old one.
    type Key = (usize, Option<u64>);

    fn next(&self, turn: usize) -> Result<Next<Self::Key>, Error> {
        let (tallies, count) = (lock(&self.tallies), self.aims.len().max(1));
        let open = tallies
            .iter()
            .enumerate()
            .filter(|(index, tally)| !tally.is_hopeless() && !(self.is_enough)(*index, tally));
        let Some((index, tally)) = open.cycle().nth(turn / 2 % count).filter(|_| turn < self.series.most_runs) else {
            return Ok(Next::End);
        };
        let recipe = tally.recipes.get(turn / 2 / count % tally.recipes.len().max(1)).copied();
        let recipe = recipe.filter(|_| turn.is_multiple_of(2));
        let mut job = self.series.job(Try::Around(&self.aims[index], recipe));
        // It can take long to find out that a run cannot finish. And without an allowance, one such run would stand for all.
        if self.series.ledger().set_aside.runs > 0 {
            job.run.allowance = Some(Allowance { each: tally.patience(), until: Duration::MAX });
        }
        Ok(Next::Run((index, recipe), job.into()))
    }

    fn finished(&self, (index, recipe): Self::Key, done: Result<Done, Error>) -> Result<(), Error> {
        let Some(done) = self.series.unless_set_aside(done)? else {
            lock(&self.tallies)[index].set_aside += 1;
            return Ok(());
        };
        if done.outcome.end == End::Interrupted {
            let tally = &mut lock(&self.tallies)[index];
            if done.run.allowance.is_some() && self.series.first.allowance.is_none() {
                tally.set_aside += 1;
                self.series.ledger().set_aside.runs += 1;
            } else if tally.timed_runs > 0 && done.took > ENDLESS_TIME.max(tally.time_per_run * ENDLESS_FACTOR) {
                tally.endless = Some(done.took);
            }
        } else if !done.outcome.reports.is_empty() {
            let (has_failed, aim) = (done.verdict.has_failed(), &self.aims[index]);
            let findings = done.outcome.reports.iter().flat_map(|report| &report.findings);
            let proof = proof(&done, aim);
            let is_same = done.verdict.is(aim) || proof.is_some();
            let tally = &mut lock(&self.tallies)[index];
            tally.any.add(has_failed);
            tally.add_time(done.took);
            tally.proved_by_ns = tally.proved_by_ns.max(proof.map(|it| it.ts));
            let is_complete = !has_failed || done.outcome.end == End::Status(0);
            if is_same || is_complete || tally.proved_by_ns.is_some_and(|ns| done.outcome.simulated_ns > ns) {
                tally.same.add(is_same);
            }
            tally.recipes.extend(recipe.or(done.run.seed).filter(|_| has_failed));
            // Another subtest may always skip itself.
            let mut own = done.outcome.tests.iter().filter(|test| aim.test().is_none_or(|name| name == test.name));
            tally.skipped += u64::from(own.any(|test| test.verdict == verdicts::Verdict::Skipped));
            let detectors = findings.clone().filter(|it| it.severity != Severity::Info).map(|it| it.detector);
            BTreeSet::from_iter(detectors).into_iter().for_each(|it| *tally.detectors.entry(it).or_default() += 1);
            let is_plain = !has_failed && done.verdict.provocation.injected == 0;
            for warning in findings.filter(|it| is_plain && it.severity == Severity::Warning) {
                tally
                    .warnings
                    .entry((warning.detector, warning.src().map(Into::into)))
                    .or_insert_with(|| warning.clone());
            }
            tally.events += done.outcome.traces.iter().map(|trace| trace.len()).sum::<usize>();
        }
        self.series.add(done);
        Ok(())
    }
}
