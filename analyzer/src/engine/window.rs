//! Moves a deciding pause to the last place at which it breaks the test, so that all seeds name the same line.

use super::attempts::Attempts;
use super::trial::{Setup, Trial};
use crate::explore::pair::Watch;
use crate::explore::pauses;
use crate::explore::plan::{Effect, Injection};
use crate::explore::tuning::experiment as tuning;
use crate::explore::window::{Arrival, Window};
use crate::model::Trace;
use crate::runner::Error;

impl Attempts<'_> {
    /// Returns whether the only delay of `best` has moved. It is then a little longer than its margin.
    pub(super) fn move_to_end_of_window(&self, best: &mut Trial) -> Result<bool, Error> {
        let [own] = &best.by_arrival()[..] else { return Ok(false) };
        // In a lab, a delay elsewhere is another fault.
        if own.rule.duration_ns == 0 || matches!(own.effect, Effect::Network(_)) || best.outcome.is_lab() {
            return Ok(false);
        }
        let Some(window) = self.with_census(best, std::slice::from_ref(own), Window::of)?.flatten() else {
            return Ok(false);
        };
        let places = self.with_census(best, &[], |passing| window.places(passing))?.unwrap_or_default();
        let (setup, margin_ns) = (best.setup.clone(), own.rule.duration_ns);
        let mut length_ns = margin_ns + margin_ns / tuning::PRECISION + tuning::MIN_PRECISION_NS;
        if margin_ns <= self.judge.policy.pause_ns() {
            length_ns = length_ns.min(self.judge.policy.pause_ns());
        }
        // A pause of one task says more than a stall of all.
        for is_stall in [false].into_iter().chain((own.effect == Effect::Stall).then_some(true)) {
            for Arrival { place, nth } in places.iter().take(tuning::PLACES_OF_PAUSE) {
                let at = |nth| [pauses::at(place, nth, is_stall, length_ns)];
                if self.adopt(best, &setup, &at(*nth))? == Some(true) {
                    if *nth > 1 {
                        self.adopt(best, &setup, &at(1))?;
                    }
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    /// Runs `plan` so that it records every arrival, and reads its trace.
    fn with_census<T>(
        &self,
        best: &mut Trial,
        plan: &[Injection],
        read: impl FnOnce(&Trace) -> T,
    ) -> Result<Option<T>, Error> {
        let base = [&best.setup.base[..], &[Injection::census()]].concat();
        let setup = Setup { base, watch: Some(Watch::default()), ..best.setup.clone() };
        let mut result = None;
        if !self.is_spent(best) {
            self.replace(best, (&setup, plan), |trial, _| {
                result = trial.outcome.traces.first().map(read);
                false
            })?;
        }
        Ok(result)
    }
}
