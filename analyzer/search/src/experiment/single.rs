//! Tries whether a single hold brings about a failure.

use peerscope_explore::explain::MAX_DECIDING;
use peerscope_explore::order;
use peerscope_explore::plan::{Injection, Rule};
use peerscope_explore::tuning::experiment as tuning;
use peerscope_run::Error;

use super::attempts::Attempts;
use crate::experiment::trial::{Setup, Trial};

impl Attempts<'_> {
    /// Tries each delay of a failure alone, if it may only be their sum that makes it too long to count.
    pub(crate) fn isolate_delay(&self, best: &mut Trial) -> Result<(), Error> {
        let (setup, longest_ns) = (best.setup.clone(), self.judge.policy.pause_ns());
        let delays = Vec::from_iter(best.by_arrival().into_iter().filter(Injection::takes_time));
        // A run can have thousands of preemptions, and a rule for each would make it slow.
        let others = Vec::from_iter(best.plan.iter().filter(|it| !it.takes_time()).cloned());
        // Among several tests, each of them gets the pauses of a line.
        let most = if setup.others.is_empty() { MAX_DECIDING } else { tuning::SINGLE_HOLDS };
        if !(2..=most).contains(&delays.len()) || self.run.seed.is_none() || !best.profile.moves_holds {
            return Ok(());
        }
        for delay in delays.into_iter().filter(|it| (1..=longest_ns).contains(&it.rule.duration_ns)) {
            if self.replace(best, (&setup, &[&others[..], &[delay]].concat()), |trial, _| trial.counts())? {
                break;
            }
        }
        Ok(())
    }

    /// Preempts all tasks at one of the rarest lines of `best` after another, until that breaks the `passing` setup.
    pub(super) fn hold_at_one_line(&self, best: &mut Trial, passing: &Setup) -> Result<bool, Error> {
        if !best.profile.moves_holds {
            return Ok(false);
        }
        let lines = best.outcome.traces.first().map(order::rare_lines).unwrap_or_default();
        for line in lines.into_iter().take(tuning::SINGLE_HOLDS) {
            let plan = order::at_every_point(&Rule { at: Some(line), ..Rule::default() }, order::LAST);
            if self.adopt(best, passing, &plan)? == Some(true) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
