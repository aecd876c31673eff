//! Finds out whether a failure depends on the time of day.

use peerscope_explore::choices::{self, Choice};
use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, Probe};
use crate::experiment::trial::{Setup, Trial, reseeded};

pub(super) fn is_clock(injection: &Injection) -> bool {
    matches!(injection.effect, Effect::Choose { kind: Choice::Clock, .. })
}

impl Attempts<'_> {
    /// Whether the pauses of `best` only break it at its phase of the wall clock.
    pub(super) fn needs_phase_of_clock(&self, best: &Trial) -> Result<bool, Error> {
        let (setup, mut plan) = (best.setup.clone(), best.by_arrival());
        // At their margin, any change could let the test pass. Beyond the user's limit, a failure would not count.
        let longest_ns = self.judge.policy.pause_ns();
        let longer = |ns: u64| (2 * ns).min(longest_ns.max(ns));
        plan.iter_mut().for_each(|it| it.rule.duration_ns = longer(it.rule.duration_ns));
        for phase in choices::far_from_turn() {
            let other = Setup { base: [&[phase], &setup.base[..]].concat(), ..setup.clone() };
            if best.delays() == 0 || self.probe(best, &other, &plan)? != Probe::Passes {
                return Ok(false);
            }
        }
        // Another time also changes what the program derives from it, which can repair one seed by chance.
        let mut failures = 0;
        for number in 1..=tuning::OTHER_SEEDS {
            let other = if setup.base.iter().any(is_clock) { reseeded(&setup, number) } else { setup.clone() };
            failures += u64::from(self.probe(best, &other, &plan)? == Probe::FailsAlike);
        }
        Ok(2 * failures > tuning::OTHER_SEEDS)
    }

    /// Moves the clock from the turn of a day to that of an ordinary second, if the failure allows that.
    pub(super) fn avoid_midnight(&self, best: &mut Trial) -> Result<(), Error> {
        let plan = best.by_arrival();
        let [base, ordinary] =
            [&best.setup.base, &plan].map(|all| Vec::from_iter(all.iter().map(choices::without_midnight)));
        if base != best.setup.base || ordinary != plan {
            let setup = Setup { base, ..best.setup.clone() };
            if self.probe(best, &setup, &[])? == Probe::Passes {
                self.adopt(best, &setup, &ordinary)?;
            }
        }
        Ok(())
    }
}
