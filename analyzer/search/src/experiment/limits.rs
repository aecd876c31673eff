//! Measures the deciding delays of a failure: how long they must be, and which limit of time they exceed.

use peerscope_explore::fairness::Doubt;
use peerscope_explore::margin::{self, NearMiss};
use peerscope_explore::pair::{Timer, Watch};
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{explain, order, pauses};
use peerscope_run::Error;

use super::attempts::{Attempts, Probe, fails_alike};
use crate::experiment::trial::Trial;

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

    /// Keeps only the `timers` that decide: the test passes if they are a little longer. Returns the lines of those with
    /// which it still fails.
    pub(super) fn rule_out_timers(
        &self,
        best: &Trial,
        timers: &mut Vec<Timer>,
        (limit, near_miss): (Option<&Doubt>, Option<&NearMiss>),
    ) -> Result<Vec<String>, Error> {
        let Some(trace) = best.outcome.traces.first().filter(|_| best.profile.cross_checks) else {
            return Ok(Vec::new());
        };
        let mut innocent = Vec::new();
        let mut deciding = Vec::new();
        // A shorter pause passes, so a timer that decides must only gain the difference. Tokio rounds it to milliseconds.
        let duration_ns = 2 * near_miss.map_or(best.paused_ns(), |it| it.shorter_ns) + tuning::BRIEF_PAUSE_NS;
        for (line, is_at_margin) in explain::suspected_timers(trace, &best.fired_in(trace), timers, limit) {
            let longest = |all: &[Timer]| all.iter().filter(|it| it.src == line).map(|it| it.length_ns).max();
            let watch = Watch { duration_ns, timers_at: Some(line.clone()), ..Watch::default() };
            let Some((run, result)) = self.watch_in(best, (&best.setup, &best.by_arrival()), watch)? else { continue };
            let is_longer = longest(&run.timers) >= longest(timers).map(|ns| ns + duration_ns / 2);
            match result {
                Probe::Passes => deciding.push(line),
                Probe::FailsAlike if is_longer => innocent.push(line),
                // The simulator cannot change every timer. A pause that ends before this one has passed instead.
                _ if is_at_margin => deciding.push(line),
                _ => {}
            }
        }
        timers.retain(|it| deciding.contains(&it.src));
        Ok(innocent)
    }

    /// Returns the limit of time that the delays of `best` exceed.
    pub(super) fn find_limit(&self, best: &Trial, near_miss: Option<&NearMiss>) -> Result<Option<Doubt>, Error> {
        let shown = near_miss.zip(best.outcome.traces.first()).and_then(|(it, trace)| it.limit(trace));
        let suspected = best.failed.as_ref().and_then(|failed| failed.limit.clone()).filter(|_| shown.is_none());
        // Nothing records that a sleep ended too early for the work after a delay. A longer one then repairs the test.
        let Some(Doubt::Slept(line)) = suspected else {
            return Ok(if near_miss.is_some() { shown } else { suspected });
        };
        if best.outcome.traces.first().is_some_and(|trace| margin::is_routine_of_others(trace, &line)) {
            return Ok(None);
        }
        let mut longer = pauses::at(&(line.clone(), false), 1, false, 2 * best.paused_ns());
        longer.rule.nth = None;
        let plan = [best.by_arrival(), vec![longer]].concat();
        Ok((self.probe(best, &best.setup.clone(), &plan)? == Probe::Passes).then_some(Doubt::Slept(line)))
    }
}
