//! Explains a failure that needs no injection, by bringing it about with one in a setup that passes.

use std::mem;
use std::ops::RangeInclusive;

use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{choices, order};
use peerscope_run::Error;

use super::attempts::{Attempts, Probe, minimize};
use crate::experiment::trial::{Setup, Trial, reseeded};
use crate::report::twin::Cause;

/// The numbers of the other seeds that an experiment tries.
type Tries = RangeInclusive<u64>;

impl Attempts<'_> {
    /// If it finds no cause, `best` returns to its own setup.
    pub(super) fn explain_in_passing_setup(&mut self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let own = best.setup.clone();
        if !self.move_to_passing_setup(best)? {
            return Ok(None);
        }
        let cause = self.explain_injections(best)?;
        if cause.is_none() {
            self.adopt(best, &own, &[])?;
        }
        Ok(cause)
    }

    /// Makes a failure that needs no injection one that does.
    pub(crate) fn move_to_passing_setup(&self, best: &mut Trial) -> Result<bool, Error> {
        let (setup, values) = (best.setup.clone(), best.used_base());
        // If the same values pass in a calm run, the order of tasks is the likelier cause, and gets the first tries.
        let calm = Setup { seed: order::calm_seed(reseeded(&setup, 1).seed), ..setup.clone() };
        let prefers_order = !values.is_empty() && self.probe(best, &calm, &[])? == Probe::Passes;
        for tries in [1..=tuning::FIRST_TRIES, tuning::FIRST_TRIES + 1..=tuning::TRIES] {
            let is_due = !prefers_order || *tries.start() > 1;
            let may_be_values = is_due && !values.is_empty() && self.always(best, &setup, &[], Probe::FailsAlike)?;
            if may_be_values && self.blame_values(best, &setup, values.clone(), tries.clone())?
                || self.blame_order(best, &setup, tries.clone())?
            {
                return self.minimize(best).map(|()| true);
            }
        }
        Ok(false)
    }

    /// Injects the `values` of a failing `setup` into a base with which it passes.
    fn blame_values(
        &self,
        best: &mut Trial,
        setup: &Setup,
        values: Vec<Injection>,
        tries: Tries,
    ) -> Result<bool, Error> {
        for number in tries {
            let passing = Setup { base: choices::all(reseeded(setup, number).seed), ..setup.clone() };
            if self.probe(best, &passing, &[])? != Probe::Passes {
                continue;
            }
            let fails = |plan: &[Injection]| Ok(Some(self.probe(best, &passing, plan)? == Probe::FailsAlike));
            let kinds = minimize(values, fails)?;
            // The seed chooses the time of day, so a few seeds may fail by themselves.
            let others = reseeded(&passing, tuning::TRIES);
            return Ok(self.always(best, &passing, &kinds, Probe::FailsAlike)?
                && (self.always(best, &passing, &[], Probe::Passes)?
                    || self.always(best, &others, &[], Probe::Passes)?
                        && self.always(best, &others, &kinds, Probe::FailsAlike)?)
                && self.adopt(best, &passing, &kinds)? == Some(true));
        }
        Ok(false)
    }

    /// Looks for a seed that passes by itself, and fails with preemptions. A calm one stands in for each that fails.
    pub(super) fn blame_order(&self, best: &mut Trial, setup: &Setup, tries: Tries) -> Result<bool, Error> {
        let (mut has_passed, first) = (false, *tries.start());
        for number in tries {
            let usual = reseeded(setup, number);
            let calm = Setup { seed: order::calm_seed(usual.seed), ..usual.clone() };
            for setup in [usual, calm] {
                if self.probe(best, &setup, &[])? == Probe::Passes {
                    let is_first = !mem::replace(&mut has_passed, true);
                    if is_first && self.hold_at_one_line(best, &setup)?
                        || self.adopt(best, &setup, &order::sample())? == Some(true)
                    {
                        return Ok(true);
                    }
                    break;
                }
            }
            if !has_passed && number >= first + tuning::OTHER_SEEDS {
                break;
            }
        }
        Ok(false)
    }
}
