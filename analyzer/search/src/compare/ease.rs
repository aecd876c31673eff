//! Finds out whether a version has a known failure, and how easily.

use std::time::Duration;
use std::{fs, slice};

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::choices;
use peerscope_explore::evidence::Count;
use peerscope_explore::plan::Injection;
use peerscope_explore::scenario::generate::{Part, part_used_by};
use peerscope_explore::schedule::Schedule;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_run::supervisor::{End, ns};
use peerscope_run::target::{Allowance, Target, TestId};
use peerscope_run::{Error, cache};

use super::{Comparison, GeneralSearch};
use crate::campaign::Done;
use crate::causes::{self, Cause, independent};
use crate::judge::gate::{self, Sighting};
use crate::series::{Series, Tally, Try};
use crate::{identity, schedules};

impl Comparison {
    /// Whether a few runs show a `failure` of one version in the `other` one, to which `change` leads.
    ///
    /// Returns `None`, and tells the user why, if the test cannot run there or has had too few runs.
    pub(crate) fn has_failure(
        &self,
        other: &dyn Target,
        failure: &Schedule,
        change: &Change,
    ) -> Result<Option<bool>, Error> {
        let sighting = self.look_for(other, failure, change)?;
        let observer = other.session().options.observer;
        let test = failure.failure().and_then(|failed| failed.test.as_deref()).unwrap_or("the tests");
        match &sighting {
            Sighting::NotRun(cause) => observer.note(&format!("cannot try a failure in the other version: {cause}")),
            Sighting::TooFewRuns(runs) => observer.note(&format!(
                "the other version may have this failure too, but {test} had only {runs} runs there; {}",
                self.advice()
            )),
            _ => {}
        }
        Ok(match sighting {
            Sighting::Shown => Some(true),
            Sighting::NotShown | Sighting::NoTest => Some(false),
            Sighting::NotRun(_) | Sighting::TooFewRuns(_) => None,
        })
    }

    /// Counts how often the version that has shown `failure` has it without delays or preemptions.
    pub(crate) fn rate_in_new(&self, new: &dyn Target, failure: &Schedule) -> Result<Count, Error> {
        let runs = tuning::MEASURED_RUNS.min(self.most_runs as u64);
        self.rate(new, failure, &Change::default(), runs, tuning::RECHECK_SHARE / 2.0)
    }

    /// Counts how often the `old` version has a `failure` without delays or preemptions. If it never does, looks for the
    /// failure there with them. `back` is the change that leads to that version.
    ///
    /// `new` is the same count for the new version, and `needed` is the pause with which the search has made that fail.
    pub(crate) fn ease_in_old(
        &self,
        old: &dyn Target,
        (failure, back): (&Schedule, &Change),
        new: Count,
        needed: Duration,
    ) -> Result<(Count, Sighting), Error> {
        // If the new version never fails by itself, the old one cannot fail less often, so its rate is not needed.
        let runs = if new.failed > 0 { new.runs } else { 0 };
        let count = self.rate(old, failure, back, runs, tuning::RECHECK_SHARE)?;
        if count.failed > 0 {
            return Ok((count, Sighting::Shown));
        }
        // The old version must fail as easily as the new one, so limit its pauses accordingly.
        let limited = Comparison { pause: gate::pause_for_old(needed, self.pause), ..self.clone() };
        Ok((count, limited.look_for(old, failure, back)?))
    }

    /// Looks for a `failure` of one version in the `other` one, to which `change` leads.
    fn look_for(&self, other: &dyn Target, failure: &Schedule, change: &Change) -> Result<Sighting, Error> {
        // 1. Find its lines and its test in that version.
        let sources = schedules::sources(other.session().source_root());
        let mut failure = failure.clone();
        failure.follow_change(change, &sources);
        let aim = Aim::new(&failure, &sources, change).pausing(longest_pause_ns(ns(self.pause)));
        if identity::lacks_test(&aim, other) {
            return Ok(Sighting::NoTest);
        }

        // 2. Try to make it happen.
        let name = format!("again-{}", cache::key(failure.to_text()));
        let series = self.series(other, &name, self.provoker(&[]));
        // The question is only whether the simulation fails in the same way, so these runs get no second opinion.
        let series = series.allowing(Allowance { each: self.time, until: Duration::MAX });
        let detector = failure.failure().and_then(|failure| failure.detector.as_deref());
        let is_proved = detector.is_some_and(|detector| !causes::is_assertion(detector));
        // A detector's finding identifies the failure without shrinking or explaining it.
        if is_proved {
            series.provoker.stop_examining();
        }
        let observer = other.session().options.observer;
        let result = observer.phase("trying the failure in another version", || self.provoke(&series, &aim, &name));

        // 3. Say what the runs have shown.
        let runs = series.begun() - series.ledger().set_aside.runs;
        let needed_runs = tuning::MEASURED_RUNS.min(self.most_runs as u64);
        match result {
            Ok(tally) if tally.same.failed > 0 => Ok(Sighting::Shown),
            Ok(_) | Err(Error::Refused(_)) if series.has_shown(&aim) => Ok(Sighting::Shown),
            Ok(_) if runs < needed_runs => Ok(Sighting::TooFewRuns(runs)),
            Ok(_) => Ok(Sighting::NotShown),
            Err(Error::Refused(cause)) => Ok(Sighting::NotRun(cause)),
            Err(error) => Err(error),
        }
    }

    /// Tries the failure of `aim` in the series with this `name`: its schedule, then directed runs, then a general search.
    ///
    /// Returns the tally of the directed runs. That also counts a run in which another bug is the root cause.
    fn provoke(&self, series: &Series<'_>, aim: &Aim, name: &str) -> Result<Tally, Error> {
        let target = series.target;
        let time_for_each = self.time.mul_f64(tuning::RECHECK_SHARE);
        series.add(series.run(Try::Exact(aim))?);

        let is_enough = |_, tally: &Tally| {
            let has_happened = series.has_shown(aim) || tally.same.failed > 0;
            has_happened || tally.any.runs >= tuning::RECHECK_RUNS
        };
        let tally = series.direct(target.now() + time_for_each, slice::from_ref(aim), &[], &is_enough)?.swap_remove(0);
        if tally.same.failed > 0 {
            return Ok(tally);
        }
        // Nearly all runs were set aside, so the failure cannot be tried in this version.
        if tally.is_hopeless()
            && let Some(why) = series.ledger().set_aside.first.clone()
        {
            return Err(Error::Refused(why));
        }

        // The lines of the schedule may be new, while the same failure has other ways to happen.
        let search = GeneralSearch {
            tests: if series.has_shown(aim) { Vec::new() } else { tests_of(aim, target)? },
            name: &format!("{name}-search"),
            seed: self.seed,
            end: target.now() + time_for_each,
            runs_per_test: tuning::RECHECK_RUNS,
            until_failure: false,
            last_part: last_part_of(aim),
        };
        for (done, _) in self.search(target, search)?.failures {
            series.add(done);
        }
        Ok(tally)
    }

    /// Counts in how many of these `runs` a `failure` happens without delays or preemptions. `change` leads to `target`.
    ///
    /// Every call uses the same seeds, so equal code gets equal counts. No run starts after this `share` of the time.
    fn rate(
        &self,
        target: &dyn Target,
        failure: &Schedule,
        change: &Change,
        runs: u64,
        share: f64,
    ) -> Result<Count, Error> {
        let session = target.session();
        let sources = schedules::sources(session.source_root());
        let mut failure = failure.clone();
        failure.follow_change(change, &sources);
        let aim = Aim::new(&failure, &sources, change);
        let mut count = Count::default();
        if identity::lacks_test(&aim, target) {
            return Ok(count);
        }

        let series = self.series(target, "rate", self.provoker(&[]).screening());
        let series = series.allowing(Allowance { each: self.time, until: Duration::MAX });
        let end = target.now() + self.time.mul_f64(share);
        for _ in 0..runs {
            if let Some(done) = run_undisturbed(&series, &aim)? {
                let causes = independent::causes_of(&done.outcome, session.checks());
                let has_failure = causes.iter().map(Cause::finding).any(|(detector, src)| aim.is_same(detector, src));
                count.add(has_failure);
            }
            if target.now() > end || session.is_interrupted() {
                break;
            }
        }
        Ok(count)
    }
}

/// Returns the test of the known failure `aim`, for a general search. Returns none if the failure names no test.
pub(super) fn tests_of(aim: &Aim, target: &dyn Target) -> Result<Vec<TestId>, Error> {
    let mut tests = target.tests()?;
    tests.extend(target.scenarios());
    let Some(name) = aim.test() else { return Ok(Vec::new()) };
    // A target lists no subtests, so the parent is looked up and then narrowed to the subtest.
    let parent = name.split('/').next();
    tests.retain(|test| test.name.as_deref() == parent);
    tests.retain(|test| identity::is_in_package_of(aim.failure.as_ref(), test, target));
    for test in &mut tests {
        test.name = Some(name.to_owned());
    }
    Ok(tests)
}

/// Returns the last part of a lab that the scenario of `aim` has used. The solution may not have the later ones yet.
pub(super) fn last_part_of(aim: &Aim) -> Option<Part> {
    part_used_by(&aim.origin).max(part_used_by(&aim.exact()))
}

/// Runs the test of `aim` with the next seed, without delays or preemptions, and removes the files of that run.
///
/// Returns `None` if the run was stopped, or cannot be simulated.
fn run_undisturbed(series: &Series<'_>, aim: &Aim) -> Result<Option<Done>, Error> {
    // A scenario does nothing without its steps.
    let mut plan = Vec::from_iter(aim.exact().into_iter().filter(Injection::is_step));
    plan.extend(choices::all(series.next_seed()));
    let mut job = series.job(Try::Fresh(aim, &plan));
    if !aim.is_simulated {
        // A failure in real time would otherwise get its delays again.
        job.plan = None;
    }
    let folder = job.folder.clone();
    let result = job.execute(series.target, None);
    let _ = fs::remove_dir_all(folder);
    match result {
        Ok(done) if done.outcome.end != End::Interrupted => Ok(Some(done)),
        Ok(_) | Err(Error::Refused(_)) => Ok(None),
        Err(error) => Err(error),
    }
}
