//! Replaces the injections of a failure by a single stronger one.
//!
//! Removing injections cannot do that: several short holds may add up to one long one. A single one also names the same
//! cause under most seeds.

use std::slice;

use super::attempts::{Attempts, Probe};
use crate::engine::trial::{Setup, Trial, reseeded};
use crate::explore::explain::MAX_DECIDING;
use crate::explore::order::suspects;
use crate::explore::plan::{Effect, Injection, Point, Rule};
use crate::explore::tuning::experiment as tuning;
use crate::explore::{order, pauses};
use crate::runner::Error;

impl Attempts<'_> {
    /// Tries each injection of `best` alone, with the length of all, or as a preemption that lets all others go first.
    pub(super) fn strengthen_one(&self, best: &mut Trial) -> Result<(), Error> {
        let (setup, mut all, duration_ns) = (best.setup.clone(), best.longest_first(), best.paused_ns());
        if all.len() < 2 || !best.profile.moves_holds {
            return Ok(());
        }
        all.retain(|it| if duration_ns > 0 { it.rule.duration_ns > 0 } else { it.is_preemption() });
        all.truncate(tuning::SINGLE_HOLDS);
        for injection in &mut all {
            match &mut injection.effect {
                Effect::Preempt { rank } | Effect::PreemptTask { rank, .. } => *rank = Some(order::LAST_RANK),
                _ => injection.rule.duration_ns = duration_ns,
            }
        }
        // The others may only arrange an order that another seed has by itself.
        let is_worthwhile = best.counts() && best.fired.len() <= MAX_DECIDING;
        let others = (1..=tuning::SEEDS_FOR_SINGLE_HOLD).filter(|_| is_worthwhile).map(|it| reseeded(&setup, it));
        for (index, setup) in [setup.clone()].into_iter().chain(others).enumerate() {
            if index > 0 && self.probe(best, &setup, &[])? != Probe::Passes {
                continue;
            }
            for injection in &all {
                if self.adopt(best, &setup, slice::from_ref(injection))? != Some(false) {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Tries to replace the many preemptions of `best` by those at one line that is close to its failure. Without the
    /// others, the number of an arrival in a large program means nothing.
    pub(super) fn hold_near_failure(&self, best: &mut Trial) -> Result<(), Error> {
        let setup = best.setup.clone();
        let lines = match &best.outcome.traces[..] {
            [trace] if best.profile.moves_holds => suspects::near_failure(trace, &best.fired),
            _ => Vec::new(),
        };
        for line in lines.into_iter().take(tuning::SINGLE_HOLDS) {
            let plan = order::at_every_point(&Rule { at: Some(line), ..Rule::default() }, order::LAST);
            if self.adopt(best, &setup, &plan)? != Some(false) {
                break;
            }
        }
        Ok(())
    }

    /// Tries each delay of a failure alone, if it may only be their sum that makes it too long to count.
    pub(in crate::engine) fn isolate_delay(&self, best: &mut Trial) -> Result<(), Error> {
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

    /// Tries a hold at one line of `best` after another. Adopts the first that breaks all of these `passing` setups.
    pub(super) fn hold_at_one_line(&self, best: &mut Trial, passing: &[Setup], hold: Hold) -> Result<bool, Error> {
        let Some((last, others)) = passing.split_last() else { return Ok(false) };
        'plans: for plan in holds(best, hold) {
            for setup in others {
                if self.probe(best, setup, &plan)? != Probe::FailsAlike {
                    continue 'plans;
                }
            }
            if self.adopt(best, last, &plan)? == Some(true) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

#[derive(Clone, Copy)]
pub(super) enum Hold {
    /// All tasks at the line let the others go first.
    Preemption,
    /// The first one is a little late. Unlike a preemption, that lets a timer go first.
    Pause,
}

/// Returns a plan for each of the rarest lines of `trial`.
pub(super) fn holds(trial: &Trial, hold: Hold) -> Vec<Vec<Injection>> {
    let lines = trial.outcome.traces.first().filter(|_| trial.profile.moves_holds).map(order::rare_lines);
    let plan = |(line, is_start)| match hold {
        Hold::Preemption => order::at_every_point(&Rule { at: Some(line), ..Rule::default() }, order::LAST),
        Hold::Pause if is_start => {
            let rule = pauses::at(&(line, false), 1, false, tuning::BRIEF_PAUSE_NS).rule;
            vec![Rule { point: Point::Start, ..rule }.into()]
        }
        Hold::Pause => vec![pauses::at(&(line, false), 1, false, tuning::BRIEF_PAUSE_NS)],
    };
    lines.into_iter().flatten().take(tuning::SINGLE_HOLDS).map(plan).collect()
}
