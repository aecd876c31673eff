//! Compares how two versions of the same tests fail, which is the procedure of `confirm`.
//!
//! 1. Make the old version fail, and measure how often directed runs repeat each of its failures.
//! 2. Direct the same runs at the new version, and then search all its tests.
//! 3. If the new version has another failure, see whether the old one has that too.
//!
//! Each step gets a share of the time that is left, so what an easy step does not use goes to the later ones.

use std::path::{Path, PathBuf};
use std::slice;
use std::time::Duration;

use super::campaign::Done;
use super::provoker::Provoker;
use super::saved::Saved;
use super::series::{Others, Series, Tally, Try};
use super::verdict::Provocation;
use super::{causes, retry, schedules};
use crate::explore::aim::Aim;
use crate::explore::change::Change;
use crate::explore::network::Fault;
use crate::explore::schedule::Schedule;
use crate::explore::search::Means;
use crate::explore::steering::Strategy;
use crate::explore::tuning::confirm as tuning;
use crate::report::verdicts::Verdict;
use crate::runner::Error;
use crate::runner::place::Place;
use crate::runner::session::Session;
use crate::runner::supervisor::End;
use crate::runner::target::{Presence, Run, Target};

/// What is the same for both versions.
pub(crate) struct Comparison {
    pub(crate) time: Duration,
    pub(crate) workers: usize,
    /// The limit of each step.
    pub(crate) most_runs: usize,
    pub(crate) seed: u64,
    pub(crate) faults: Vec<Fault>,
    pub(crate) directory: PathBuf,
}

/// A failure of the old version.
pub(crate) struct Known {
    pub(crate) saved: Schedule,
    /// The plan that found it.
    origin: Schedule,
    pub(crate) cause: String,
    pub(crate) provocation: Provocation,
    /// Its directed runs in each version.
    pub(crate) old: Tally,
    pub(crate) new: Tally,
    /// Whether any run of the new version had it.
    pub(crate) has_recurred: bool,
}

impl Known {
    /// Returns `None` if the run did not fail.
    fn new(done: &Done, session: &Session) -> Result<Option<Known>, Error> {
        let (cause, provocation, origin) =
            (done.verdict.cause(), done.verdict.provocation.clone(), done.origin(session));
        let (old, new) = Default::default();
        Ok(done.to_saved(session)?.map(|saved| Known {
            saved,
            origin,
            cause,
            provocation,
            old,
            new,
            has_recurred: false,
        }))
    }

    fn aim(&self, session: &Session, change: &Change) -> Aim {
        let sources = schedules::sources(session.source_root());
        Aim::new(&self.saved, &sources, change).found_by(Some(&self.origin), &sources)
    }

    /// Whether the runs are evidence that this failure is gone, whatever other failures remain.
    pub(crate) fn is_gone(&self) -> bool {
        !self.has_recurred && self.old.same.is_gone_in(self.new.same)
    }
}

/// What the steps so far have shown.
#[derive(Default)]
pub(crate) struct Evidence {
    pub(crate) known: Vec<Known>,
    /// Why the runs say nothing about a fix, even if all of them passed.
    pub(crate) doubt: Option<String>,
    /// How many runs the general search of each version had.
    old_suite_runs: u64,
    pub(crate) suite_runs: u64,
    pub(crate) notes: Vec<String>,
    pub(crate) others: Others,
    /// The time that the old version has used.
    spent: Duration,
}

/// The end of a step that may use this share of the time before `end`.
fn share(target: &dyn Target, end: Duration, share: f64) -> Duration {
    let now = target.now();
    now + end.saturating_sub(now).mul_f64(share)
}

impl Comparison {
    fn series<'t>(&self, target: &'t dyn Target, name: &str, aims: &[Aim]) -> Series<'t> {
        let provoker = Provoker::new(target.session(), Means::Both, Strategy::Steered, self.faults.clone());
        let provoker = provoker.shrinking_for(self.time.mul_f64(tuning::SHRINK_SHARE)).expecting(aims);
        let first = Run { seed: Some(self.seed), ..Run::default() };
        Series::new(target, provoker, self.directory.join(name), first).with(self.workers, self.most_runs)
    }

    /// Finds and measures the failures of the old version, which `change` turns into the new one.
    pub(crate) fn examine_old(&self, old: &dyn Target, saved: &[Saved], change: &Change) -> Result<Evidence, Error> {
        let (series, session, begin) = (self.series(old, "old", &[]), old.session(), old.now());
        let (mut evidence, end, observer) = (Evidence::default(), begin + self.time, session.options.observer);
        for saved in saved {
            let note = observer.phase("trying a known failure", || retry::saved(&series, saved))?;
            evidence.notes.extend(note.map(|note| format!("in the old version, {note}")));
        }
        let remembered = series.failures().len();
        if remembered == 0 {
            let first = series.run(Try::Search)?;
            if first.outcome.reports.is_empty() && first.outcome.end != End::Interrupted {
                let why =
                    first.outcome.unrecorded.first().map_or_else(|| first.outcome.end.to_string(), ToString::to_string);
                return Ok(Evidence {
                    doubt: Some(format!("no test of the old version was recorded: {why}")),
                    ..evidence
                });
            }
            series.add(first);
            let until = share(old, end, tuning::FIND_SHARE);
            observer.phase("searching the old version", || series.search(until, tuning::MOST_TO_FIND))?;
        }
        // The measurement of one failure can show others.
        for index in 0..remembered.max(tuning::MAX_FAILURES) {
            let Some(mut known) = series.failures().get(index).map(|it| Known::new(it, session)).transpose()?.flatten()
            else {
                break;
            };
            let is_enough = |_, Tally { any, .. }: &Tally| {
                any.runs >= tuning::MEASURED_RUNS && any.failed >= tuning::MEASURED_FAILURES
                    || any.runs >= tuning::MOST_TO_MEASURE
            };
            let until = share(old, end, if index == 0 { tuning::MEASURE_SHARE } else { tuning::MEASURE_OTHER_SHARE });
            let aims = [known.aim(session, &change.reversed())];
            known.old = observer
                .phase("measuring the old version", || series.direct(until, (&aims, &[]), &is_enough))?
                .swap_remove(0);
            let is_slow = known.old.any.runs < tuning::MEASURED_RUNS.min(self.most_runs as u64) / 2;
            evidence.known.push(known);
            // The new version needs all the remaining runs of a slow test for the failures so far.
            if is_slow && index + 1 >= remembered {
                break;
            }
        }
        if evidence.known.is_empty() {
            let advice = "select the test that fails, or allow more time with --for";
            evidence.doubt = Some(format!("the old version did not fail in {} runs; {advice}", series.begun()));
            evidence.others = std::mem::take(&mut *series.others());
        }
        Ok(Evidence { old_suite_runs: series.searched(), spent: old.now() - begin, ..evidence })
    }

    /// Tries the known failures, and then all tests, on the new version. Returns the failure to report, if there is one,
    /// and whether that is a known one.
    pub(crate) fn examine_new(
        &self,
        new: &dyn Target,
        change: &Change,
        evidence: &mut Evidence,
    ) -> Result<Option<(Done, bool)>, Error> {
        let (session, end) = (new.session(), new.now() + self.time.saturating_sub(evidence.spent));
        let (known, observer) = (&mut evidence.known, session.options.observer);
        let aims = Vec::from_iter(known.iter().map(|known| known.aim(session, change)));
        let series = self.series(new, "new", &aims);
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
            let (usual_end, until) = (share(new, end, tuning::TRY_SHARE), share(new, end, tuning::TRY_LONGER_SHARE));
            let is_enough = |index: usize, tally: &Tally| match has_failed() {
                false if new.now() > usual_end => old[index].any.is_gone_in(tally.any),
                false => tally.any.runs >= old[index].any.runs_to_confirm(),
                true => {
                    series.has_shown(&aims[index])
                        || tally.any.runs >= 2 * old[index].any.runs.max(tuning::MEASURED_RUNS)
                }
            };
            let tallies =
                observer.phase("trying the new version", || series.direct(until, (&aims, &old), &is_enough))?;
            known.iter_mut().zip(tallies).for_each(|(known, tally)| known.new = tally);
        }
        if series.failures().is_empty() && !session.is_interrupted() {
            series.add(run_suite(&series, &mut evidence.notes)?);
            let most = tuning::SUITE_RUNS.max(3 * evidence.old_suite_runs);
            observer.phase("searching the new version", || series.search(end, most))?;
        }
        known.iter_mut().zip(&aims).for_each(|(known, aim)| known.has_recurred = series.has_shown(aim));

        let not_reached = aims.iter().find_map(|aim| aim.not_reached(series.provoker.search().seen()));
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
        evidence.doubt = doubts.into_iter().flatten().next();
        evidence
            .notes
            .extend(change.is_only_tests().then(|| "only tests have changed; the program is the same".into()));
        (evidence.suite_runs, evidence.others) = (series.searched(), std::mem::take(&mut *series.others()));

        let is_known = |done: &Done| aims.iter().any(|aim| done.verdict.is(aim));
        let failures = std::mem::take(&mut *series.failures()).into_iter().map(|done| (is_known(&done), done));
        Ok(failures.min_by_key(|(is_known, _)| !is_known).map(|(is_known, done)| (done, is_known)))
    }

    /// Whether a few runs show a `failure` of the new version in the old one too.
    pub(crate) fn is_in_old(&self, old: &dyn Target, failure: &Schedule, change: &Change) -> Result<bool, Error> {
        let aim = &Aim::new(failure, &schedules::sources(old.session().source_root()), &change.reversed());
        if aim.test().is_some_and(|test| old.presence(test) != Presence::Selected) {
            return Ok(false);
        }
        let series = self.series(old, "old-again", &[]);
        series.add(series.run(Try::Exact(aim))?);
        let is_enough = |_, tally: &Tally| series.has_shown(aim) || tally.any.runs >= 5 * tuning::MEASURED_RUNS;
        let until = old.now() + self.time.mul_f64(tuning::RECHECK_SHARE);
        let direct = || series.direct(until, (slice::from_ref(aim), &[]), &is_enough);
        old.session().options.observer.phase("trying the old version again", direct)?;
        Ok(series.has_shown(aim))
    }
}

/// Runs all tests once without injections, including those that cannot be simulated.
fn run_suite(series: &Series<'_>, notes: &mut Vec<String>) -> Result<Done, Error> {
    let mut done = series.run(Try::Search)?;
    if !done.verdict.has_failed() {
        let place = Place::new(Some(&done.folder), Path::new("")).map_err(Error::Other)?;
        series.target.complete(&place, &Run::default(), &mut done.outcome)?;
        let Done { outcome, verdict, .. } = &mut done;
        verdict.failure = causes::of_outcome(outcome, series.target.session().checks());
        verdict.provocation.shrunk = true;
        notes.extend(outcome.real_time.iter().map(|tests| format!("run once, in real time: {tests}")));
        notes.extend(outcome.unrecorded.iter().chain(&outcome.left_out).map(|tests| format!("not checked: {tests}")));
    }
    Ok(done)
}
