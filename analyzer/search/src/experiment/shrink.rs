//! Removes what a failure does not need: other tests, injections, and rules of its base.

use peerscope_explore::explain::MAX_DECIDING;
use peerscope_explore::plan::Injection;
use peerscope_run::Error;
use peerscope_run::target::Sharing;

use super::attempts::{Attempts, Probe, fails_alike, minimize};
use crate::experiment::trial::{Setup, Trial};

impl Attempts<'_> {
    /// Leaves out the other tests and their rules, if the failure remains.
    pub(crate) fn narrow(&self, best: &mut Trial) -> Result<(), Error> {
        let (tests, id) = (&best.outcome.tests, best.failed.as_ref().and_then(|failed| failed.test.as_ref()));
        let Some(failed) = tests.iter().find(|test| Some(&test.id) == id) else { return Ok(()) };
        if self.target.sharing() == Sharing::Never && self.run.test.is_none()
            || tests.iter().any(|other| other.name != failed.name)
        {
            let setup = Setup { test: Some(failed.name.clone()), ..best.setup.clone() };
            let mut own = best.by_line();
            own.retain(|it| it.rule.test.is_none() || it.rule.test.as_ref() == id);
            self.replace(best, (&setup, &own), fails_alike)?;
        }
        Ok(())
    }

    /// Tries to do without any injection, and else without some.
    pub fn shrink(&self, best: &mut Trial) -> Result<(), Error> {
        let setup = best.setup.clone();
        // A failure in doubt has had its control.
        if best.fired.is_empty() || best.counts() && self.adopt(best, &setup, &[])? != Some(false) {
            return Ok(());
        }
        let (preemptions, delays): (Vec<_>, Vec<_>) = best.by_line().into_iter().partition(Injection::is_preemption);
        if !preemptions.is_empty() && !delays.is_empty() && self.adopt(best, &setup, &preemptions)? == Some(false) {
            self.adopt(best, &setup, &delays)?;
        }
        self.minimize(best)
    }

    /// Removes the injections of whole lines, and then single ones. Only in a simulation does an arrival keep its number.
    pub fn minimize(&self, best: &mut Trial) -> Result<(), Error> {
        let setup = best.setup.clone();
        minimize(best.by_line(), |plan| self.adopt(best, &setup, plan))?;
        if self.run.seed.is_none() {
            return Ok(());
        }
        // In a stress test, any one of many arrivals will do, and each run is slow.
        if let [first, others @ ..] = &best.by_arrival()[..]
            && others.len() >= MAX_DECIDING
        {
            self.adopt(best, &setup, std::slice::from_ref(first))?;
        }
        minimize(best.by_arrival(), |plan| self.adopt(best, &setup, plan)).map(drop)
    }

    /// Leaves to the seed all kinds of choice that can be left to it, so that the schedule is small.
    pub(super) fn reduce_base(&self, best: &mut Trial) -> Result<(), Error> {
        let (setup, plan) = (best.setup.clone(), best.by_arrival());
        let fails_with = |best: &mut Trial, base: &[Injection]| {
            let setup = Setup { base: base.to_vec(), ..setup.clone() };
            // The injections must still be what decides.
            let is_needed = plan.is_empty() || self.probe(best, &setup, &[])? == Probe::Passes;
            if is_needed { self.adopt(best, &setup, &plan) } else { Ok(Some(false)) }
        };
        let mut base = best.used_base();
        if plan.iter().any(Injection::is_choice) {
            // The twin may make choices that the failing run does not.
            base = Vec::from_iter(setup.base.iter().filter(|it| it.is_choice()).cloned());
        }
        if best.counts() && !base.is_empty() {
            base = match fails_with(best, &[])? {
                Some(true) => Vec::new(),
                _ => minimize(base, |base| fails_with(best, base))?,
            };
        }
        best.setup.base = base;
        Ok(())
    }
}
