//! Finds the choice that decides a simulated failure, by changing choices until one run fails and its twin passes.
//!
//! Shrinking has already reduced the injections. If none is left, the seed or the values of the base are to blame. The
//! failure is then moved to a setup that passes, where it is an injection again.

mod limits;
mod other_tests;
mod window;

use std::ops::RangeInclusive;
use std::{fs, mem, slice};

use super::attempts::{Attempts, Probe, Probed, fails_alike, minimize};
use super::schedules;
use super::single::Hold;
use super::trial::{Setup, Trial, reseeded};
use crate::explore::choices::{self, Choice};
use crate::explore::explain::tally::Tally;
use crate::explore::explain::{self, Deciding, Effects, MAX_DECIDING};
use crate::explore::fairness::Doubt;
use crate::explore::margin;
use crate::explore::plan::{self, Effect, Injection, Rule};
use crate::explore::tuning::experiment as tuning;
use crate::explore::{order, schedule};
use crate::report::twin::{Cause, CauseKind, PASSING};
use crate::runner::Error;

/// The numbers of the other seeds that an experiment tries.
type Tries = RangeInclusive<u64>;

/// Whether another seed keeps the random draws. With the same ones, an injection may only change which task gets which.
/// With others, it may lack a value that its failure needs, so those runs can only speak against it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Values {
    Same,
    Other,
}

/// What else shows how an injection breaks a test. The less there is, the more seeds it must break.
#[derive(Clone, Copy)]
enum Support {
    Experiment,
    Trace,
    None,
}

impl Attempts<'_> {
    /// Reduces `best` to its deciding choice. Returns that, if a twin without it has passed.
    pub(super) fn explain(&mut self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let own = best.fired.is_empty().then(|| best.setup.clone());
        if own.is_some() && !self.can_pass() {
            return Ok(None);
        }
        let has_injections = own.is_none() || self.move_to_passing_setup(best)?;
        let cause = if has_injections { self.explain_injections(best)? } else { None };
        match own {
            Some(setup) if cause.is_none() && (!has_injections || self.adopt(best, &setup, &[])? == Some(true)) => {
                self.explain_by_what_passes(best)
            }
            _ => Ok(cause),
        }
    }

    fn explain_injections(&mut self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        self.strengthen_one(best)?;
        let is_clock = |it: &Injection| matches!(it.effect, Effect::Choose { kind: Choice::Clock, .. });
        let reads_clock = best.used_base().iter().any(is_clock);
        let mut near_miss = None;
        if best.delays() > 0 && best.fired.len() <= MAX_DECIDING {
            near_miss = self.find_margin(best)?;
        }
        if self.move_to_end_of_window(best)? && best.delays() > 0 {
            near_miss = self.find_margin(best)?;
        }
        // A sum of many random draws, for example, has no single one that decides.
        let is_one_kind = best.plan.iter().all(|it| it.is_choice() && it.effect == best.plan[0].effect);
        let is_few = best.fired.len() <= MAX_DECIDING;
        let line = best.fired.first().and_then(|it| it.exact.rule.at.clone());
        let is_one_window = best.fired.iter().all(|it| it.exact.is_preemption() && it.exact.rule.at == line);
        if !(is_few || is_one_kind || is_one_window && !best.outcome.is_lab) || self.target.session().is_interrupted() {
            return Ok(None);
        } else if is_few {
            self.reduce_base(best)?;
            self.avoid_midnight(best)?;
            // The simulators record more about a rule for one line, and a replay has the rules in this order.
            let (setup, mut exact) = (best.setup.clone(), best.by_arrival());
            exact.sort_by_key(schedule::position);
            if !self.replace(best, (&setup, &exact), fails_alike)? {
                return Ok(None);
            }
        }
        let setup = best.setup.clone();
        // One that does not count has had its control, which is its twin.
        if best.counts() {
            let Some(twin) = self.keep_twin(&setup, &[])? else { return Ok(None) };
            self.baseline = twin.baseline();
            self.assess(best);
        }
        // A timeout that the twin has too may still be one that decides.
        if let Some(near_miss) = near_miss.as_ref().filter(|_| best.counts()) {
            self.baseline = near_miss.baseline.clone();
            self.assess(best);
        }
        let holds_tasks = is_few && best.counts() && !best.fired.iter().any(|it| it.exact.is_choice());
        let mut effects = if holds_tasks { self.find_effects(best, &[])? } else { Effects::default() };
        // In a lab, any preemption changes the later random timeouts, and another seed often fails by itself.
        let is_assertion = best.cause().is_some_and(|cause| cause.is_assertion());
        if holds_tasks && is_assertion && best.delays() == 0 && best.outcome.is_lab && !effects.swaps_two_lines() {
            return Ok(None);
        }
        let needs_clock = is_few && best.counts() && reads_clock && self.needs_phase_of_clock(best)?;
        let is_short = (1..tuning::SHORT_PAUSE_NS).contains(&best.paused_ns());
        if is_short || holds_tasks && is_assertion || !is_few && is_one_window {
            let mut plan = match is_few {
                true => best.by_arrival(),
                false => order::at_every_point(&Rule { at: line, ..Rule::default() }, Effect::Preempt { rank: None }),
            };
            // Random delays of the same size would hide a short pause.
            plan.iter_mut().filter(|_| is_short).for_each(|it| it.rule.duration_ns *= tuning::LONG_PAUSE_FACTOR);
            // Two tasks that change places at one line may only arrange what the other injections need.
            let is_proved = if best.fired.len() > 1 { effects.swaps_two_lines() } else { effects.is_confirmed };
            let support = match is_proved || effects.is_necessary || best.delays() > 0 {
                true if !is_short => Support::Experiment,
                false if is_few && effects.order.is_none() => Support::None,
                _ => Support::Trace,
            };
            if !self.decides_elsewhere(best, &plan, support)? {
                return Ok(None);
            }
        }
        let sources = schedules::sources(self.target.session().source_root());
        let mut limit = self.find_limit(best, near_miss.as_ref())?;
        let innocent = self.rule_out_timers(best, &mut effects.timers, (limit.as_ref(), near_miss.as_ref()))?;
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

    /// Returns the delay of a run in real time as its cause, if that breaks the test nearly every time.
    pub(super) fn explain_in_real_time(&self, best: &mut Trial) -> Result<Option<Cause>, Error> {
        let plan = best.by_line();
        if best.fired.len() != 1 || !best.counts() {
            return Ok(None);
        } else if !self.tally(best, [&[], &plan], Values::Same)?.is_reliable() {
            // A report should not list a delay if the test also fails without one.
            for _ in 0..tuning::OTHER_SEEDS {
                self.shrink(best)?;
            }
            return Ok(None);
        } else if self.keep_twin(&best.setup, &[])?.is_none() {
            return Ok(None);
        }
        let sources = schedules::sources(self.target.session().source_root());
        // The other traces are those of child processes.
        let own = best.outcome.traces.first().filter(|trace| !plan::fired(trace).is_empty());
        let (Some(trace), Some(failed)) = (own, &best.failed) else { return Ok(None) };
        // Clocks decide many things differently in each run, so only a sleep that ends during the delay is named.
        let limit = failed.limit.as_ref().filter(|it| margin::ends_during_delay(trace, it));
        let effects = Effects::default();
        Ok(Deciding { trace, fired: &best.fired, limit, needs_clock: false, effects, sources: &sources }.cause())
    }

    /// Whether the failure also happens before the task that the test starts at one of these lines has begun. The test
    /// has then made two calls in the wrong order, and nothing in the program has raced.
    fn fails_without_overlap(&self, best: &mut Trial, starts: Vec<String>) -> Result<bool, Error> {
        let setup = Setup { seed: order::calm_seed(best.setup.seed), ..best.setup.clone() };
        let mut has_failed = false;
        for at in starts.into_iter().take(MAX_DECIDING) {
            self.replace(best, (&setup, &order::start_last(at)), |trial, best| {
                if let ([held, ..], [trace]) = (&trial.fired[..], &trial.outcome.traces[..]) {
                    has_failed |= trial.cause() == best.cause() && explain::fails_during(trace, held);
                }
                false
            })?;
        }
        Ok(has_failed)
    }

    pub(super) fn probe(&self, best: &mut Trial, setup: &Setup, plan: &[Injection]) -> Result<Probe, Error> {
        if best.ignores_seed() && best.plan == plan && best.setup.equals_but_for_seed(setup) {
            return Ok(Probe::FailsAlike);
        } else if let Some(known) = self.probed.borrow().iter().find(|it| it.stands_for(setup, plan)) {
            return Ok(known.result);
        }
        let (mut result, mut ignores_seed) = (Probe::Unknown, false);
        if !self.is_spent(best) {
            self.replace(best, (setup, plan), |trial, best| {
                if trial.has_passed() {
                    result = Probe::Passes;
                } else if fails_alike(trial, best) {
                    result = Probe::FailsAlike;
                }
                ignores_seed = trial.ignores_seed();
                false
            })?;
        }
        // Several experiments ask how the same seeds do by themselves.
        if result != Probe::Unknown && self.run.seed.is_some() && (ignores_seed || plan.is_empty()) {
            self.probed.borrow_mut().push(Probed { setup: setup.clone(), plan: plan.to_vec(), ignores_seed, result });
        }
        Ok(result)
    }

    /// Whether each of some other seeds gives this result.
    pub(super) fn always(
        &self,
        best: &mut Trial,
        setup: &Setup,
        plan: &[Injection],
        result: Probe,
    ) -> Result<bool, Error> {
        for number in 1..=tuning::OTHER_SEEDS {
            if self.probe(best, &reseeded(setup, number), plan)? != result {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Makes a failure that needs no injection one that does.
    pub(super) fn move_to_passing_setup(&self, best: &mut Trial) -> Result<bool, Error> {
        let (setup, values) = (best.setup.clone(), best.used_base());
        let may_be_values = !values.is_empty() && self.always(best, &setup, &[], Probe::FailsAlike)?;
        for tries in [1..=tuning::FIRST_TRIES, tuning::FIRST_TRIES + 1..=tuning::TRIES] {
            if may_be_values && self.blame_values(best, &setup, values.clone(), tries.clone())?
                || self.blame_order(best, &setup, tries.clone())?
                || *tries.start() == 1 && self.blame_pause(best, &setup)?
            {
                return self.minimize(best).map(|()| true);
            }
        }
        Ok(false)
    }

    /// Looks for one brief pause that breaks several seeds which pass by themselves.
    fn blame_pause(&self, best: &mut Trial, setup: &Setup) -> Result<bool, Error> {
        if best.outcome.is_lab || self.judge.policy.pause_ns() < tuning::BRIEF_PAUSE_NS {
            return Ok(false);
        }
        let mut passing = Vec::new();
        for setup in (1..=tuning::OTHER_SEEDS * tuning::FIRST_TRIES).map(|number| reseeded(setup, number)) {
            passing.extend((self.probe(best, &setup, &[])? == Probe::Passes).then_some(setup));
            if passing.len() as u64 == tuning::OTHER_SEEDS {
                return self.hold_at_one_line(best, &passing, Hold::Pause);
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
    fn blame_order(&self, best: &mut Trial, setup: &Setup, tries: Tries) -> Result<bool, Error> {
        let (mut has_passed, first) = (false, *tries.start());
        for number in tries {
            let usual = reseeded(setup, number);
            let calm = Setup { seed: order::calm_seed(usual.seed), ..usual.clone() };
            for setup in [usual, calm] {
                if self.probe(best, &setup, &[])? == Probe::Passes {
                    let is_first = !mem::replace(&mut has_passed, true);
                    if is_first && self.hold_at_one_line(best, slice::from_ref(&setup), Hold::Preemption)?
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

    /// Whether `plan` also decides the result under other seeds. Steps and timers have random delays, so any injection can
    /// break one seed merely by shifting all later events.
    fn decides_elsewhere(&mut self, best: &mut Trial, plan: &[Injection], support: Support) -> Result<bool, Error> {
        self.reserve_a_third();
        let runs = [&[], plan];
        let breaks_seeds = match support {
            Support::Experiment => true,
            Support::Trace => self.tally(best, runs, Values::Same)?.shows_cause(),
            Support::None => self.tally(best, runs, Values::Same)?.shows_strong_cause(),
        };
        Ok(breaks_seeds && !self.tally(best, runs, Values::Other)?.is_contradicted())
    }

    /// Compares a plan that has passed with one that has failed, under other seeds.
    pub(super) fn tally(
        &self,
        best: &mut Trial,
        [passing, failing]: [&[Injection]; 2],
        values: Values,
    ) -> Result<Tally, Error> {
        let (setup, mut tally) = (best.setup.clone(), Tally::default());
        for number in 1..=tuning::TRIES {
            let is_hopeless = self.run.seed.is_none() && tally.often_passes();
            if tally.is_complete() || is_hopeless || values == Values::Other && tally.is_steady() {
                break;
            }
            let mut other = reseeded(&setup, number);
            if values == Values::Other {
                other.base.retain(|it| !matches!(it.effect, Effect::Choose { kind: Choice::Random, .. }));
            }
            if setup.seed == order::calm_seed(setup.seed) {
                other.seed = order::calm_seed(other.seed);
            }
            let results = [self.probe(best, &other, passing)?, self.probe(best, &other, failing)?];
            if !results.contains(&Probe::Unknown) {
                tally.add(results.map(|it| it == Probe::FailsAlike));
            }
        }
        Ok(tally)
    }

    /// Whether the pauses of `best` only break it at its phase of the wall clock.
    fn needs_phase_of_clock(&self, best: &mut Trial) -> Result<bool, Error> {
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
        let is_clock = |it: &Injection| matches!(it.effect, Effect::Choose { kind: Choice::Clock, .. });
        let mut failures = 0;
        for number in 1..=tuning::OTHER_SEEDS {
            let other = if setup.base.iter().any(is_clock) { reseeded(&setup, number) } else { setup.clone() };
            failures += u64::from(self.probe(best, &other, &plan)? == Probe::FailsAlike);
        }
        Ok(2 * failures > tuning::OTHER_SEEDS)
    }

    /// Moves the clock from the turn of a day to that of an ordinary second, if the failure allows that.
    fn avoid_midnight(&self, best: &mut Trial) -> Result<(), Error> {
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

    /// Leaves to the seed all kinds of choice that can be left to it, so that the schedule is small.
    fn reduce_base(&self, best: &mut Trial) -> Result<(), Error> {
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

    /// Runs `setup` with `plan`. If it passes, its traces and its schedule stay beside those of the failure.
    pub(super) fn keep_twin(&self, setup: &Setup, plan: &[Injection]) -> Result<Option<Trial>, Error> {
        let folder = self.folder.join(PASSING);
        let _ = fs::remove_dir_all(&folder);
        match self.execute_in(&folder, setup, plan) {
            Ok(twin) if twin.has_passed() => {
                schedules::save(
                    &folder,
                    (setup.seed, self.run),
                    &[plan, &twin.used_base()].concat(),
                    self.target.session(),
                )?;
                Ok(Some(twin))
            }
            Ok(_) | Err(Error::Refused(_)) => fs::remove_dir_all(&folder).map(|()| None).map_err(Error::at(&folder)),
            Err(error) => Err(error),
        }
    }
}
