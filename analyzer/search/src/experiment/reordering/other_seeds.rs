//! Forces the order of a pair on runs with other seeds.
//!
//! In a large program, any hold changes the course of a run. A bisection with one seed can then end at a pair by chance.

use peerscope_explore::pair::Watch;
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::bisection::Pair;
use crate::experiment::attempts::{Attempts, Probe};
use crate::experiment::trial::{Setup, Trial, reseeded};

impl Attempts<'_> {
    /// Whether most runs still pass if they get the failing order of `pair`.
    pub(super) fn passes_elsewhere(&self, best: &Trial, pair: Pair) -> Result<bool, Error> {
        let (own, mut lead) = (best.setup.clone(), 0);
        for setup in (1..=tuning::SEEDS_FOR_PAIR).map(|number| reseeded(&own, number)) {
            if self.is_spent(best) || lead <= -tuning::LEAD_OF_RESULT || lead > tuning::LEAD_OF_RESULT {
                break;
            }
            lead += self.passes_in_order(best, &setup, pair)?.map_or(0, |has_passed| if has_passed { 1 } else { -1 });
        }
        Ok(lead >= tuning::LEAD_OF_RESULT)
    }

    /// Returns `None` if `setup` fails anyway, or cannot get that order.
    fn passes_in_order(&self, best: &Trial, setup: &Setup, [first, second]: Pair) -> Result<Option<bool>, Error> {
        let run = |hold, until| {
            let watched = self.watch_in(best, (setup, &[]), Watch { hold, until, ..Watch::default() })?;
            let known = watched.filter(|(_, result)| *result != Probe::Unknown);
            Ok::<_, Error>(known.map(|(watched, result)| (watched, result == Probe::Passes)))
        };
        let Some((usual, true)) = run(0, 0)? else { return Ok(None) };
        let Some(hold) = usual.get(second).map(|it| it.number) else { return Ok(None) };
        let Some((longest, _)) = run(hold, 0)?.filter(|(it, _)| it.has_before(first, second)) else { return Ok(None) };
        let forced = run(hold, longest.get(first).map_or(0, |it| it.number))?;
        Ok(forced.filter(|(it, _)| it.has_before(first, second)).map(|(_, has_passed)| has_passed))
    }
}
