//! Moves a deciding hold to the last place at which it breaks the test, so that different seeds tend to name one line.

use std::slice;

use crate::engine::attempts::Attempts;
use crate::engine::reordering::leading;
use crate::engine::trial::{Setup, Trial};
use crate::explore::pair::Watch;
use crate::explore::pauses::window::{self, Arrival, Held, Window};
use crate::explore::plan::{Effect, Injection};
use crate::explore::tuning::experiment as tuning;
use crate::explore::{order, pauses};
use crate::model::Trace;
use crate::runner::Error;

impl Attempts<'_> {
    /// Moves the only injection of `best`, and returns whether it has found a place. A delay is then a little longer.
    ///
    /// A preempted thread stays where it is, because a watch rule can try each of its operations.
    pub(super) fn move_to_end_of_window(&self, best: &mut Trial) -> Result<bool, Error> {
        let [own] = &best.by_arrival()[..] else { return Ok(false) };
        let is_movable = match own.effect {
            Effect::Network(_) => false,
            Effect::PreemptTask { .. } => true,
            _ => own.rule.duration_ns > 0,
        };
        // In a lab, a delay elsewhere is another fault.
        if !is_movable || !best.counts() || best.outcome.is_lab() {
            return Ok(false);
        }
        // A true cause matters more than the best place, so its checks keep half of the time.
        let attempts = Attempts { limit: self.limit / 2, ..self.clone() };
        let window = attempts.with_census(best, slice::from_ref(own), Window::of)?.flatten();
        let Some(window) = window else { return Ok(false) };
        let mut held = attempts.with_census(best, &[], |passing| window.held(passing))?.unwrap_or_default();
        if let Effect::PreemptTask { with_test, .. } = own.effect {
            held.retain(|it| it.arrival.place.1);
            let effect = Effect::PreemptTask { rank: Some(order::LAST_RANK), with_test };
            return attempts
                .move_to_last(best, &held, |it| Injection { effect, ..pauses::at(&it.place, it.nth, false, 0) });
        }
        let (margin_ns, longest_ns) = (own.rule.duration_ns, self.judge.policy.pause_ns());
        let length_ns = margin_ns + margin_ns / tuning::PRECISION + tuning::MIN_PRECISION_NS;
        let length_ns = if margin_ns <= longest_ns { length_ns.min(longest_ns) } else { length_ns };
        let pause = |is_stall| move |it: &Arrival| pauses::at(&it.place, it.nth, is_stall, length_ns);
        // A pause of one task says more than a stall of all.
        Ok(attempts.move_to_last(best, &held, pause(false))?
            || own.effect == Effect::Stall && attempts.move_to_last(best, &held, pause(true))?)
    }

    /// Adopts the `hold` at the last of the `held` arrivals at which it breaks the test.
    fn move_to_last(
        &self,
        best: &mut Trial,
        held: &[Held],
        hold: impl Fn(&Arrival) -> Injection,
    ) -> Result<bool, Error> {
        let setup = best.setup.clone();
        let mut fails_at = |arrival: &Arrival| Ok(self.adopt(best, &setup, &[hold(arrival)])? == Some(true));
        for first in window::samples(held).take(tuning::PLACES_OF_HOLD) {
            if !fails_at(&held[first].arrival)? {
                continue;
            }
            // The window can end in the middle of a loop, or in another task. Unrelated tasks can hide that end.
            let later = &held[first..];
            let later = &later[leading(later.len() - 1, |index| fails_at(&later[index + 1].arrival))?..];
            let own = Vec::from_iter(later.iter().filter(|it| it.task == later[0].task));
            let last = &own[leading(own.len() - 1, |index| fails_at(&own[index + 1].arrival))?].arrival;
            if last.nth > 1 {
                fails_at(&Arrival { nth: 1, ..last.clone() })?;
            }
            return Ok(true);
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
