//! Compares how two versions of the same tests fail, which is the procedure of `confirm`.
//!
//! 1. Make the old version fail, and measure how often directed runs repeat each of its failures.
//! 2. Direct the same runs at the new version, hold up its tasks for a long time, and then search all its tests.
//! 3. If the new version has another failure, see whether the old one has that too.
//!
//! Each step gets a share of the time that is left, so what an easy step does not use goes to the later ones.

mod ease;
mod focus;
mod holds;
mod known;
mod observations;
mod plain_memory;
mod whole;

use std::path::PathBuf;
use std::time::Duration;
use std::{fs, mem, slice};

use self::holds::Holds;
use self::whole::{run_suite, run_whole};
use super::campaign::Done;
use super::judge::Policy;
use super::judge::gate::Sighting;
use super::judge::test::TestResult;
use super::provoker::Provoker;
use super::saved::{self, Saved};
use super::series::{Others, Series, Tally, Try};
use super::suite::{self, Suite};
use super::{retry, schedules};
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::explore::network::Fault;
use crate::explore::plan::{Injection, Rule};
use crate::explore::schedule::Schedule;
use crate::explore::search::Means;
use crate::explore::steering::Strategy;
use crate::explore::tuning::confirm as tuning;
use crate::explore::tuning::experiment::longest_pause_ns;
use crate::parallel::lock;
use crate::report::verdicts::Verdict;
use crate::runner::session::Session;
use crate::runner::supervisor::{End, ns};
use crate::runner::target::{Allowance, Presence, Run, Target, TestId};
use crate::runner::{Error, cache};

pub(crate) use self::known::Known;
pub(crate) use self::observations::{Observations, Races};

/// What is the same for both versions.
#[derive(Clone)]
pub(crate) struct Comparison {
    pub(crate) time: Duration,
    /// How much longer it may go on while it has no answer.
    pub(crate) overtime: Duration,
    pub(crate) workers: usize,
    /// The limit of each step.
    pub(crate) most_runs: usize,
    pub(crate) seed: u64,
    /// The longest pause that a test must survive.
    pub(crate) pause: Duration,
    pub(crate) faults: Vec<Fault>,
    pub(crate) directory: PathBuf,
}

/// What the steps so far have shown.
#[derive(Default)]
pub(crate) struct Evidence {
    pub(crate) known: Vec<Known>,
    pub(crate) observed: Observations,
    /// The old version's other failures, which the change is not about.
    before: Vec<Schedule>,
    /// The failures that the user has saved, or found in a search.
    saved: Vec<Saved>,
    /// Further ones, which the new version is known to have.
    remaining: Vec<Saved>,
    /// Whether the program is the same in both versions.
    pub(crate) has_same_program: bool,
    /// Whether the old program has passed with the new tests.
    pub(crate) passes_with_new_tests: bool,
    /// What the change costs, even if it is a fix.
    pub(crate) costs: Vec<String>,
    /// How many runs the general search of the new version had.
    pub(crate) suite_runs: u64,
    pub(crate) notes: Vec<String>,
    pub(crate) others: Others,
    /// The sleeps and timers of the old version, as delays at their lines.
    waits: Option<Schedule>,
    /// The time that the steps so far have used.
    spent: Duration,
}

impl Evidence {
    /// Adds failures that both versions have.
    pub(crate) fn add_remaining(&mut self, remaining: Vec<Saved>) {
        self.before.extend(remaining.iter().map(|saved| saved.schedule.clone()));
        self.remaining = remaining;
    }

    /// Whether the change to the tests is what has removed the first failure, if that is gone.
    pub(crate) fn is_about_tests(&self) -> bool {
        let is_assumption = self.known.first().is_some_and(|known| !known.needs_other_program());
        self.has_same_program || self.passes_with_new_tests && is_assumption
    }
}

/// The end of a step that may use this share of the time before `end`.
fn share(target: &dyn Target, end: Duration, share: f64) -> Duration {
    let now = target.now();
    now + end.saturating_sub(now).mul_f64(share)
}

impl Comparison {
    /// A comparison with this share of the time, and a directory below this one.
    pub(crate) fn part(&self, name: &str, share: f64) -> Comparison {
        Comparison {
            time: self.time.mul_f64(share),
            overtime: Duration::ZERO,
            directory: self.directory.join(name),
            ..self.clone()
        }
    }

    /// A comparison for one call of [`Comparison::has_failure`], with its share of the overtime that is left.
    pub(crate) fn recheck(&self, evidence: &Evidence) -> Comparison {
        let left = (self.time + self.overtime).saturating_sub(evidence.spent).min(self.overtime);
        Comparison { overtime: left / tuning::MAX_RECHECKS as u32, ..self.clone() }
    }

    fn provoker(&self, target: &dyn Target, aims: &[Aim]) -> Provoker {
        let provoker = Provoker::new(
            target.session(),
            Policy::Survive(self.pause),
            Means::Both,
            Strategy::Steered,
            self.faults.clone(),
        );
        let provoker = provoker.shrinking_for(self.time.mul_f64(tuning::SHRINK_SHARE));
        provoker.expecting(aims)
    }

    fn series<'t>(&self, target: &'t dyn Target, name: &str, provoker: Provoker) -> Series<'t> {
        let first = Run { seed: Some(self.seed), ..Run::default() };
        Series::new(target, provoker, self.directory.join(name), first).with(self.workers, self.most_runs)
    }

    fn aim(&self, known: &Known, session: &Session, change: &Change) -> Aim {
        let sources = schedules::sources(session.source_root());
        let [mut saved, mut origin] = [&known.saved, &known.origin].map(Schedule::clone);
        saved.follow_change(change, &sources);
        origin.follow_change(change, &sources);
        let aim = Aim::new(&saved, &sources, change).found_by(Some(&origin), &sources);
        aim.pausing(longest_pause_ns(ns(self.pause)))
    }

    /// Searches each of the `tests` until `end`, or for `runs` runs. Returns the failures, and the number of runs.
    fn search(
        &self,
        (target, tests): (&dyn Target, Vec<TestId>),
        (name, seed): (&str, u64),
        end: Duration,
        (runs, until_failure): (u64, bool),
    ) -> Result<(Vec<Done>, u64), Error> {
        let options = suite::Options {
            time: end.saturating_sub(target.now()),
            workers: self.workers,
            most_runs: runs.min(self.most_runs as u64),
            until_failure,
            seed,
            pause: self.pause,
            faults: self.faults.clone(),
            directory: self.directory.join(name),
            ..suite::Options::default()
        };
        let suite = Suite::new(target, tests, &[], options);
        suite.search(&|| {})?;
        let runs = suite.state().tests.iter().map(|test| test.runs()).sum();
        let note = |text: String| target.session().options.observer.note(&text);
        for test in &suite.state().tests {
            if let (TestResult::Undecided, Some(blame)) = (test.result(), test.verdict().blame) {
                note(format!("{} is undecided: {}", test.id, blame.reason()));
            } else if let Some(question) = test.verdict().question {
                note(format!("{} is unfinished: {}", test.id, question.reason()));
            }
        }
        Ok((suite.take_failures(), runs))
    }

    /// Searches the old version. Returns its simulated failures, and the number of runs. A failure in real time cannot
    /// be replayed, so it joins `series` at once.
    fn find(&self, series: &Series<'_>, end: Duration) -> Result<(Vec<Saved>, u64), Error> {
        let (old, survey) = (series.target, (tuning::SURVEY_RUNS, false));
        let (mut failures, mut runs) =
            self.search((old, old.tests()?), ("survey", self.seed), share(old, end, tuning::SURVEY_SHARE), survey)?;
        if failures.is_empty() && self.most_runs as u64 > tuning::SURVEY_RUNS {
            let (seed, until) = (self.seed.wrapping_add(tuning::SURVEY_RUNS), share(old, end, tuning::FIND_SHARE));
            let until = until + self.overtime.mul_f64(tuning::FIND_OVERTIME);
            let (found, more) =
                self.search((old, old.tests()?), ("search", seed), until, (tuning::MOST_TO_FIND, true))?;
            (failures, runs) = (found, runs + more);
        }
        let mut found = Vec::new();
        let (simulated, real): (Vec<_>, Vec<_>) = failures.into_iter().partition(|done| done.run.seed.is_some());
        real.into_iter().filter(|_| simulated.is_empty()).for_each(|done| series.add(done));
        for done in simulated {
            let (name, origin) = (String::new(), Some(done.origin(old.session())));
            found.extend(done.to_saved(old.session())?.map(|schedule| Saved { name, schedule, origin }));
            let _ = fs::remove_dir_all(done.folder);
        }
        Ok((found, runs))
    }

    /// Repeats those of the `saved` failures that the change is about, or all if it touches none.
    fn retry(
        &self,
        series: &Series<'_>,
        saved: &[Saved],
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<(), Error> {
        let (session, reversed) = (series.target.session(), change.reversed());
        let sources = schedules::sources(session.source_root());
        let (touched, others): (Vec<_>, Vec<_>) =
            saved.iter().partition(|it| Aim::new(&it.schedule, &sources, &reversed).is_touched());
        let is_focused = !touched.is_empty();
        for (saved, is_touched) in
            touched.into_iter().map(|it| (it, true)).chain(others.into_iter().map(|it| (it, false)))
        {
            let count = series.failures().len();
            if count >= tuning::MAX_FAILURES || count > 0 && is_focused && !is_touched {
                evidence.before.push(saved.schedule.clone());
                continue;
            }
            let note = session.options.observer.phase("trying a known failure", || retry::saved(series, saved))?;
            evidence
                .notes
                .extend(note.filter(|_| !saved.name.is_empty()).map(|it| format!("in the old version, {it}")));
        }
        Ok(())
    }

    /// Finds and measures the failures of the old version, which `change` turns into the new one.
    pub(crate) fn examine_old(&self, old: &dyn Target, saved: &[Saved], change: &Change) -> Result<Evidence, Error> {
        let session = old.session();
        let begin = old.now();
        let provoker = self.provoker(old, &[]).knowing(saved::aims(saved, session)).assuming_flaky();
        let series = self.series(old, "old", provoker);
        let (mut evidence, end, observer) = (Evidence::default(), begin + self.time, session.options.observer);
        evidence.saved = saved.to_vec();
        self.retry(&series, saved, change, &mut evidence)?;
        let asked = series.failures().len();
        let mut runs = 0;
        if series.failures().is_empty() {
            let found;
            (found, runs) = observer.phase("searching the old version", || self.find(&series, end))?;
            self.retry(&series, &found, change, &mut evidence)?;
        }
        if series.failures().is_empty() {
            // The tests may fail only when all of them run, or may not be recorded.
            let whole = run_whole(&series)?;
            if whole.outcome.reports.is_empty() && whole.outcome.end != End::Interrupted {
                let why =
                    whole.outcome.unrecorded.first().map_or_else(|| whole.outcome.end.to_string(), ToString::to_string);
                evidence.observed.unrecorded = Some(why);
                return Ok(evidence);
            }
            series.add(whole);
        }
        let remembered = series.failures().len();
        // The measurement of one failure can show others.
        for index in 0..tuning::MAX_FAILURES {
            let Some(mut known) = series.failures().get(index).map(|it| Known::new(it, session)).transpose()?.flatten()
            else {
                break;
            };
            known.is_asked = asked == 0 || index < asked;
            let usual_end =
                share(old, end, if index == 0 { tuning::MEASURE_SHARE } else { tuning::MEASURE_OTHER_SHARE });
            let is_frequent = |tally: &Tally| tally.same.failed >= tuning::ENOUGH_FAILURES;
            let is_enough = |_, tally: &Tally| {
                let is_measured =
                    tally.any.runs >= tuning::MEASURED_RUNS && tally.any.failed >= tuning::MEASURED_FAILURES;
                is_frequent(tally) && (is_measured || old.now() > usual_end)
                    || tally.any.runs >= tuning::MOST_TO_MEASURE
            };
            let mut until = usual_end;
            if known.is_asked && !evidence.known.iter().any(|known| is_frequent(&known.old)) {
                // Half is left for the next failure, in case this one is too rare.
                let part = if index + 1 < remembered { 0.5 } else { 1.0 };
                until = until.max(share(old, begin + self.overtime.mul_f64(tuning::MEASURE_OVERTIME), part));
            }
            let aims = [self.aim(&known, session, &change.reversed())];
            known.old = observer
                .phase("measuring the old version", || series.direct(until, (&aims, &[]), &is_enough))?
                .swap_remove(0);
            // An edited assertion may need less, and the answer shows that edit.
            if index == 0
                && (change.has_same_program() || change.edits_tests())
                && known.edited_assertion(change).is_none()
            {
                known.needs_late_task = self.hold(old, &aims[0])?.is_some_and(|(_, is_ignored)| !is_ignored);
            }
            let is_slow = known.old.any.runs < tuning::MEASURED_RUNS.min(self.most_runs as u64) / 2;
            evidence.known.push(known);
            // The new version needs all the remaining runs of a slow test for the failures so far.
            if is_slow && index + 1 >= remembered {
                break;
            }
        }
        if evidence.known.is_empty() {
            evidence.observed.old_runs = runs;
            evidence.others = mem::take(&mut *series.others());
        }
        let as_delay = |(at, ns): (&String, &u64)| Rule { at: Some(at.clone()), duration_ns: *ns, ..Rule::default() };
        let waits = Vec::from_iter(series.provoker.search().seen().waits().map(as_delay).map(Injection::from));
        evidence.waits = Some(Schedule::of(0, true, &waits, &schedules::sources(session.source_root())));
        Ok(Evidence { has_same_program: change.has_same_program(), spent: old.now() - begin, ..evidence })
    }

    /// Stops the task that was late in a failure. Returns its line, and whether the test passes without waiting for it.
    /// There is no result if the test does not get there, or if it waits for the task.
    fn hold(&self, target: &dyn Target, aim: &Aim) -> Result<Option<(String, bool)>, Error> {
        let Some((at, plan)) = aim.holding() else { return Ok(None) };
        let provoker = Provoker::new(target.session(), Policy::Lenient, Means::Both, Strategy::Steered, Vec::new());
        let each = self.time.mul_f64(tuning::RECHECK_SHARE);
        let series = self.series(target, "held", provoker.shrinking_for(Duration::ZERO));
        let series = series.allowing(Allowance { each, until: Duration::MAX });
        let Done { outcome, verdict, .. } = series.run(Try::With(aim, &plan))?;
        let _ = fs::remove_dir_all(self.directory.join("held"));
        let has_waited = outcome.tests.iter().any(|test| test.duration_ns >= Some(plan[0].rule.duration_ns));
        let is_shown = verdict.provocation.injected > 0 && !has_waited && outcome.end != End::Interrupted;
        Ok(is_shown.then_some((at, outcome.end == End::Status(0))))
    }

    /// Adds the failure of `aim` to `series` if a long pause brings it back. A run of its test has `taken` so long.
    fn try_holds(&self, series: &Series<'_>, aim: &Aim, taken: Duration, until: Duration) -> Result<(), Error> {
        let provoker = self.provoker(series.target, slice::from_ref(aim)).ignoring_others().assuming_flaky();
        let least = self.time.mul_f64(tuning::ONE_HOLD_SHARE).min(tuning::MAX_HOLD_SHARE);
        let each = (taken * tuning::HOLD_GROWTH).max(least);
        let held = self.series(series.target, "holds", provoker).allowing(Allowance { each, until: Duration::MAX });
        // These runs get no second opinion, so they must not overlap if earlier ones have disturbed each other.
        let workers = if lock(&series.target.session().examined).adaptations > 0 { 1 } else { self.workers };
        Holds::new(&held, aim, &series.provoker.search(), self.most_runs).run(workers, until)?;
        held.others().excused.iter().for_each(|(_, folder)| _ = fs::remove_dir_all(folder));
        mem::take(&mut *held.failures()).into_iter().for_each(|done| series.add(done));
        Ok(())
    }

    /// How to get more evidence.
    pub(crate) fn advice(&self) -> &'static str {
        if self.most_runs == usize::MAX {
            "allow more time with --for"
        } else {
            "allow more runs with -n, and enough time for them"
        }
    }

    /// Tries the known failures, and then all tests, on the new version. Returns its failures, each with whether the old
    /// version is known to have it. The first known failure comes first.
    pub(crate) fn examine_new(
        &self,
        new: &dyn Target,
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Vec<(Done, bool)>, Error> {
        let session = new.session();
        let start = new.now();
        // Overtime makes up for what the old version has taken from the usual share of the new one.
        let least = (self.time / 3).min(self.overtime);
        let mut end = new.now() + self.time.saturating_sub(evidence.spent).max(least);
        let last = new.now() + (self.time + self.overtime).saturating_sub(evidence.spent);
        let (known, observer) = (&mut evidence.known, session.options.observer);
        let sources = schedules::sources(session.source_root());
        let with_waits = |aim| evidence.waits.iter().fold(aim, |aim: Aim, waits| aim.after_waits(waits, &sources));
        let aims = Vec::from_iter(known.iter().map(|known| with_waits(self.aim(known, session, change))));
        let provoker = self.provoker(new, &aims).knowing(saved::aims(&evidence.saved, session)).assuming_flaky();
        let series = self.series(new, "new", provoker);
        let mut missing = aims.iter().filter_map(Aim::test).find(|test| new.presence(test) != Presence::Selected);
        for aim in aims.iter().filter(|_| missing.is_none()).collect::<Vec<_>>() {
            let done = series.run(Try::Exact(aim))?;
            let has_run = done.outcome.tests.iter().any(|test| test.verdict != Verdict::Skipped);
            missing = missing.or(aim.test().filter(|_| !has_run && !done.verdict.has_failed()));
            series.add(done);
        }
        if missing.is_none() {
            // Once the new version has failed, the only question left is which of the old failures are gone.
            let old = Vec::from_iter(known.iter().map(|known| known.old.clone()));
            let has_failed = || !series.failures().is_empty();
            let needs_holds = known.first().is_some_and(Known::is_race) && !change.has_same_program();
            let usual = if needs_holds { tuning::TRY_BEFORE_HOLDS_SHARE } else { tuning::TRY_SHARE };
            let (usual_end, until) = (share(new, end, usual), share(new, last, tuning::TRY_LONGER_SHARE));
            // After the usual time, only the failure that is the quickest to decide gets more runs.
            let is_open = |index: &usize| {
                let is_possible = !series.has_shown(&aims[0]) || known[*index].is_other_bug_than(&known[0]);
                is_possible && known[*index].is_asked && old[*index].same.failed > 0 && !series.has_shown(&aims[*index])
            };
            let is_enough = |index: usize, tally: &Tally| {
                let open = (0..known.len()).rev().filter(is_open);
                let main = open.max_by_key(|index| old[*index].same.failed.min(tuning::ENOUGH_FAILURES));
                let has_answer = Some(index) != main || old[index].gone_in(tally).is_some();
                let has_many = has_failed() && tally.any.runs >= 2 * old[index].any.runs.max(tuning::MEASURED_RUNS);
                series.has_shown(&aims[index])
                    || tally.any.runs >= old[index].same.runs_to_confirm()
                    || has_answer && (has_many || new.now() > usual_end)
            };
            let begin = new.now();
            let tallies =
                observer.phase("trying the new version", || series.direct(until, (&aims, &old), &is_enough))?;
            known.iter_mut().zip(tallies).for_each(|(known, tally)| known.new = tally);
            end = end.max(new.now() + least / 2);
            let taken = ((new.now() - begin) * self.workers as u32).div_f64(series.begun().max(1) as f64);
            if let Some(aim) = aims.first().filter(|_| needs_holds && !has_failed()) {
                let until = share(new, end, tuning::HOLD_SHARE);
                observer.phase("holding up its tasks", || self.try_holds(&series, aim, taken, until))?;
            }
        }
        for aim in saved::aims(&evidence.remaining, session).iter().filter(|aim| !series.has_shown(aim)) {
            series.add(series.run(Try::Exact(aim))?);
        }
        if series.failures().is_empty() && !session.is_interrupted() {
            series.add(run_suite(&series, &mut evidence.notes)?);
            let end = end.max(new.now() + least);
            let search = || self.search((new, new.tests()?), ("suite", self.seed), end, (tuning::SUITE_RUNS, false));
            let (failures, runs) = observer.phase("searching the new version", search)?;
            failures.into_iter().for_each(|done| series.add(done));
            evidence.suite_runs = runs;
        }
        known
            .iter_mut()
            .zip(&aims)
            .for_each(|(known, aim)| known.has_recurred = series.has_shown(aim) || known.new.same.failed > 0);
        evidence.observed.missing_test = missing.map(str::to_owned);
        if let Some((known, aim)) = evidence.known.first().zip(aims.first()) {
            evidence.observed.add_code(known, aim, change, series.provoker.search().seen());
            if known.needs_late_task
                && missing.is_none()
                && series.failures().is_empty()
                && let Some((at, true)) = self.hold(new, aim)?
            {
                evidence.observed.ignored_task = Some(at);
            }
            evidence.costs = known.costs(change);
            if !known.saved.is_simulated {
                evidence
                    .notes
                    .push("this test cannot be simulated, so its runs were in real time and not directed".into());
            }
        }
        evidence.others = mem::take(&mut *series.others());
        evidence.spent += new.now() - start;

        let before = evidence.before.iter().map(|it| Aim::new(it, &sources, change));
        let all = Vec::from_iter(aims.iter().cloned().chain(before));
        let place = |done: &Done| all.iter().position(|aim| done.verdict.is(aim));
        let mut failures = mem::take(&mut *series.failures());
        failures.sort_by_key(|done| place(done).map_or((1, 0), |place| (2 * usize::from(place > 0), place)));
        Ok(failures
            .into_iter()
            .map(|done| (place(&done).is_some(), done))
            .map(|(is_old, done)| (done, is_old))
            .collect())
    }

    /// Looks for a `failure` of one version in the `other` one, to which `change` leads.
    fn look_for(&self, other: &dyn Target, failure: &Schedule, change: &Change) -> Result<Sighting, Error> {
        let (mut failure, sources) = (failure.clone(), schedules::sources(other.session().source_root()));
        failure.follow_change(change, &sources);
        let aim = &Aim::new(&failure, &sources, change).pausing(longest_pause_ns(ns(self.pause)));
        if aim.test().is_some_and(|test| other.presence(test) != Presence::Selected) {
            return Ok(Sighting::NoTest);
        }
        let name = format!("again-{}", cache::key(failure.to_text()));
        let series = self.series(other, &name, self.provoker(other, &[]));
        // The question is only whether the simulation fails in the same way, so these runs get no second opinion.
        let series = series.allowing(Allowance { each: self.time, until: Duration::MAX });
        let observer = other.session().options.observer;
        let end = || other.now() + self.time.mul_f64(tuning::RECHECK_SHARE);
        // The tally also counts a run in which another bug of that version is the root cause.
        let mut is_in_tally = false;
        let attempt = || {
            series.add(series.run(Try::Exact(aim))?);
            let usual_end = end();
            let is_enough = |_, tally: &Tally| {
                let wanted = tuning::MEASURED_RUNS * if other.now() < usual_end { 5 } else { 1 };
                series.has_shown(aim) || tally.same.failed > 0 || tally.any.runs >= wanted
            };
            let tallies = series.direct(usual_end + self.overtime, (slice::from_ref(aim), &[]), &is_enough)?;
            is_in_tally = tallies[0].same.failed > 0;
            if is_in_tally {
                return Ok(());
            }
            // The lines of the schedule may be new, while the same failure has other ways to happen.
            let mut tests = other.tests()?;
            let top = aim.test().and_then(|name| name.split('/').next());
            tests.retain(|test| test.name.as_deref() == top && top.is_some() && !series.has_shown(aim));
            tests.iter_mut().for_each(|test| test.name = aim.test().map(str::to_owned));
            let (found, _) = self.search(
                (other, tests),
                (&format!("{name}-search"), self.seed),
                end(),
                (tuning::RECHECK_RUNS, false),
            )?;
            found.into_iter().for_each(|done| series.add(done));
            Ok(())
        };
        match observer.phase("trying the failure in another version", attempt) {
            Ok(()) | Err(Error::Refused(_)) if is_in_tally || series.has_shown(aim) => Ok(Sighting::Shown),
            Ok(()) if series.begun() < tuning::MEASURED_RUNS.min(self.most_runs as u64) => {
                Ok(Sighting::TooFewRuns(series.begun()))
            }
            Ok(()) => Ok(Sighting::NotShown),
            Err(Error::Refused(cause)) => Ok(Sighting::NotRun(cause)),
            Err(error) => Err(error),
        }
    }
}
