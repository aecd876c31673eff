//! Explains a failure by the injections that shrinking has left: places them, checks them, and describes their effect.

use peerscope_explore::explain::{self, Deciding, Effects, MAX_DECIDING};
use peerscope_explore::fairness::Doubt;
use peerscope_explore::margin::NearMiss;
use peerscope_explore::plan::{Effect, Rule};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_explore::{order, schedule};
use peerscope_report::report::twin::{Cause, CauseKind};
use peerscope_run::Error;

use super::attempts::Attempts;
use super::seeds::{self, Backing};
use super::trial::{Trial, calm, fails_alike};
use super::{clock, limits, reordering, shrink, window};

/// The ways in which injections can be a cause that a reader can act on.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Shape {
    Few,
    /// Many values of one kind. A sum of random draws, for example, has no single one that decides.
    OneKind,
    /// Many preemptions at one line.
    OneLine,
}

/// What the experiments have found out about the deciding injections.
struct Measured {
    effects: Effects,
    /// The last run that passed with shorter delays.
    near_miss: Option<NearMiss>,
    /// Whether they only break the test at its time of day.
    needs_clock: bool,
}

/// Returns the injections of `best` as the cause of its failure, if experiments bear that out.
pub(super) fn explain(attempts: &mut Attempts<'_>, best: &mut Trial) -> Result<Option<Cause>, Error> {
    // 1. Give the injections their final places and lengths.
    // This is noted now, because shrinking may remove the rule that chooses the time of day.
    let reads_clock = best.used_base().iter().any(clock::is_clock);
    let near_miss = place_and_measure(attempts, best)?;
    let Some(shape) = shape(best) else { return Ok(None) };
    if attempts.target.session().is_interrupted() {
        return Ok(None);
    }
    if shape == Shape::Few && !pin_arrivals(attempts, best)? {
        return Ok(None);
    }

    // 2. Compare the failure with its twin, the same run without the injections.
    if !has_twin(attempts, best, near_miss.as_ref())? {
        return Ok(None);
    }
    // Only holding up a task swaps two operations. The twin's plan is empty.
    let effects =
        if holds_tasks(best, shape) { reordering::find_effects(attempts, best, &[])? } else { Effects::default() };
    let may_need_clock = shape == Shape::Few && best.failure_counts() && reads_clock;
    let needs_clock = may_need_clock && clock::is_phase_needed(attempts, best)?;

    // 3. Check that the injections also matter under other seeds.
    if may_be_chance(attempts, best, shape, &effects)? {
        return Ok(None);
    }
    describe(attempts, best, Measured { effects, near_miss, needs_clock })
}

/// Returns the way in which the injections of `best` can be named as a cause, or `None` if they are too many and too diverse.
fn shape(best: &Trial) -> Option<Shape> {
    if best.fired.len() <= MAX_DECIDING {
        return Some(Shape::Few);
    }
    if best.plan.iter().all(|it| it.is_choice() && it.effect == best.plan[0].effect) {
        return Some(Shape::OneKind);
    }
    let line = &best.fired[0].exact.rule.at;
    let is_one_line = best.fired.iter().all(|it| it.exact.is_preemption() && it.exact.rule.at == *line);
    // Many preemptions are a cause only if further runs can check them, which a lab does not allow.
    (is_one_line && best.profile.cross_checks).then_some(Shape::OneLine)
}

/// Whether a failure counts, and comes from holding up a few tasks.
fn holds_tasks(best: &Trial, shape: Shape) -> bool {
    let injects_values = best.fired.iter().any(|it| it.exact.is_choice());
    shape == Shape::Few && best.failure_counts() && !injects_values
}

/// Makes the delays of `best` as short as its failure allows, and moves a single pause or preemption to the last place at
/// which it breaks the test. Returns the last run that passed with shorter delays, if there was one.
fn place_and_measure(attempts: &Attempts<'_>, best: &mut Trial) -> Result<Option<NearMiss>, Error> {
    let mut near_miss = None;
    if best.delays() > 0 && best.fired.len() <= MAX_DECIDING {
        near_miss = limits::find_margin(attempts, best)?;
    }
    let has_moved = window::move_to_end(attempts, best)?;
    // Moving a delay makes it a little longer, so it is shortened again.
    if has_moved && best.delays() > 0 {
        near_miss = limits::find_margin(attempts, best)?;
    }
    Ok(near_miss)
}

/// Gives `best` the plan with which it will be replayed: as few rules for values as possible, an ordinary time of day,
/// and one rule for each injection that has fired. Returns whether it still fails.
fn pin_arrivals(attempts: &Attempts<'_>, best: &mut Trial) -> Result<bool, Error> {
    shrink::base(attempts, best)?;
    clock::avoid_midnight(attempts, best)?;
    let setup = best.setup.clone();
    // The simulators record more about a rule for one line, and a replay has the rules in this order.
    let mut exact = best.rules_by_arrival();
    exact.sort_by_key(schedule::position);
    attempts.replace(best, &setup, &exact, fails_alike)
}

/// Whether `best` has a twin: the same run without the injections, which passes. `best` is then judged again, by
/// comparing what clocks decided in it and in the runs that pass.
fn has_twin(attempts: &mut Attempts<'_>, best: &mut Trial, near_miss: Option<&NearMiss>) -> Result<bool, Error> {
    // A failure that does not count has already been repeated without injections, and that control run is its twin.
    if best.failure_counts() {
        let Some(twin) = attempts.keep_twin(&best.setup, &[])? else { return Ok(false) };
        attempts.baseline = twin.baseline();
        attempts.assess(best);
    }
    // A timeout that also expires in the twin may still decide. The run that passed with slightly shorter delays shows that.
    if let Some(near_miss) = near_miss
        && best.failure_counts()
    {
        attempts.baseline = near_miss.baseline.clone();
        attempts.assess(best);
    }
    Ok(true)
}

/// Whether the injections may only have shifted the later events of this one seed.
fn may_be_chance(attempts: &mut Attempts<'_>, best: &Trial, shape: Shape, effects: &Effects) -> Result<bool, Error> {
    let is_assertion = best.cause().is_some_and(|cause| cause.is_assertion());
    let breaks_assertion = holds_tasks(best, shape) && is_assertion;
    // Where further runs can check nothing, as in a lab, preemptions are a cause only with an exact pair of operations.
    let needs_pair = breaks_assertion && best.delays() == 0 && !best.profile.cross_checks;
    if needs_pair && !effects.swaps_two_lines() {
        return Ok(true);
    }

    // Choose the plan that the other seeds get. Injections that fit none of these cases are not checked.
    let is_short = has_short_pause(best);
    let mut plan = if shape == Shape::OneLine {
        let rule = Rule { at: best.fired[0].exact.rule.at.clone(), ..Rule::default() };
        order::at_every_point(&rule, Effect::Preempt { rank: None })
    } else if is_short || breaks_assertion {
        best.rules_by_arrival()
    } else {
        return Ok(false);
    };
    if is_short {
        // The simulator's own random delays are of the same size, and would hide so short a pause.
        for injection in &mut plan {
            injection.rule.duration_ns *= tuning::LONG_PAUSE_FACTOR;
        }
    }
    let decides = seeds::decides_elsewhere(attempts, best, &plan, backing(best, shape, effects))?;
    Ok(!decides)
}

/// Whether `best` has pauses, but they are shorter in all than the lateness of a timer.
fn has_short_pause(best: &Trial) -> bool {
    (1..tuning::SHORT_PAUSE_NS).contains(&best.paused_ns())
}

/// Returns what already shows how the injections of `best` break the test, before any run with another seed.
fn backing(best: &Trial, shape: Shape, effects: &Effects) -> Backing {
    // Two tasks that change places at one line may only arrange what the other injections need.
    let has_proved_pair = if best.fired.len() > 1 { effects.swaps_two_lines() } else { effects.is_confirmed };
    // A delay has had its own experiment, the bisection of its length. That shows little if it is very short.
    let is_shown_by_experiment = has_proved_pair || effects.is_necessary || best.delays() > 0;
    if is_shown_by_experiment {
        return if has_short_pause(best) { Backing::Trace } else { Backing::Experiment };
    }
    if shape == Shape::Few && effects.order.is_none() { Backing::None } else { Backing::Trace }
}

/// Finds the limit of time that the injections of `best` exceed, if any, and puts the cause into words. Returns `None` if
/// the run does not have exactly one trace, or if that trace yields no cause.
fn describe(attempts: &Attempts<'_>, best: &Trial, measured: Measured) -> Result<Option<Cause>, Error> {
    let Measured { mut effects, near_miss, needs_clock } = measured;
    let sources = attempts.sources();
    let mut limit = limits::find_limit(attempts, best, near_miss.as_ref())?;
    let innocent_timers =
        limits::rule_out_timers(attempts, best, &mut effects.timers, limit.as_ref(), near_miss.as_ref())?;
    // A timeout is not the limit if the test still fails when it is longer.
    if let Some(Doubt::Timeout(line)) = &limit
        && innocent_timers.contains(line)
    {
        limit = None;
    }

    let [trace] = &best.outcome.traces[..] else { return Ok(None) };
    let fired = best.fired_in_time(trace);
    let deciding = Deciding { trace, fired: &fired, limit: limit.as_ref(), needs_clock, effects, sources: &sources };
    let Some(mut cause) = deciding.cause() else { return Ok(None) };
    // What looks like a race in the program may only be two calls that the test makes in the wrong order.
    if cause.is_race_in_program && cause.kind == CauseKind::Order {
        let starts = explain::starts_in_test(trace, &sources);
        cause.is_race_in_program = !fails_without_overlap(attempts, best, starts)?;
    }
    Ok(Some(cause))
}

/// Whether the failure also happens before the task that the test starts at one of these lines has begun. The test
/// has then made two calls in the wrong order, and nothing in the program has raced.
fn fails_without_overlap(attempts: &Attempts<'_>, best: &Trial, starts: Vec<String>) -> Result<bool, Error> {
    // Under a calm seed, each task runs until it blocks. The plan then lets the task from `line` go last.
    let setup = calm(&best.setup);
    for line in starts.into_iter().take(MAX_DECIDING) {
        let Some(trial) = attempts.observe(&setup, &order::start_last(line))? else { continue };
        let Some(preemption) = trial.fired.first() else { continue };
        let [trace] = &trial.outcome.traces[..] else { continue };
        if trial.cause() == best.cause() && explain::fails_during(trace, preemption) {
            return Ok(true);
        }
    }
    Ok(false)
}
