//! Asks how a plan does under other seeds. Under one seed, any injection may decide merely by shifting later events.

use peerscope_explore::choices::Choice;
use peerscope_explore::explain::tally::Tally;
use peerscope_explore::order;
use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, Probe, Probed, fails_alike};
use crate::experiment::trial::{Setup, Trial, reseeded};

/// Whether another seed keeps the random draws. With the same ones, an injection may only change which task gets which.
/// With others, it may lack a value that its failure needs, so those runs can only speak against it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Values {
    Same,
    Other,
}

/// What else shows how an injection breaks a test. The less there is, the more seeds it must break.
#[derive(Clone, Copy)]
pub(super) enum Backing {
    Experiment,
    Trace,
    None,
}

impl Attempts<'_> {
    /// Returns how a run with `plan` ends.
    pub(super) fn probe(&self, best: &Trial, setup: &Setup, plan: &[Injection]) -> Result<Probe, Error> {
        if best.ignores_seed() && best.plan == plan && best.setup.equals_but_for_seed(setup) {
            return Ok(Probe::FailsAlike);
        } else if let Some(known) = self.probed.borrow().iter().find(|it| it.stands_for(setup, plan)) {
            return Ok(known.result);
        }
        let trial = if self.is_spent(best) { None } else { self.observe(setup, plan)? };
        let (result, ignores_seed) = match trial {
            Some(trial) if trial.has_passed() => (Probe::Passes, trial.ignores_seed()),
            Some(trial) if fails_alike(&trial, best) => (Probe::FailsAlike, trial.ignores_seed()),
            _ => return Ok(Probe::Unknown),
        };
        // Several experiments ask how the same seeds do by themselves.
        if self.run.seed.is_some() && (ignores_seed || plan.is_empty()) {
            self.probed.borrow_mut().push(Probed { setup: setup.clone(), plan: plan.to_vec(), ignores_seed, result });
        }
        Ok(result)
    }

    /// Whether each of some other seeds gives this result.
    pub(super) fn always(&self, best: &Trial, setup: &Setup, plan: &[Injection], result: Probe) -> Result<bool, Error> {
        for number in 1..=tuning::OTHER_SEEDS {
            if self.probe(best, &reseeded(setup, number), plan)? != result {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether `plan` also decides the result under other seeds. Steps and timers have random delays, so any injection can
    /// break one seed merely by shifting all later events.
    pub(super) fn decides_elsewhere(
        &mut self,
        best: &Trial,
        plan: &[Injection],
        backing: Backing,
    ) -> Result<bool, Error> {
        self.reserve_a_third();
        let runs = [&[], plan];
        let breaks_seeds = match backing {
            Backing::Experiment => true,
            Backing::Trace => self.tally(best, runs, Values::Same)?.shows_cause(),
            Backing::None => self.tally(best, runs, Values::Same)?.shows_strong_cause(),
        };
        Ok(breaks_seeds && !self.tally(best, runs, Values::Other)?.is_contradicted())
    }

    /// Compares a plan that has passed with one that has failed, under other seeds.
    pub(super) fn tally(
        &self,
        best: &Trial,
        [passing, failing]: [&[Injection]; 2],
        values: Values,
    ) -> Result<Tally, Error> {
        let (setup, mut tally) = (best.setup.clone(), Tally::default());
        for number in 1..=tuning::TRIES {
            let is_hopeless = self.run.seed.is_none() && tally.often_passes();
            if tally.is_complete() || is_hopeless || values == Values::Other && tally.is_steady() {
                break;
            }
            let mut other = reseeded(&setup, number);
            if values == Values::Other {
                other.base.retain(|it| !matches!(it.effect, Effect::Choose { kind: Choice::Random, .. }));
            }
            if setup.seed == order::calm_seed(setup.seed) {
                other.seed = order::calm_seed(other.seed);
            }
            let results = [self.probe(best, &other, passing)?, self.probe(best, &other, failing)?];
            if !results.contains(&Probe::Unknown) {
                tally.add(results.map(|it| it == Probe::FailsAlike));
            }
        }
        Ok(tally)
    }
}
