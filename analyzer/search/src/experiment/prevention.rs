//! Explains a failure that no injection brings about, by one that prevents it. The twin is then the run with that injection.

use peerscope_explore::explain::{Deciding, MAX_DECIDING};
use peerscope_explore::order;
use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, Probe, fails_alike, minimize};
use super::seeds::Values;
use crate::experiment::trial::{Setup, Trial, reseeded};
use crate::report::twin::Cause;
use crate::schedules;

impl Attempts<'_> {
    pub(super) fn explain_by_what_passes(&self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let Some(plan) = self.passing_order(best)? else { return Ok(None) };
        let Some(twin) = self.keep_twin(&best.setup, &plan)? else { return Ok(None) };
        let effects = self.find_effects(best, &plan)?;
        let [trace] = &twin.outcome.traces[..] else { return Ok(None) };
        let sources = schedules::sources(self.target.session().source_root());
        Ok(Deciding { trace, fired: &twin.fired, limit: None, needs_clock: false, effects, sources: &sources }
            .cause_of_pass())
    }

    /// Returns the preemptions without which the test always fails.
    fn passing_order(&self, best: &mut Trial) -> Result<Option<Vec<Injection>>, Error> {
        if !self.always(best, &best.setup.clone(), &[], Probe::FailsAlike)? {
            return Ok(None);
        }
        let Some((setup, plan)) = self.find_passing_order(best)? else { return Ok(None) };
        let passes = |plan: &[Injection]| {
            if self.is_spent(best) { Ok(None) } else { Ok(Some(self.probe(best, &setup, plan)? == Probe::Passes)) }
        };
        let plan = minimize(plan, passes)?;
        if plan.len() > MAX_DECIDING
            || !self.always(best, &setup, &plan, Probe::Passes)?
            || !self.replace(best, (&setup, &[]), fails_alike)?
            || self.tally(best, [&plan, &[]], Values::Other)?.is_contradicted()
        {
            return Ok(None);
        }
        Ok(Some(plan))
    }

    /// Returns a setup that passes with preemptions, and those preemptions.
    fn find_passing_order(&self, best: &Trial) -> Result<Option<(Setup, Vec<Injection>)>, Error> {
        for number in (1..=tuning::TRIES).take_while(|_| !self.is_spent(best)) {
            let setup = reseeded(&best.setup, number);
            if let Some(trial) = self.observe(&setup, &order::sample())?.filter(Trial::has_passed) {
                return Ok(Some((setup, trial.by_arrival())));
            }
        }
        Ok(None)
    }
}
