//! Finds out whether a failure needs the other tests of its process, and which of them.

use std::fs;

use peerscope_explore::explain;
use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;
use peerscope_run::target::Meeting;

use super::attempts::{Attempts, Probe, minimize};
use crate::experiment::trial::{Setup, Trial, reseeded};
use crate::report::twin::{Cause, PASSING};

impl Attempts<'_> {
    /// Reduces the tests that share a process with the one that failed. Returns a cause if it needs any of them.
    pub(super) fn explain_by_others(&mut self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let Setup { test, others, .. } = best.setup.clone();
        let id = best.failed.as_ref().and_then(|failed| failed.test.as_ref());
        // The report of a data race names no test.
        let victim = best.outcome.tests.iter().find(|test| Some(&test.id) == id);
        let Some(victim) = victim.or_else(|| best.outcome.failed_tests(self.target.session().checks()).next()) else {
            return Ok(None);
        };
        let (victim, plan) = (victim.name.clone(), best.plan.clone());
        let others = Vec::from_iter(test.into_iter().chain(others).filter(|name| *name != victim));
        (best.setup.test, best.setup.others) = (Some(victim), others.clone());
        let is_at_once = self.are_at_once(best);
        let seeds = if is_at_once { tuning::SEEDS_AT_ONCE } else { 1 };
        let fails_in = |best: &mut Trial, setup: Setup, plan: &[Injection]| {
            for number in 0..seeds {
                let setup = if number == 0 { setup.clone() } else { reseeded(&setup, number) };
                match self.adopt(best, &setup, plan)? {
                    Some(false) => {}
                    result => return Ok(result),
                }
            }
            Ok(Some(false))
        };
        let alone = |best: &Trial| Setup { others: Vec::new(), shuffle: None, ..best.setup.clone() };
        if fails_in(best, alone(best), &plan)? != Some(false) {
            return Ok(None);
        }
        if best.setup.shuffle.is_some() && self.target.meeting() != Meeting::Shuffled {
            fails_in(best, Setup { shuffle: None, ..best.setup.clone() }, &plan)?;
        }
        // A few aimed preemptions break far more seeds than the random ones do, which makes each trial below cheaper.
        let is_simulated = self.run.seed.is_some();
        if is_at_once && is_simulated {
            self.shrink(best)?;
        }
        let plan = if best.fired.is_empty() { plan } else { best.plan.clone() };
        minimize(others, |others| fails_in(best, Setup { others: others.to_vec(), ..best.setup.clone() }, &plan))?;
        self.reserve_a_third();
        // The test may be flaky by itself, and the others only shift its timing. It then passes under most seeds.
        let (mut recurs, setup) = (self.run.seed.is_some() && self.cannot_vary(&alone(best))?, best.setup.clone());
        for number in 1..=seeds.max(tuning::OTHER_SEEDS) {
            recurs = recurs || self.probe(best, &reseeded(&setup, seeds + number), &plan)? == Probe::FailsAlike;
        }
        self.reserve_a_third();
        // In real time, a rare failure beside other tests does not show that it needs them.
        let recurs = recurs && (is_simulated || self.always(best, &setup, &plan, Probe::FailsAlike)?);
        self.shrink(best)?;
        // Tests that run at once race like any other tasks.
        if recurs && is_at_once && is_simulated && best.counts() {
            let race = self.first_claim(super::OF_CHOICES, best)?.and_then(|claim| claim.cause.order);
            if race.is_some() {
                return Ok(Some(explain::other_tests(&best.setup.others, true, race)));
            }
            let _ = fs::remove_dir_all(self.folder.join(PASSING));
        }
        self.reduce_base(best)?;
        let has_twin = recurs && self.keep_twin(&alone(best), &[])?.is_some();
        Ok(has_twin.then(|| explain::other_tests(&best.setup.others, is_at_once, None)))
    }

    /// Whether the tests of `trial` run at the same time.
    pub(crate) fn are_at_once(&self, trial: &Trial) -> bool {
        self.target.meeting() == Meeting::AtOnce || trial.outcome.has_parallel_tests()
    }

    /// Whether `setup` passes without making any choice, and so with every seed.
    fn cannot_vary(&self, setup: &Setup) -> Result<bool, Error> {
        let passing = self.observe(setup, &[])?.filter(Trial::has_passed);
        Ok(passing.is_some_and(|trial| trial.outcome.choices().is_some_and(|kinds| kinds.is_empty())))
    }
}
