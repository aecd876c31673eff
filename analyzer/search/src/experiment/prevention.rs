//! Explains a failure that no injection brings about, by one that prevents it. The twin is then the run with that injection.

use peerscope_explore::explain::{Deciding, MAX_DECIDING};
use peerscope_explore::order;
use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, Change};
use super::probes::Probe;
use super::seeds::{self, Plans, Values};
use super::trial::{Setup, Trial, fails_alike, reseeded};
use super::{reordering, shrink};
use crate::report::twin::Cause;

/// Explains a failure that happens with every seed, by the preemptions with which the test passes.
pub(super) fn explain(attempts: &mut Attempts<'_>, best: &mut Trial) -> Result<Option<Cause>, Error> {
    let Some(plan) = preventing_plan(attempts, best)? else { return Ok(None) };
    let Some(twin) = attempts.keep_twin(&best.setup, &plan)? else { return Ok(None) };
    let effects = reordering::find_effects(attempts, best, &plan)?;
    let [trace] = &twin.outcome.traces[..] else { return Ok(None) };
    let sources = attempts.sources();
    let deciding = Deciding { trace, fired: &twin.fired, limit: None, needs_clock: false, effects, sources: &sources };
    Ok(deciding.cause_of_pass())
}

/// Returns a few preemptions with which the test always passes, and without which it always fails.
fn preventing_plan(attempts: &Attempts<'_>, best: &mut Trial) -> Result<Option<Vec<Injection>>, Error> {
    if !seeds::always_fail(attempts, best, &best.setup, &[])? {
        return Ok(None);
    }
    let Some((setup, preemptions)) = find_passing_order(attempts, best)? else { return Ok(None) };
    let plan = shrink::minimize(preemptions, |plan| {
        if attempts.budget.is_spent(best) {
            return Ok(Change::NotTried);
        }
        let result = attempts.probe(best, &setup, plan)?;
        Ok(Change::accepted_if(result == Probe::Passes))
    })?;
    if plan.len() > MAX_DECIDING {
        return Ok(None);
    }
    if !seeds::always_pass(attempts, best, &setup, &plan)? {
        return Ok(None);
    }
    // The failure moves to the seed of its twin, so that the two differ only in the preemptions.
    if !attempts.replace(best, &setup, &[], fails_alike)? {
        return Ok(None);
    }
    let tally = seeds::tally(attempts, best, Plans { passing: &plan, failing: &[] }, Values::Other)?;
    if tally.is_contradicted() {
        return Ok(None);
    }
    Ok(Some(plan))
}

/// Returns a setup that passes with random preemptions, and those preemptions.
fn find_passing_order(attempts: &Attempts<'_>, best: &Trial) -> Result<Option<(Setup, Vec<Injection>)>, Error> {
    for number in 1..=tuning::TRIES {
        if attempts.budget.is_spent(best) {
            break;
        }
        let setup = reseeded(&best.setup, number);
        if let Some(trial) = attempts.observe(&setup, &order::sample())?
            && trial.has_passed()
        {
            return Ok(Some((setup, trial.rules_by_arrival())));
        }
    }
    Ok(None)
}
