//! Finds out whether a version has a known failure, and how easily.

use std::time::Duration;
use std::{fs, slice};

use peerscope_explore::aim::Aim;
use peerscope_explore::change::Change;
use peerscope_explore::choices;
use peerscope_explore::evidence::Count;
use peerscope_explore::plan::Injection;
use peerscope_explore::schedule::Schedule;
use peerscope_explore::tuning::confirm as tuning;
use peerscope_explore::tuning::experiment::longest_pause_ns;
use peerscope_run::supervisor::{End, ns};
use peerscope_run::target::{Allowance, Target};
use peerscope_run::{Error, cache};

use super::Comparison;
use crate::causes::{self, independent};
use crate::judge::gate::{self, Sighting};
use crate::series::{Tally, Try};
use crate::{identity, schedules};

impl Comparison {
    /// Whether a few runs show a `failure` of one version in the `other` one, to which `change` leads. Too few
    /// runs give no answer.
    pub(crate) fn has_failure(
        &self,
        other: &dyn Target,
        failure: &Schedule,
        change: &Change,
    ) -> Result<Option<bool>, Error> {
        let sighting = self.look_for(other, failure, change)?;
        let observer = other.session().options.observer;
        let test = failure.failure().and_then(|it| it.test.as_deref()).unwrap_or("the tests");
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
        self.rate(new, (failure, &Change::default()), runs, tuning::RECHECK_SHARE / 2.0)
    }

    /// Counts the same in the old version, to which `back` leads, and then looks for the failure there. The new version
    /// has had it in `new` runs by itself, and has `needed` this pause in the search.
    pub(crate) fn ease_in_old(
        &self,
        old: &dyn Target,
        (failure, back): (&Schedule, &Change),
        new: Count,
        needed: Duration,
    ) -> Result<(Count, Sighting), Error> {
        // No rate is lower than zero.
        let runs = if new.failed > 0 { new.runs } else { 0 };
        let count = self.rate(old, (failure, back), runs, tuning::RECHECK_SHARE)?;
        if count.failed > 0 {
            return Ok((count, Sighting::Shown));
        }
        let limited = Comparison { pause: gate::pause_for_old(needed, self.pause), ..self.clone() };
        Ok((count, limited.look_for(old, failure, back)?))
    }

    /// Looks for a `failure` of one version in the `other` one, to which `change` leads.
    fn look_for(&self, other: &dyn Target, failure: &Schedule, change: &Change) -> Result<Sighting, Error> {
        let (mut failure, sources) = (failure.clone(), schedules::sources(other.session().source_root()));
        failure.follow_change(change, &sources);
        let aim = &Aim::new(&failure, &sources, change).pausing(longest_pause_ns(ns(self.pause)));
        if identity::lacks_test(aim, other) {
            return Ok(Sighting::NoTest);
        }
        let name = format!("again-{}", cache::key(failure.to_text()));
        let series = self.series(other, &name, self.provoker(other, &[]));
        // The question is only whether the simulation fails in the same way, so these runs get no second opinion.
        let series = series.allowing(Allowance { each: self.time, until: Duration::MAX });
        if failure.failure().and_then(|it| it.detector.as_deref()).is_some_and(|it| !causes::is_assertion(it)) {
            series.provoker.stop_examining();
        }
        let observer = other.session().options.observer;
        let end = || other.now() + self.time.mul_f64(tuning::RECHECK_SHARE);
        // The tally also counts a run in which another bug of that version is the root cause.
        let mut is_in_tally = false;
        let attempt = || {
            series.add(series.run(Try::Exact(aim))?);
            let is_enough = |_, tally: &Tally| {
                series.has_shown(aim) || tally.same.failed > 0 || tally.any.runs >= tuning::RECHECK_RUNS
            };
            let tallies = series.direct(end(), (slice::from_ref(aim), &[]), &is_enough)?;
            is_in_tally = tallies[0].same.failed > 0;
            if let Some(why) = series.ledger().set_aside.first.clone().filter(|_| tallies[0].is_hopeless()) {
                return Err(Error::Refused(why));
            }
            if is_in_tally {
                return Ok(());
            }
            // The lines of the schedule may be new, while the same failure has other ways to happen.
            let mut tests = other.tests()?;
            let top = aim.test().and_then(|name| name.split('/').next());
            tests.retain(|test| test.name.as_deref() == top && top.is_some() && !series.has_shown(aim));
            tests.retain(|test| identity::is_in_package_of(aim.failure.as_ref(), test, other));
            tests.iter_mut().for_each(|test| test.name = aim.test().map(str::to_owned));
            let found = self.search(
                (other, tests),
                (&format!("{name}-search"), self.seed),
                end(),
                (tuning::RECHECK_RUNS, false),
            )?;
            found.failures.into_iter().for_each(|(done, _)| series.add(done));
            Ok(())
        };
        let result = observer.phase("trying the failure in another version", attempt);
        let runs = series.begun() - series.ledger().set_aside.runs;
        match result {
            Ok(()) | Err(Error::Refused(_)) if is_in_tally || series.has_shown(aim) => Ok(Sighting::Shown),
            Ok(()) if runs < tuning::MEASURED_RUNS.min(self.most_runs as u64) => Ok(Sighting::TooFewRuns(runs)),
            Ok(()) => Ok(Sighting::NotShown),
            Err(Error::Refused(cause)) => Ok(Sighting::NotRun(cause)),
            Err(error) => Err(error),
        }
    }

    /// Every call uses the same seeds, so equal code gets equal counts. No run starts after this `share` of the time.
    fn rate(
        &self,
        target: &dyn Target,
        (failure, change): (&Schedule, &Change),
        runs: u64,
        share: f64,
    ) -> Result<Count, Error> {
        let session = target.session();
        let (mut failure, sources) = (failure.clone(), schedules::sources(session.source_root()));
        failure.follow_change(change, &sources);
        let aim = Aim::new(&failure, &sources, change);
        let mut count = Count::default();
        if identity::lacks_test(&aim, target) {
            return Ok(count);
        }
        let series = self.series(target, "rate", self.provoker(target, &[]).screening());
        let series = series.allowing(Allowance { each: self.time, until: Duration::MAX });
        let end = target.now() + self.time.mul_f64(share);
        for _ in 0..runs {
            // A scenario does nothing without its steps.
            let mut plan = Vec::from_iter(aim.exact().into_iter().filter(Injection::is_step));
            plan.extend(choices::all(series.next_seed()));
            let mut job = series.job(Try::Fresh(&aim, &plan));
            if !aim.is_simulated {
                job.plan = None;
            }
            let folder = job.folder.clone();
            let done = job.execute(target, None);
            let _ = fs::remove_dir_all(folder);
            match done {
                Ok(done) if done.outcome.end != End::Interrupted => {
                    let causes = independent::causes_of(&done.outcome, session.checks());
                    count.add(
                        causes.iter().map(|cause| cause.finding()).any(|(detector, src)| aim.is_same(detector, src)),
                    );
                }
                Ok(_) | Err(Error::Refused(_)) => {}
                Err(error) => return Err(error),
            }
            if target.now() > end || session.is_interrupted() {
                break;
            }
        }
        Ok(count)
    }
}
