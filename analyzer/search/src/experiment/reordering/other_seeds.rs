//! Forces the order of a pair on runs with other seeds.
//!
//! In a large program, any hold changes the course of a run. A bisection with one seed can then end at a pair by chance.

use peerscope_explore::pair::Watch;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::bisection::Pair;
use crate::experiment::attempts::Attempts;
use crate::experiment::probes::Probe;
use crate::experiment::trial::{Setup, Trial, reseeded};
use crate::experiment::watching::{self, UNTIL_ALL};

/// Whether most runs with other seeds still pass if they get the failing order of `pair`.
pub(super) fn mostly_pass(attempts: &Attempts<'_>, best: &Trial, pair: Pair) -> Result<bool, Error> {
    // How many more runs have passed than failed.
    let mut lead_of_passes = 0;
    for number in 1..=tuning::SEEDS_FOR_PAIR {
        let is_decided = lead_of_passes <= -tuning::LEAD_OF_RESULT || lead_of_passes > tuning::LEAD_OF_RESULT;
        if attempts.budget.is_spent(best) || is_decided {
            break;
        }
        match force_order(attempts, best, &reseeded(&best.setup, number), pair)? {
            Probe::Passes => lead_of_passes += 1,
            Probe::FailsAlike => lead_of_passes -= 1,
            Probe::Unknown => {}
        }
    }
    Ok(lead_of_passes >= tuning::LEAD_OF_RESULT)
}

/// Returns how `setup` ends if its `second` operation waits for the `first`. That is unknown if it fails anyway, or
/// cannot get that order.
fn force_order(attempts: &Attempts<'_>, best: &Trial, setup: &Setup, [first, second]: Pair) -> Result<Probe, Error> {
    let run = |watch| watching::run(attempts, best, setup, &[], watch);

    // A run in which nothing is held up shows which number the second operation has.
    let Some(usual) = run(Watch::default())? else { return Ok(Probe::Unknown) };
    if usual.result != Probe::Passes {
        return Ok(Probe::Unknown);
    }
    let Some(number_of_second) = usual.watched.get(second).map(|it| it.number) else { return Ok(Probe::Unknown) };

    // Holding that up for as long as possible shows which number the first one then has.
    let Some(longest) = run(Watch { hold: number_of_second, ..Watch::default() })? else { return Ok(Probe::Unknown) };
    if longest.result == Probe::Unknown || !longest.watched.has_before(first, second) {
        return Ok(Probe::Unknown);
    }
    let until = longest.watched.get(first).map_or(UNTIL_ALL, |it| it.number);

    // Now the second operation waits exactly until the first is done.
    match run(Watch { hold: number_of_second, until, ..Watch::default() })? {
        Some(forced) if forced.watched.has_before(first, second) => Ok(forced.result),
        _ => Ok(Probe::Unknown),
    }
}
