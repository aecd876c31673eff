//! Asks how a plan does under other seeds. Under one seed, any injection may decide merely by shifting later events.

use std::ops::RangeInclusive;

use peerscope_explore::choices::Choice;
use peerscope_explore::explain::tally::Tally;
use peerscope_explore::order;
use peerscope_explore::plan::{Effect, Injection};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::Attempts;
use super::probes::Probe;
use super::trial::{Setup, Trial, reseeded};

/// The numbers of the other seeds that an experiment tries.
pub(super) type Tries = RangeInclusive<u64>;

/// Whether another seed keeps the random draws. With the same ones, an injection may only change which task gets which.
/// With others, it may lack a value that its failure needs, so those runs can only speak against it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Values {
    Same,
    Other,
}

/// What else shows how an injection breaks a test. The less there is, the more seeds it must break.
#[derive(Clone, Copy)]
pub(super) enum Backing {
    Experiment,
    Trace,
    None,
}

/// Two plans with opposite results under the seed of a failure.
#[derive(Clone, Copy)]
pub(super) struct Plans<'p> {
    pub passing: &'p [Injection],
    pub failing: &'p [Injection],
}

/// Whether `plan` fails like `best` under each of a few other seeds of `setup`.
pub(super) fn always_fail(
    attempts: &Attempts<'_>,
    best: &Trial,
    setup: &Setup,
    plan: &[Injection],
) -> Result<bool, Error> {
    always(attempts, best, setup, plan, Probe::FailsAlike)
}

/// Whether `plan` passes under each of a few other seeds of `setup`.
pub(super) fn always_pass(
    attempts: &Attempts<'_>,
    best: &Trial,
    setup: &Setup,
    plan: &[Injection],
) -> Result<bool, Error> {
    always(attempts, best, setup, plan, Probe::Passes)
}

/// Whether `plan` gives this `result` under each of a few other seeds of `setup`.
fn always(
    attempts: &Attempts<'_>,
    best: &Trial,
    setup: &Setup,
    plan: &[Injection],
    result: Probe,
) -> Result<bool, Error> {
    for number in 1..=tuning::OTHER_SEEDS {
        if attempts.probe(best, &reseeded(setup, number), plan)? != result {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Whether `plan` also decides the result under other seeds. Steps and timers have random delays, so any injection can
/// break one seed merely by shifting all later events.
///
/// `backing` is the evidence that the caller already has. The less there is, the more seeds `plan` must break.
pub(super) fn decides_elsewhere(
    attempts: &mut Attempts<'_>,
    best: &Trial,
    plan: &[Injection],
    backing: Backing,
) -> Result<bool, Error> {
    // This check must not be skipped, even if the earlier experiments have used up the budget.
    attempts.budget.reserve_a_third();
    let plans = Plans { passing: &[], failing: plan };
    let breaks_enough_seeds = match backing {
        Backing::Experiment => true,
        Backing::Trace => tally(attempts, best, plans, Values::Same)?.shows_cause(),
        Backing::None => tally(attempts, best, plans, Values::Same)?.shows_strong_cause(),
    };
    if !breaks_enough_seeds {
        return Ok(false);
    }
    // With other random values, the plan need not break the test, but the runs must not speak against it.
    let with_other_values = tally(attempts, best, plans, Values::Other)?;
    Ok(!with_other_values.is_contradicted())
}

/// Runs both `plans` under other seeds of `best`, and counts which of them fail, until the result is clear.
pub(super) fn tally(attempts: &Attempts<'_>, best: &Trial, plans: Plans<'_>, values: Values) -> Result<Tally, Error> {
    let mut tally = Tally::default();
    for number in 1..=tuning::TRIES {
        // In real time, a cause must break the test nearly every time.
        let is_hopeless = !attempts.is_simulated() && tally.often_passes();
        // Runs with other values can only speak against a cause, which is unlikely if the test passes by itself.
        let is_pointless = values == Values::Other && tally.is_steady();
        if tally.is_complete() || is_hopeless || is_pointless {
            break;
        }
        let setup = other_setup(&best.setup, number, values);
        let passing = attempts.probe(best, &setup, plans.passing)?;
        let failing = attempts.probe(best, &setup, plans.failing)?;
        // A seed says nothing if either of its runs has failed in another way, or had no time.
        if passing != Probe::Unknown && failing != Probe::Unknown {
            tally.add([passing == Probe::FailsAlike, failing == Probe::FailsAlike]);
        }
    }
    Ok(tally)
}

/// Returns `setup` with the other seed of this `number`, and with other random draws if `values` asks for them. A calm
/// seed, under which each task runs until it blocks, is replaced by another calm one.
fn other_setup(setup: &Setup, number: u64, values: Values) -> Setup {
    let mut varied = reseeded(setup, number);
    if values == Values::Other {
        // Without this rule, the seed makes the random draws.
        varied.base.retain(|it| !matches!(it.effect, Effect::Choose { kind: Choice::Random, .. }));
    }
    let is_calm = setup.seed == order::calm_seed(setup.seed);
    if is_calm {
        varied.seed = order::calm_seed(varied.seed);
    }
    varied
}
