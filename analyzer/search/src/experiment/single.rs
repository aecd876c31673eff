//! Tries whether a single hold brings about a failure.

use peerscope_explore::explain::MAX_DECIDING;
use peerscope_explore::order;
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, Change};
use super::trial::{Setup, Trial};

/// Tries each delay of a failure alone, if it may only be their sum that makes it too long to count. The first run whose
/// failure counts replaces `best`.
pub(crate) fn isolate_delay(attempts: &Attempts<'_>, best: &mut Trial) -> Result<(), Error> {
    // Only a simulation can repeat one delay exactly, and in a lab a delay alone would be a different fault.
    if !attempts.is_simulated() || !best.profile.moves_holds {
        return Ok(());
    }
    let setup = best.setup.clone();
    let delays = Vec::from_iter(best.rules_by_arrival().into_iter().filter(Injection::takes_time));
    // Among several tests, each of them gets the pauses of a line, so more delays are allowed.
    let most_delays = if setup.others.is_empty() { MAX_DECIDING } else { tuning::SINGLE_HOLDS };
    if delays.len() < 2 || delays.len() > most_delays {
        return Ok(());
    }

    // The other rules stay as they were planned. A run can have thousands of preemptions, and a rule for each would make
    // it slow.
    let other_rules = Vec::from_iter(best.plan.iter().filter(|it| !it.takes_time()).cloned());
    let lengths_that_count = 1..=attempts.judge.pause_ns;
    for delay in delays {
        if !lengths_that_count.contains(&delay.rule.duration_ns) {
            continue;
        }
        let mut plan = other_rules.clone();
        plan.push(delay);
        if attempts.replace(best, &setup, &plan, |trial, _| trial.failure_counts())? {
            break;
        }
    }
    Ok(())
}

/// Preempts all tasks at one of the rarest lines of `best` after another, until that breaks the `passing` setup.
/// Returns whether such a run has replaced `best`.
pub(super) fn hold_at_one_line(attempts: &Attempts<'_>, best: &mut Trial, passing: &Setup) -> Result<bool, Error> {
    // In a lab, a preemption at another line would be a different fault.
    if !best.profile.moves_holds {
        return Ok(false);
    }
    let lines = best.outcome.traces.first().map(order::rare_lines).unwrap_or_default();
    for line in lines.into_iter().take(tuning::SINGLE_HOLDS) {
        let rule = Rule { at: Some(line), ..Rule::default() };
        let plan = order::at_every_point(&rule, order::LAST);
        if attempts.adopt(best, passing, &plan)? == Change::Accepted {
            return Ok(true);
        }
    }
    Ok(false)
}
