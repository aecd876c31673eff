//! The procedure of `confirm`.
//!
//! 1. Make the old version fail, and measure how often directed runs repeat each of its failures.
//! 2. Direct the same runs at the new version, and then search all its tests.
//! 3. If the new version has another failure, see whether the old one has that too.
//!
//! Each step gets a share of the time that is left, so what an easy step does not use goes to the later ones.

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::slice;
use std::time::{Duration, Instant};

use peerscope_analyzer::explore::aim::Aim;
use peerscope_analyzer::explore::change::Change;
use peerscope_analyzer::explore::schedule::Schedule;
use peerscope_analyzer::explore::search::Means;
use peerscope_analyzer::explore::steering::Strategy;
use peerscope_analyzer::report::verdicts::Verdict;
use peerscope_analyzer::settings::Settings;

use super::answer::{Answer, Known, NewFailure};
use super::copy::Files;
use super::runs::{Runs, Tally};
use super::versions::{Entered, Versions};
use crate::cli::{Failure, args, progress};
use crate::engine::saved::Saved;
use crate::engine::series::{Done, Next, Series};
use crate::engine::{Provoker, causes, retry, saved, schedules};
use crate::runner::launcher::{Launcher, Options, Run};
use crate::runner::place::Place;
use crate::runner::supervisor::End;

/// One bug often shows in several ways. Following more of them than this leaves too few runs for each.
const MAX_FAILURES: usize = 3;
/// The old version is measured until it has this many runs and failures, which fix its rate within a factor of two.
const MEASURED_RUNS: u64 = 60;
const MEASURED_FAILURES: u64 = 12;
/// More runs than these would only keep the user of a small test waiting: for the first failure, for the measurement,
/// and for the search of the new version's suite. That is also at least three times as long as the old version's search.
const MOST_TO_FIND: u64 = 5000;
const MOST_TO_MEASURE: u64 = 1000;
const SUITE_RUNS: u64 = 400;

/// What is the same for both versions.
pub(super) struct Setup {
    pub(super) command: Vec<OsString>,
    pub(super) go: args::launch::Go,
    pub(super) search: args::launch::Faults,
    pub(super) settings: Settings,
    pub(super) repeated: Vec<OsString>,
    pub(super) stall: Duration,
    pub(super) time_limit: Duration,
    pub(super) budget: Duration,
    pub(super) jobs: usize,
    /// The limit of each step.
    pub(super) most_runs: usize,
    pub(super) seed: Option<u64>,
    /// Whether to try the failure of the latest search. With a given seed, the result must not depend on the cache.
    pub(super) uses_latest: bool,
    pub(super) directory: PathBuf,
    pub(super) values: args::launch::When,
    pub(super) save: bool,
}

/// A version that is built and ready to run.
struct Version<'v> {
    launcher: Launcher,
    /// The directory in the working tree to which its source lines are relative.
    source_root: PathBuf,
    _entered: Entered<'v>,
}

impl Drop for Version<'_> {
    fn drop(&mut self) {
        self.launcher.release();
    }
}

impl Version<'_> {
    fn aim(&self, saved: &Schedule, change: &Change) -> Aim {
        Aim::new(saved, &schedules::sources(self.launcher.source_root()), change)
    }

    fn aim_at_known(&self, known: &Known, change: &Change) -> Aim {
        self.aim(&known.saved, change).found_by(Some(&known.origin), &schedules::sources(self.launcher.source_root()))
    }
}

/// The end of a step that may use this share of the time before `end`.
fn share(end: Instant, share: f64) -> Instant {
    Instant::now() + end.saturating_duration_since(Instant::now()).mul_f64(share)
}

pub(super) fn compare(setup: &Setup, versions: &Versions, given: Option<Saved>) -> Result<Answer, Failure> {
    let mut answer = Answer { names: versions.names.clone(), ..Answer::default() };
    if versions.new.is_empty() {
        let advice = "if the fix is committed, name an earlier commit with --against, such as HEAD~1";
        answer.doubt = Some(format!("the two versions are the same; {advice}"));
        return Ok(answer);
    }
    // A new version that does not compile should not cost a search first.
    let new = setup.build(versions, "new", slice::from_ref(&versions.new), false)?.0;
    let saved = match given {
        Some(given) => vec![given],
        None => {
            let latest = saved::latest(&new.source_root).filter(|_| setup.uses_latest);
            Vec::from_iter(latest.into_iter().chain(saved::find(&new.launcher)?))
        }
    };
    drop(new);

    let forms = versions.old_forms();
    let (old, form) = setup.build(versions, "old", &forms, false)?;
    let (change, end) = (versions.change(form, &old.source_root), Instant::now() + setup.budget);
    let searched = setup.examine_old(&old, &saved, (&change.reversed(), end), &mut answer)?;
    answer.is_interrupted = old.launcher.is_interrupted();
    let (left, source_root) = (end.saturating_duration_since(Instant::now()), old.source_root.clone());
    drop(old);
    if let Some(known) = answer.known.first().filter(|_| setup.save) {
        saved::save(&source_root, &known.saved, progress::STDERR)?;
    }
    if answer.known.is_empty() || answer.is_interrupted {
        return Ok(answer);
    }

    let new = setup.build(versions, "new", slice::from_ref(&versions.new), true)?.0;
    let other = setup.examine_new(&new, (&change, Instant::now() + left), searched, &mut answer)?;
    answer.is_interrupted = new.launcher.is_interrupted();
    drop(new);

    if let Some((other, failure)) = other.zip(answer.failure.as_mut()).filter(|_| !answer.is_interrupted) {
        let old = setup.build(versions, "old", slice::from_ref(form), false)?.0;
        failure.is_in_old = Some(setup.has_failure(&old, &old.aim(&other, &change.reversed()))?);
    }
    Ok(answer)
}

impl Setup {
    /// Builds the first of the `forms` of a version that compiles.
    fn build<'v, 'f>(
        &self,
        versions: &'v Versions,
        role: &str,
        forms: &'f [Files],
        runs_doc_tests: bool,
    ) -> Result<(Version<'v>, &'f Files), Failure> {
        let mut failure = Failure::Input(format!("the {role} version does not build; fix the errors above"));
        let mut messages = None;
        for form in forms {
            let entered = versions.enter(role, form)?;
            let (stall, time_limit, repeated) = (self.stall, Some(self.time_limit), self.repeated.clone());
            let options = Options {
                stall,
                time_limit,
                first: None,
                simulate: true,
                repeated,
                runs_doc_tests,
                observer: progress::STDERR,
            };
            let launcher =
                match Launcher::new(self.command.clone(), self.go.instrument(), self.settings.clone(), options) {
                    Ok(launcher) => launcher,
                    Err(error) => {
                        (failure, messages) = (error.into(), None);
                        continue;
                    }
                };
            let source_root = entered.original(launcher.source_root().unwrap_or(Path::new(".")))?;
            let version = Version { launcher, source_root, _entered: entered };
            match version.launcher.build_failure()? {
                None => return Ok((version, form)),
                own => messages = own,
            }
        }
        let _ = messages.map(|messages| messages.write(&mut io::stderr()));
        Err(failure)
    }

    fn runs<'l>(&self, version: &'l Version<'_>, name: &str, aims: &[Aim]) -> Runs<'l> {
        let provoker = Provoker::new(&version.launcher, Means::Both, Strategy::Steered, self.search.faults.clone());
        let provoker = provoker.shrinking_for(self.budget / 8).expecting(aims);
        let first = Run { seed: self.seed, ..Run::default() };
        Runs::new(Series::new(&version.launcher, provoker, self.directory.join(name), first), self.jobs, self.most_runs)
    }

    /// Finds and measures the failures of the old version. Returns how many runs the general search needed.
    fn examine_old(
        &self,
        old: &Version<'_>,
        saved: &[Saved],
        (change, end): (&Change, Instant),
        answer: &mut Answer,
    ) -> Result<u64, Failure> {
        let runs = self.runs(old, "old", &[]);
        let mut notes = Vec::new();
        let first = retry::all(&runs.series, saved, &mut notes)?.map_or_else(|| runs.series.run(Next::Search), Ok)?;
        answer.notes.extend(notes.iter().map(|note| format!("in the old version, {note}")));
        if first.outcome.reports.is_empty() && first.outcome.end != End::Interrupted {
            let why =
                first.outcome.unrecorded.first().map_or_else(|| first.outcome.end.to_string(), ToString::to_string);
            answer.doubt = Some(format!("no test of the old version was recorded: {why}"));
            return Ok(0);
        }
        runs.add(first);
        runs.search("searching the old version", share(end, 0.65), MOST_TO_FIND)?;
        let searched = runs.series.searched();
        // The measurement of one failure can show others.
        for index in 0..MAX_FAILURES {
            let Some(mut known) =
                runs.failures().get(index).map(|it| Known::new(it, &old.launcher)).transpose()?.flatten()
            else {
                break;
            };
            let is_enough = |_, Tally { any, .. }: &Tally| {
                any.runs >= MEASURED_RUNS && any.failed >= MEASURED_FAILURES || any.runs >= MOST_TO_MEASURE
            };
            let (aims, deadline) =
                ([old.aim_at_known(&known, change)], share(end, if index == 0 { 0.35 } else { 0.1 }));
            known.old = runs.direct("measuring the old version", deadline, (&aims, &[]), is_enough)?.swap_remove(0);
            let is_slow = known.old.any.runs < MEASURED_RUNS.min(self.most_runs as u64) / 2;
            answer.known.push(known);
            // The new version needs all the remaining runs of a slow test for one failure.
            if is_slow {
                break;
            }
        }
        if answer.known.is_empty() {
            let advice = "select the test that fails, or allow more time with --for";
            answer.doubt = Some(format!("the old version did not fail in {} runs; {advice}", runs.series.begun()));
            answer.others = std::mem::take(&mut *runs.series.others());
        }
        Ok(searched)
    }

    /// Tries the known failures, and then all tests, on the new version. Returns its failure if that is none of them.
    fn examine_new(
        &self,
        new: &Version<'_>,
        (change, end): (&Change, Instant),
        searched: u64,
        answer: &mut Answer,
    ) -> Result<Option<Schedule>, Failure> {
        let (launcher, known) = (&new.launcher, &mut answer.known);
        let aims = Vec::from_iter(known.iter().map(|known| new.aim_at_known(known, change)));
        let runs = self.runs(new, "new", &aims);
        let has_recurred = |aim: &Aim| runs.failures().iter().any(|done| done.verdict.is(aim));
        let mut missing = aims.iter().filter_map(Aim::test).find(|test| !launcher.selects_test(test));
        for aim in aims.iter().filter(|_| missing.is_none()).collect::<Vec<_>>() {
            let done = runs.series.run(Next::Exact(aim))?;
            let has_run = done.outcome.tests.iter().any(|test| test.verdict != Verdict::Skipped);
            missing = missing.or(aim.test().filter(|_| !has_run && !done.verdict.has_failed()));
            runs.add(done);
        }
        if missing.is_none() {
            // Once the new version has failed, the only question left is which of the old failures are gone.
            let old = Vec::from_iter(known.iter().map(|known| known.old.clone()));
            let has_failed = || !runs.failures().is_empty();
            // If the evidence is still too weak at the usual end, it gets most of the time of the suite's search.
            let usual_end = share(end, 0.7);
            let is_enough = |index: usize, new: &Tally| match has_failed() {
                false if Instant::now() > usual_end => old[index].any.is_gone_in(new.any),
                false => new.any.runs >= old[index].any.runs_to_confirm(),
                true => has_recurred(&aims[index]) || new.any.runs >= 2 * old[index].any.runs.max(MEASURED_RUNS),
            };
            let tallies = runs.direct("trying the new version", share(end, 0.93), (&aims, &old), is_enough)?;
            known.iter_mut().zip(tallies).for_each(|(known, tally)| known.new = tally);
        }
        if runs.failures().is_empty() && !launcher.is_interrupted() {
            runs.add(self.run_suite(&runs.series, &mut answer.notes)?);
            runs.search("searching the new version", end, SUITE_RUNS.max(3 * searched))?;
        }
        known.iter_mut().zip(&aims).for_each(|(known, aim)| known.has_recurred = has_recurred(aim));

        let not_reached = aims.iter().find_map(|aim| aim.not_reached(runs.series.provoker.search().seen()));
        let assertion = aims.iter().filter_map(|aim| aim.failure.as_ref()?.at.as_deref());
        let doubts = [
            missing.map(|test| format!("the new version does not run the test {test}")),
            assertion
                .filter(|at| change.edits_assertion(at))
                .map(|at| format!("the change edits the assertion at {at}"))
                .next(),
            not_reached.map(|function| format!("the test no longer runs `{function}`, which took part in the failure")),
            change.is_only_waiting().then(|| "the change only adds or edits sleeps, which guarantee no order".into()),
        ];
        answer.doubt = doubts.into_iter().flatten().next();
        answer.notes.extend(change.is_only_tests().then(|| "only tests have changed; the program is the same".into()));
        (answer.suite_runs, answer.others) = (runs.series.searched(), std::mem::take(&mut *runs.series.others()));

        let is_known = |done: &Done| aims.iter().any(|aim| done.verdict.is(aim));
        let mut failures = std::mem::take(&mut *runs.failures());
        failures.sort_by_key(|done| !is_known(done));
        let Some(done) = failures.into_iter().next() else { return Ok(None) };
        let other = done.to_saved(launcher)?.filter(|_| !is_known(&done));
        answer.failure = Some(NewFailure::new(done, launcher, self.values)?);
        Ok(other)
    }

    /// Runs all tests once without injections, including those that cannot be simulated.
    fn run_suite(&self, series: &Series<'_>, notes: &mut Vec<String>) -> Result<Done, Failure> {
        let (launcher, mut done) = (series.launcher, series.run(Next::Search)?);
        if !done.verdict.has_failed() {
            let place = Place::new(Some(&done.folder), Path::new("")).map_err(Failure::Input)?;
            launcher.finish_in_real_time(&place, &Run::default(), &mut done.outcome)?;
            let Done { outcome, verdict, .. } = &mut done;
            verdict.failure = causes::of_outcome(outcome, &launcher.checker().settings.options);
            let doc_tests = || (causes::Cause::Ended("a doc test failed".into()), String::new());
            verdict.failure = verdict.failure.take().or(launcher.has_failed_doc_tests().then(doc_tests));
            verdict.provocation.shrunk = true;
            notes.extend(outcome.real_time.iter().map(|tests| format!("run once, in real time: {tests}")));
            notes.extend(
                outcome.unrecorded.iter().chain(&outcome.left_out).map(|tests| format!("not checked: {tests}")),
            );
        }
        Ok(done)
    }

    /// Whether a few runs show a failure of the new version in the old one too.
    fn has_failure(&self, old: &Version<'_>, aim: &Aim) -> Result<bool, Failure> {
        if aim.test().is_some_and(|test| !old.launcher.selects_test(test)) {
            return Ok(false);
        }
        let runs = self.runs(old, "old-again", &[]);
        let has_shown = || runs.failures().iter().any(|done| done.verdict.is(aim));
        runs.add(runs.series.run(Next::Exact(aim))?);
        let is_enough = |_, tally: &Tally| has_shown() || tally.any.runs >= 5 * MEASURED_RUNS;
        runs.direct(
            "trying the old version again",
            Instant::now() + self.budget / 6,
            (slice::from_ref(aim), &[]),
            is_enough,
        )?;
        Ok(has_shown())
    }
}
