//! Explains a failure that needs no injection, by bringing it about with one in a setup that passes.

use peerscope_explore::choices;
use peerscope_explore::plan::Injection;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_report::report::twin::Cause;
use peerscope_run::Error;

use super::attempts::{Attempts, Change};
use super::probes::Probe;
use super::seeds::{self, Tries};
use super::trial::{Setup, Trial, calm, reseeded};
use super::{injections, preemptions, shrink};

/// Each kind of cause gets its first tries before any gets the rest.
const FIRST_TRIES: Tries = 1..=tuning::FIRST_TRIES;
const LATER_TRIES: Tries = tuning::FIRST_TRIES + 1..=tuning::TRIES;

/// Explains a failure that needs no injection. It finds a seed or values with which the test passes, and injections that
/// break those, and then explains the failure by these injections. If that finds no cause, `best` returns to its own seed
/// and values.
pub(super) fn explain(attempts: &mut Attempts<'_>, best: &mut Trial) -> Result<Option<Cause>, Error> {
    let original_setup = best.setup.clone();
    if !move_failure(attempts, best)? {
        return Ok(None);
    }
    let cause = injections::explain(attempts, best)?;
    if cause.is_none() {
        attempts.adopt(best, &original_setup, &[])?;
    }
    Ok(cause)
}

/// Replaces a failure that needs no injection by one that does: a run that passes by itself, and fails with injected
/// values or preemptions. Returns whether it has found one.
fn move_failure(attempts: &Attempts<'_>, best: &mut Trial) -> Result<bool, Error> {
    let setup = best.setup.clone();
    // These are the rules that have chosen its values, such as map orders and random draws.
    let values = best.used_base();
    // If the same values pass when each task runs until it blocks, the order of tasks is the likelier cause, and gets the
    // first tries.
    let prefers_order = !values.is_empty() && attempts.probe(best, &calm(&reseeded(&setup, 1)), &[])? == Probe::Passes;
    for tries in [FIRST_TRIES, LATER_TRIES] {
        let skips_values = prefers_order && tries == FIRST_TRIES;
        let mut has_moved = false;
        if !skips_values {
            has_moved = break_passing_values(attempts, best, &setup, &values, tries.clone())?;
        }
        if !has_moved {
            has_moved = preemptions::break_passing_seed(attempts, best, &setup, tries)?;
        }
        if has_moved {
            shrink::lines_and_arrivals(attempts, best)?;
            return Ok(true);
        }
    }
    Ok(false)
}

/// Finds other values with which the failing `setup` passes, and injects as few of its own `values` as make it fail
/// again. Returns whether such a run has replaced `best`.
fn break_passing_values(
    attempts: &Attempts<'_>,
    best: &mut Trial,
    setup: &Setup,
    values: &[Injection],
    tries: Tries,
) -> Result<bool, Error> {
    if values.is_empty() {
        return Ok(false);
    }
    // The values are a cause only if they fail with other orders of tasks too.
    if !seeds::always_fail(attempts, best, setup, &[])? {
        return Ok(false);
    }
    let Some(passing) = find_passing_values(attempts, best, setup, tries)? else { return Ok(false) };
    let needed = shrink::minimize(values.to_vec(), |plan| {
        let result = attempts.probe(best, &passing, plan)?;
        Ok(Change::accepted_if(result == Probe::FailsAlike))
    })?;
    if !values_decide(attempts, best, &passing, &needed)? {
        return Ok(false);
    }
    Ok(attempts.adopt(best, &passing, &needed)? == Change::Accepted)
}

/// Returns `setup` with other rules for its values, such as map orders and random draws, with which it passes. Returns
/// `None` if none of the `tries` passes.
fn find_passing_values(
    attempts: &Attempts<'_>,
    best: &Trial,
    setup: &Setup,
    tries: Tries,
) -> Result<Option<Setup>, Error> {
    for number in tries {
        let base = choices::all(reseeded(setup, number).seed);
        let candidate = Setup { base, ..setup.clone() };
        if attempts.probe(best, &candidate, &[])? == Probe::Passes {
            return Ok(Some(candidate));
        }
    }
    Ok(None)
}

/// Whether other seeds of the `passing` setup fail with these `values`, and pass without them.
fn values_decide(attempts: &Attempts<'_>, best: &Trial, passing: &Setup, values: &[Injection]) -> Result<bool, Error> {
    if !seeds::always_fail(attempts, best, passing, values)? {
        return Ok(false);
    }
    if seeds::always_pass(attempts, best, passing, &[])? {
        return Ok(true);
    }
    // The seed chooses the time of day, so a few seeds may fail by themselves. Another set of seeds gets a chance.
    let with_later_seeds = reseeded(passing, tuning::TRIES);
    if !seeds::always_pass(attempts, best, &with_later_seeds, &[])? {
        return Ok(false);
    }
    seeds::always_fail(attempts, best, &with_later_seeds, values)
}
