//! Removes what a failure does not need: other tests, injections, and rules of its base.

use std::slice;

use peerscope_explore::explain::MAX_DECIDING;
use peerscope_explore::plan::Injection;
use peerscope_explore::shrink;
use peerscope_run::Error;
use peerscope_run::target::Sharing;

use super::attempts::{Attempts, Change};
use super::probes::Probe;
use super::trial::{Setup, Trial, fails_alike};

/// Leaves out the other tests and their rules, if the failure of `best` remains.
pub(super) fn to_failed_test(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    let Some(failed) = best.named_test() else { return Ok(()) };
    // There is something to leave out if the command selects all tests, each in its own process, or if another test has run.
    let runs_all_tests_apart = attempts.target.sharing() == Sharing::Never && attempts.run.test.is_none();
    let has_other_tests = best.outcome.tests.iter().any(|other| other.name != failed.name);
    if !runs_all_tests_apart && !has_other_tests {
        return Ok(());
    }
    let setup = Setup { test: Some(failed.name.clone()), ..best.setup.clone() };
    let mut own_rules = best.rules_by_line();
    own_rules.retain(|it| it.rule.test.as_ref().is_none_or(|test| *test == failed.id));
    attempts.replace(best, &setup, &own_rules, fails_alike)?;
    Ok(())
}

/// Tries the failure of `best` without any injection, then with only one kind of them, and then without single ones.
pub(super) fn injections(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    if best.fired.is_empty() {
        return Ok(());
    }
    let setup = best.setup.clone();
    // A failure that does not count has already been repeated without any injection, in its control run.
    if best.failure_counts() {
        let without_any = attempts.adopt(best, &setup, &[])?;
        // Either the failure needs no injection, or no time is left.
        if without_any != Change::Rejected {
            return Ok(());
        }
    }
    let (preemptions, delays): (Vec<_>, Vec<_>) = best.rules_by_line().into_iter().partition(Injection::is_preemption);
    // Preemptions are tried first, because they take no time, so a failure with only those is a real one.
    if !preemptions.is_empty() && !delays.is_empty() {
        let only_preemptions = attempts.adopt(best, &setup, &preemptions)?;
        if only_preemptions == Change::Rejected {
            attempts.adopt(best, &setup, &delays)?;
        }
    }
    lines_and_arrivals(attempts, best)
}

/// Removes the injections of whole lines from `best`, and then single ones, as far as its failure allows.
pub(super) fn lines_and_arrivals(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    let setup = best.setup.clone();
    minimize(best.rules_by_line(), |plan| attempts.adopt(best, &setup, plan))?;
    // Only in a simulation does an arrival keep its number.
    if !attempts.is_simulated() {
        return Ok(());
    }
    // The first injection is tried alone: in a stress test, any one of many will do, and each run of a bisection is slow.
    let arrivals = best.rules_by_arrival();
    if arrivals.len() > MAX_DECIDING {
        attempts.adopt(best, &setup, slice::from_ref(&arrivals[0]))?;
    }
    minimize(best.rules_by_arrival(), |plan| attempts.adopt(best, &setup, plan))?;
    Ok(())
}

/// Removes the rules that `best` does not need from its base, so that its schedule is small. Each rule of the base makes
/// all choices of one kind, such as map orders. Without it, the seed makes them.
pub(super) fn base(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    let setup = best.setup.clone();
    let plan = best.rules_by_arrival();
    let mut base = if plan.iter().any(Injection::is_choice) {
        // Without the injected values, the run may make choices that the failing one does not, so unused rules stay.
        Vec::from_iter(setup.base.iter().filter(|it| it.is_choice()).cloned())
    } else {
        best.used_base()
    };
    // Only a failure that counts is worth further runs.
    if best.failure_counts() && !base.is_empty() {
        let mut try_base = |base: &[Injection]| {
            let setup = Setup { base: base.to_vec(), ..setup.clone() };
            adopt_if_plan_decides(attempts, best, &setup, &plan)
        };
        base = if try_base(&[])? == Change::Accepted { Vec::new() } else { minimize(base, try_base)? };
    }
    best.setup.base = base;
    Ok(())
}

/// Moves the failure of `best` to `setup`, if it fails there with `plan`, and passes without those injections.
fn adopt_if_plan_decides(
    attempts: &Attempts<'_>,
    best: &mut Trial,
    setup: &Setup,
    plan: &[Injection],
) -> Result<Change, Error> {
    if !plan.is_empty() && attempts.probe(best, setup, &[])? != Probe::Passes {
        return Ok(Change::Rejected);
    }
    attempts.adopt(best, setup, plan)
}

/// Returns a smallest part of `items` that `try_part` accepts, by delta debugging. It stops at the first error, or at
/// the first part that is not tried.
pub(super) fn minimize<T: Clone + PartialEq>(
    items: Vec<T>,
    mut try_part: impl FnMut(&[T]) -> Result<Change, Error>,
) -> Result<Vec<T>, Error> {
    let mut first_error = None;
    let fewest = shrink::minimize(items, |part| match try_part(part) {
        Ok(Change::Accepted) => Some(true),
        Ok(Change::Rejected) => Some(false),
        Ok(Change::NotTried) => None,
        Err(error) => {
            first_error = Some(error);
            None
        }
    });
    match first_error {
        Some(error) => Err(error),
        None => Ok(fewest),
    }
}
