//! Explains a failure by the injections that shrinking has left: places them, checks them, and describes their effect.

use peerscope_explore::explain::{self, Deciding, Effects, MAX_DECIDING};
use peerscope_explore::fairness::Doubt;
use peerscope_explore::margin::NearMiss;
use peerscope_explore::plan::{Effect, Rule};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{order, schedule};
use peerscope_run::Error;

use super::attempts::{Attempts, fails_alike};
use super::clock::is_clock;
use super::seeds::Backing;
use crate::experiment::trial::{Setup, Trial};
use crate::report::twin::{Cause, CauseKind};
use crate::schedules;

/// The ways in which injections can be a cause that a reader can act on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Few,
    /// Many values of one kind. A sum of random draws, for example, has no single one that decides.
    OneKind,
    /// Many preemptions at one line.
    OneLine,
}

fn shape(best: &Trial) -> Option<Shape> {
    if best.fired.len() <= MAX_DECIDING {
        return Some(Shape::Few);
    }
    if best.plan.iter().all(|it| it.is_choice() && it.effect == best.plan[0].effect) {
        return Some(Shape::OneKind);
    }
    let line = &best.fired[0].exact.rule.at;
    let is_one_line = best.fired.iter().all(|it| it.exact.is_preemption() && it.exact.rule.at == *line);
    (is_one_line && best.profile.cross_checks).then_some(Shape::OneLine)
}

/// Whether a failure counts, and comes from holding up a few tasks.
fn holds_tasks(best: &Trial, shape: Shape) -> bool {
    shape == Shape::Few && best.counts() && !best.fired.iter().any(|it| it.exact.is_choice())
}

impl Attempts<'_> {
    pub(super) fn explain_injections(&mut self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let reads_clock = best.used_base().iter().any(is_clock);
        let near_miss = self.place_and_measure(best)?;
        let Some(shape) = shape(best) else { return Ok(None) };
        if self.target.session().is_interrupted() {
            return Ok(None);
        }
        if shape == Shape::Few && !self.pin_arrivals(best)? {
            return Ok(None);
        }
        if !self.has_twin(best, near_miss.as_ref())? {
            return Ok(None);
        }
        let effects = if holds_tasks(best, shape) { self.find_effects(best, &[])? } else { Effects::default() };
        let may_need_clock = shape == Shape::Few && best.counts() && reads_clock;
        let needs_clock = may_need_clock && self.needs_phase_of_clock(best)?;
        if self.may_be_chance(best, shape, &effects)? {
            return Ok(None);
        }
        self.describe(best, effects, near_miss.as_ref(), needs_clock)
    }

    /// Moves a hold to the end of its window, and makes delays as short as possible.
    fn place_and_measure(&self, best: &mut Trial) -> Result<Option<NearMiss>, Error> {
        let mut near_miss = None;
        if best.delays() > 0 && best.fired.len() <= MAX_DECIDING {
            near_miss = self.find_margin(best)?;
        }
        if self.move_to_end_of_window(best)? && best.delays() > 0 {
            near_miss = self.find_margin(best)?;
        }
        Ok(near_miss)
    }

    /// Gives `best` the plan of its replay, with a rule for each arrival. Returns whether it still fails.
    fn pin_arrivals(&self, best: &mut Trial) -> Result<bool, Error> {
        self.reduce_base(best)?;
        self.avoid_midnight(best)?;
        // The simulators record more about a rule for one line, and a replay has the rules in this order.
        let (setup, mut exact) = (best.setup.clone(), best.by_arrival());
        exact.sort_by_key(schedule::position);
        self.replace(best, (&setup, &exact), fails_alike)
    }

    /// Whether the same run passes without the injections. The judge then compares `best` with the runs that pass.
    fn has_twin(&mut self, best: &mut Trial, near_miss: Option<&NearMiss>) -> Result<bool, Error> {
        // One that does not count has had its control, which is its twin.
        if best.counts() {
            let Some(twin) = self.keep_twin(&best.setup, &[])? else { return Ok(false) };
            self.baseline = twin.baseline();
            self.assess(best);
        }
        // A timeout that the twin has too may still be one that decides.
        if let Some(near_miss) = near_miss
            && best.counts()
        {
            self.baseline = near_miss.baseline.clone();
            self.assess(best);
        }
        Ok(true)
    }

    /// Whether the injections may only have shifted the later events of this one seed.
    fn may_be_chance(&mut self, best: &Trial, shape: Shape, effects: &Effects) -> Result<bool, Error> {
        let breaks_assertion = holds_tasks(best, shape) && best.cause().is_some_and(|cause| cause.is_assertion());
        let needs_pair = breaks_assertion && best.delays() == 0 && !best.profile.cross_checks;
        if needs_pair && !effects.swaps_two_lines() {
            return Ok(true);
        }
        let is_short = (1..tuning::SHORT_PAUSE_NS).contains(&best.paused_ns());
        let mut plan = match shape {
            Shape::OneLine => {
                let rule = Rule { at: best.fired[0].exact.rule.at.clone(), ..Rule::default() };
                order::at_every_point(&rule, Effect::Preempt { rank: None })
            }
            _ if is_short || breaks_assertion => best.by_arrival(),
            _ => return Ok(false),
        };
        if is_short {
            // Random delays of the same size would hide it.
            plan.iter_mut().for_each(|it| it.rule.duration_ns *= tuning::LONG_PAUSE_FACTOR);
        }
        // Two tasks that change places at one line may only arrange what the other injections need.
        let is_proved = if best.fired.len() > 1 { effects.swaps_two_lines() } else { effects.is_confirmed };
        let backing = match is_proved || effects.is_necessary || best.delays() > 0 {
            true if !is_short => Backing::Experiment,
            false if shape == Shape::Few && effects.order.is_none() => Backing::None,
            _ => Backing::Trace,
        };
        Ok(!self.decides_elsewhere(best, &plan, backing)?)
    }

    fn describe(
        &self,
        best: &Trial,
        mut effects: Effects,
        near_miss: Option<&NearMiss>,
        needs_clock: bool,
    ) -> Result<Option<Cause>, Error> {
        let sources = schedules::sources(self.target.session().source_root());
        let mut limit = self.find_limit(best, near_miss)?;
        let innocent = self.rule_out_timers(best, &mut effects.timers, (limit.as_ref(), near_miss))?;
        limit.take_if(|it| matches!(it, Doubt::Timeout(line) if innocent.contains(line)));
        let [trace] = &best.outcome.traces[..] else { return Ok(None) };
        let mut cause =
            Deciding { trace, fired: &best.fired, limit: limit.as_ref(), needs_clock, effects, sources: &sources }
                .cause();
        if let Some(cause) = cause.as_mut().filter(|it| it.is_race_in_program && it.kind == CauseKind::Order) {
            let starts = explain::starts_in_test(trace, &sources);
            cause.is_race_in_program = !self.fails_without_overlap(best, starts)?;
        }
        Ok(cause)
    }

    /// Whether the failure also happens before the task that the test starts at one of these lines has begun. The test
    /// has then made two calls in the wrong order, and nothing in the program has raced.
    fn fails_without_overlap(&self, best: &Trial, starts: Vec<String>) -> Result<bool, Error> {
        let setup = Setup { seed: order::calm_seed(best.setup.seed), ..best.setup.clone() };
        for at in starts.into_iter().take(MAX_DECIDING) {
            if let Some(trial) = self.observe(&setup, &order::start_last(at))?
                && let ([held, ..], [trace]) = (&trial.fired[..], &trial.outcome.traces[..])
                && trial.cause() == best.cause()
                && explain::fails_during(trace, held)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
