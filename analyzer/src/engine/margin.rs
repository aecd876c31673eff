//! Measures a deciding delay: how long it must be, how late it can come, and which limit of time it exceeds.

use super::attempts::{Attempts, Probe, fails_alike};
use super::reordering::leading;
use super::trial::{Setup, Trial};
use crate::explore::fairness::Doubt;
use crate::explore::margin::NearMiss;
use crate::explore::pair::Watch;
use crate::explore::plan::{Effect, Injection, Rule};
use crate::explore::tuning::experiment as tuning;
use crate::explore::window::{self, Arrival, Window};
use crate::explore::{order, pauses};
use crate::model::Trace;
use crate::runner::Error;

impl Attempts<'_> {
    /// Shortens the delays and pauses as far as the failure allows. If it needs no time at all, preemptions replace them.
    /// Returns the last run that passed with shorter ones.
    pub(super) fn find_margin(&self, best: &mut Trial) -> Result<Option<NearMiss>, Error> {
        let (setup, exact, whole) = (best.setup.clone(), best.by_arrival(), best.paused_ns());
        let as_preemption = |it: &Injection| match it.takes_time() {
            true => order::at_every_point(&Rule { at: it.rule.at.clone(), ..Rule::default() }, order::LAST),
            false => vec![it.clone()],
        };
        if self.adopt(best, &setup, &Vec::from_iter(exact.iter().flat_map(as_preemption)))? == Some(true) {
            return self.minimize(best).map(|()| None);
        }
        let scaled = |ns: u64| {
            let scale = |own: u64| (u128::from(own) * u128::from(ns) / u128::from(whole)) as u64;
            let mut plan = exact.clone();
            plan.iter_mut()
                .filter(|it| it.rule.duration_ns > 0)
                .for_each(|it| it.rule.duration_ns = scale(it.rule.duration_ns).max(1));
            plan
        };
        let (limit, mut passes, mut fails) = (self.judge.policy.pause_ns(), 0, whole);
        let mut passing = None;
        while !self.is_spent(best) {
            let precision = if best.counts() { tuning::PRECISION } else { tuning::PRECISION_IN_DOUBT };
            // The first question is whether the failure counts. Short margins are the most common.
            let ns = match passes {
                _ if passes < limit && limit < fails => limit,
                _ if fails - passes <= (fails / precision).max(tuning::MIN_PRECISION_NS) => break,
                0 => fails / 4,
                _ => passes.midpoint(fails),
            };
            let is_alike = self.replace(best, (&setup, &scaled(ns)), |trial, best| {
                passing = trial.has_passed().then(|| (ns, trial.baseline())).or(passing.take());
                fails_alike(trial, best)
            })?;
            *(if is_alike { &mut fails } else { &mut passes }) = ns;
        }
        if (1..tuning::SHORT_PAUSE_NS).contains(&fails)
            && self.blame_order(best, &setup, 1..=tuning::TRIES_WITHOUT_PAUSE)?
        {
            return self.minimize(best).map(|()| None);
        }
        Ok(passing.map(|(ns, baseline)| NearMiss { baseline, shorter_ns: fails - ns }))
    }

    /// Moves the only delay of `best` to the last place at which it breaks the test, so that all seeds name one line.
    /// Returns whether it has found one. The delay is then a little longer than its margin.
    pub(super) fn move_to_end_of_window(&self, best: &mut Trial) -> Result<bool, Error> {
        let [own] = &best.by_arrival()[..] else { return Ok(false) };
        // In a lab, a delay elsewhere is another fault.
        if own.rule.duration_ns == 0 || matches!(own.effect, Effect::Network(_)) || best.outcome.is_lab() {
            return Ok(false);
        }
        let Some(window) = self.with_census(best, std::slice::from_ref(own), Window::of)?.flatten() else {
            return Ok(false);
        };
        let held = self.with_census(best, &[], |passing| window.held(passing))?.unwrap_or_default();
        let (setup, margin_ns) = (best.setup.clone(), own.rule.duration_ns);
        let mut length_ns = margin_ns + margin_ns / tuning::PRECISION + tuning::MIN_PRECISION_NS;
        if margin_ns <= self.judge.policy.pause_ns() {
            length_ns = length_ns.min(self.judge.policy.pause_ns());
        }
        // A pause of one task says more than a stall of all.
        for is_stall in [false].into_iter().chain((own.effect == Effect::Stall).then_some(true)) {
            let mut fails_at = |Arrival { place, nth }: &Arrival| {
                Ok(self.adopt(best, &setup, &[pauses::at(place, *nth, is_stall, length_ns)])? == Some(true))
            };
            for index in window::samples(&held).take(tuning::PLACES_OF_PAUSE) {
                if !fails_at(&held[index].arrival)? {
                    continue;
                }
                // The window can end in the middle of a loop, or in another task. Unrelated tasks can hide that end.
                let index =
                    index + leading(held.len() - index - 1, |later| fails_at(&held[index + later + 1].arrival))?;
                let own = Vec::from_iter(held[index..].iter().filter(|it| it.task == held[index].task));
                let last = &own[leading(own.len() - 1, |later| fails_at(&own[later + 1].arrival))?].arrival;
                if last.nth > 1 {
                    fails_at(&Arrival { nth: 1, ..last.clone() })?;
                }
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the limit of time that the delays of `best` exceed.
    pub(super) fn find_limit(&self, best: &mut Trial, near_miss: Option<&NearMiss>) -> Result<Option<Doubt>, Error> {
        let shown = near_miss.zip(best.outcome.traces.first()).and_then(|(it, trace)| it.limit(trace));
        let suspected = best.failed.as_ref().and_then(|failed| failed.limit.clone()).filter(|_| shown.is_none());
        // Nothing records that a sleep ended too early for the work after a delay. A longer one then repairs the test.
        let Some(Doubt::Slept(line)) = suspected else {
            return Ok(if near_miss.is_some() { shown } else { suspected });
        };
        let mut longer = pauses::at(&(line.clone(), false), 1, false, 2 * best.paused_ns());
        longer.rule.nth = None;
        let plan = [best.by_arrival(), vec![longer]].concat();
        Ok((self.probe(best, &best.setup.clone(), &plan)? == Probe::Passes).then_some(Doubt::Slept(line)))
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
