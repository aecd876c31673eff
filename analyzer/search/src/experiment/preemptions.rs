//! Tries to bring about a failure with preemptions alone, under a seed that passes without them.

use peerscope_explore::order;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::{Attempts, Change};
use super::probes::Probe;
use super::seeds::Tries;
use super::single;
use super::trial::{Setup, Trial, calm, reseeded};

/// Looks for another seed of `setup` that passes by itself, and fails like `best` with preemptions. Returns whether
/// such a run has replaced `best`.
pub(super) fn break_passing_seed(
    attempts: &Attempts<'_>,
    best: &mut Trial,
    setup: &Setup,
    tries: Tries,
) -> Result<bool, Error> {
    let last_try_without_pass = tries.start() + tuning::OTHER_SEEDS;
    let mut has_passed = false;
    for number in tries {
        let Some(passing) = usual_or_calm(attempts, best, reseeded(setup, number))? else {
            if !has_passed && number >= last_try_without_pass {
                break;
            }
            continue;
        };
        // Only the first seed that passes gets the single holds.
        if !has_passed && single::hold_at_one_line(attempts, best, &passing)? {
            return Ok(true);
        }
        has_passed = true;
        if attempts.adopt(best, &passing, &order::sample())? == Change::Accepted {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the `usual` setup if it passes without injections, or else its calm variant if that does.
fn usual_or_calm(attempts: &Attempts<'_>, best: &Trial, usual: Setup) -> Result<Option<Setup>, Error> {
    let calm = calm(&usual);
    for setup in [usual, calm] {
        if attempts.probe(best, &setup, &[])? == Probe::Passes {
            return Ok(Some(setup));
        }
    }
    Ok(None)
}
