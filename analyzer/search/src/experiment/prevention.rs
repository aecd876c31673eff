//! Explains a failure that no injection brings about, by one that prevents it. The twin is then the run with that injection.

use peerscope_explore::explain::{Deciding, MAX_DECIDING};
use peerscope_explore::order;
use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_report::report::twin::Cause;
use peerscope_run::Error;

use super::attempts::{Attempts, Change};
use super::probes::Probe;
use super::seeds::{self, Plans, Values};
use super::trial::{Setup, Trial, fails_alike, reseeded};
use super::{reordering, shrink};

/// Explains a failure that happens with every seed, by the preemptions with which the test passes.
///
/// Returns `None` if there are no such preemptions, or if the run with them does not pass with exactly one trace.
pub(super) fn explain(attempts: &mut Attempts<'_>, best: &mut Trial) -> Result<Option<Cause>, Error> {
    let Some(plan) = preventing_plan(attempts, best)? else { return Ok(None) };
    // The twin is the passing run with which the failure is compared. Here it is the one that has the injections.
    let Some(twin) = attempts.keep_twin(&best.setup, &plan)? else { return Ok(None) };
    let effects = reordering::find_effects(attempts, best, &plan)?;
    let [trace] = &twin.outcome.traces[..] else { return Ok(None) };
    let sources = attempts.sources();
    let deciding = Deciding { trace, fired: &twin.fired, limit: None, needs_clock: false, effects, sources: &sources };
    let Some(mut cause) = deciding.cause_of_pass() else { return Ok(None) };
    // A choice with a remedy takes the headline, and this one says less than a bug that a detector has proved.
    let is_proved = best.cause().is_some_and(|failure| !failure.is_assertion());
    if is_proved && cause.order.is_none() {
        cause.remedy.clear();
    }
    Ok(Some(cause))
}

/// Returns a few preemptions with which the test always passes, and without which it always fails. Returns `None` if the
/// runs with other seeds do not bear out both, or if it takes too many preemptions.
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
    // The failure moves to the seed of the passing run, so that the two differ only in the preemptions.
    if !attempts.replace(best, &setup, &[], fails_alike)? {
        return Ok(None);
    }
    // Runs with other random values must not speak against the preemptions either.
    let tally = seeds::tally(attempts, best, Plans { passing: &plan, failing: &[] }, Values::Other)?;
    if tally.is_contradicted() {
        return Ok(None);
    }
    Ok(Some(plan))
}

/// Returns the setup of `best` with a seed that passes with random preemptions, and those preemptions. Returns `None` if
/// the tries or the budget run out first.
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
