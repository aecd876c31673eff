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
    let mut has_any_seed_passed = false;
    for number in tries {
        let Some(passing) = usual_or_calm(attempts, best, reseeded(setup, number))? else {
            // If none of the first few seeds passes, further ones are not worth their time.
            if !has_any_seed_passed && number >= last_try_without_pass {
                break;
            }
            continue;
        };
        // Preempting at one line after another takes many runs, so only the first seed that passes gets that.
        if !has_any_seed_passed && single::hold_at_one_line(attempts, best, &passing)? {
            return Ok(true);
        }
        has_any_seed_passed = true;
        // Every seed that passes gets one run with random preemptions.
        if attempts.adopt(best, &passing, &order::sample())? == Change::Accepted {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the `usual` setup if it passes without injections, or else its calm variant, in which each task runs until it
/// blocks. Returns `None` if neither passes.
fn usual_or_calm(attempts: &Attempts<'_>, best: &Trial, usual: Setup) -> Result<Option<Setup>, Error> {
    let calm = calm(&usual);
    for setup in [usual, calm] {
        if attempts.probe(best, &setup, &[])? == Probe::Passes {
            return Ok(Some(setup));
        }
    }
    Ok(None)
}
