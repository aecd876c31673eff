//! Moves a deciding hold to the last place at which it breaks the test, so that different seeds tend to name one line.

use std::slice;

use peerscope_explore::order;
use peerscope_explore::pair::Watch;
use peerscope_explore::pauses::window::{self, Arrival, Held, Window};
use peerscope_explore::pauses::{self};
use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, fails_alike};
use super::reordering::bisection::leading;
use crate::experiment::trial::{Setup, Trial};
use crate::model::Trace;

impl Attempts<'_> {
    /// Moves the only injection of `best`, and returns whether it has found a place. A delay is then a little longer.
    pub(super) fn move_to_end_of_window(&self, best: &mut Trial) -> Result<bool, Error> {
        let [own] = &best.by_arrival()[..] else { return Ok(false) };
        let is_movable = own.is_preemption() || own.rule.duration_ns > 0 && !matches!(own.effect, Effect::Network(_));
        if !is_movable || !best.counts() || !best.profile.moves_holds {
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
            let hold = |it: &Arrival| vec![pauses::at(&it.place, it.nth, false, 0).with_effect(effect)];
            return attempts.move_to_last(best, &held, hold);
        } else if own.is_preemption() {
            held.retain(|it| !it.arrival.place.1);
            let hold = |it: &Arrival| order::at_every_point(&pauses::at(&it.place, it.nth, false, 0).rule, order::LAST);
            return attempts.move_to_last(best, &held, hold);
        }
        let (margin_ns, longest_ns) = (own.rule.duration_ns, self.judge.policy.pause_ns());
        let within_limit = |ns: u64| if margin_ns <= longest_ns { ns.min(longest_ns) } else { ns };
        let length_ns = within_limit(margin_ns + margin_ns / tuning::PRECISION + tuning::MIN_PRECISION_NS);
        let pause = |is_stall, ns| move |it: &Arrival| vec![pauses::at(&it.place, it.nth, is_stall, ns)];
        if own.effect != Effect::Stall {
            return attempts.move_to_last(best, &held, pause(false, length_ns));
        }
        // A pause of one task says more than a stall of all. It must also outlast what the others do after the stall.
        Ok(attempts.move_to_last(best, &held, pause(false, within_limit(length_ns + tuning::BRIEF_PAUSE_NS)))?
            || attempts.move_to_last(best, &held, pause(true, length_ns))?)
    }

    /// Adopts the `hold` at the last of the `held` arrivals at which it breaks the test.
    fn move_to_last(
        &self,
        best: &mut Trial,
        held: &[Held],
        hold: impl Fn(&Arrival) -> Vec<Injection>,
    ) -> Result<bool, Error> {
        let setup = best.setup.clone();
        let is_single = |trial: &Trial, best: &Trial| fails_alike(trial, best) && trial.fired.len() == 1;
        let mut fails_at =
            |arrival: &Arrival| Ok(!self.is_spent(best) && self.replace(best, (&setup, &hold(arrival)), is_single)?);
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
        best: &Trial,
        plan: &[Injection],
        read: impl FnOnce(&Trace) -> T,
    ) -> Result<Option<T>, Error> {
        let base = [&best.setup.base[..], &[Injection::census()]].concat();
        let setup = Setup { base, watch: Some(Watch::default()), ..best.setup.clone() };
        if self.is_spent(best) {
            return Ok(None);
        }
        Ok(self.observe(&setup, plan)?.and_then(|trial| trial.outcome.traces.first().map(read)))
    }
}
