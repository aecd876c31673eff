//! Finds the choice that decides a flaky failure, by one ordered list of experiments.
//!
//! An experiment changes choices until one run fails and its twin passes. It may replace the failing run by a simpler
//! one, from which the next experiment starts. A method that only asks a question takes that run by shared reference.

pub(crate) mod attempts;
mod clock;
pub(crate) mod effort;
mod injections;
pub mod leftovers;
mod limits;
mod lost_write;
mod other_tests;
mod passing_setup;
mod prevention;
mod real_time;
mod reordering;
mod seeds;
mod shrink;
mod single;
pub mod story;
pub(crate) mod trial;
mod window;

use std::collections::BTreeSet;

use peerscope_run::Error;

use self::attempts::{Attempts, Logged};
use super::experiment::trial::Trial;
use super::verdict::Support;
use crate::report::twin::Cause;

/// A cause, with the runs that support it.
pub struct Claim {
    pub cause: Cause,
    pub support: Support,
}

struct Experiment {
    /// Its name in JSON.
    name: &'static str,
    applies_to: Subject,
    run: fn(&mut Attempts<'_>, &mut Trial) -> Result<Option<Cause>, Error>,
}

/// What a failure still needs, and so what an experiment can vary.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subject {
    OtherTests,
    RealTime,
    Injections,
    /// Only its seed and its values, while other runs have passed.
    Seed,
}

/// The first claim ends the examination.
const EXPERIMENTS: &[Experiment] = &[
    Experiment { name: "other-tests", applies_to: Subject::OtherTests, run: |it, best| it.explain_by_others(best) },
    Experiment { name: "real-time", applies_to: Subject::RealTime, run: |it, best| it.explain_in_real_time(best) },
    Experiment { name: "injections", applies_to: Subject::Injections, run: |it, best| it.explain_injections(best) },
    Experiment { name: "passing-setup", applies_to: Subject::Seed, run: |it, best| it.explain_in_passing_setup(best) },
    Experiment { name: "prevention", applies_to: Subject::Seed, run: |it, best| it.explain_by_what_passes(best) },
];

/// The experiment that finds which tests a failure needs, and those that take the tests as they are.
const OF_TESTS: &[Experiment] = EXPERIMENTS.split_at(1).0;
const OF_CHOICES: &[Experiment] = EXPERIMENTS.split_at(1).1;

impl Attempts<'_> {
    /// Shrinks the failure of `best`. Returns its cause, if the policy asks for one and an experiment finds it.
    pub(crate) fn examine(&mut self, best: &mut Trial) -> Result<Option<Claim>, Error> {
        if best.setup.others.is_empty() {
            self.narrow(best)?;
        }
        let claim = self.first_claim(OF_TESTS, best)?;
        if !best.setup.others.is_empty() {
            return Ok(claim);
        }
        self.shrink(best)?;
        if self.judge.policy.measures_margins() { self.first_claim(OF_CHOICES, best) } else { Ok(None) }
    }

    fn first_claim(&mut self, experiments: &[Experiment], best: &mut Trial) -> Result<Option<Claim>, Error> {
        for experiment in experiments {
            let first_run = self.log.borrow().len();
            if self.has(experiment.applies_to, best)
                && let Some(cause) = (experiment.run)(self, best)?
            {
                let support = support(experiment, &self.log.borrow()[first_run..], best);
                return Ok(Some(Claim { cause, support }));
            }
        }
        Ok(None)
    }

    fn has(&self, subject: Subject, best: &Trial) -> bool {
        let is_simulated = self.run.seed.is_some();
        match subject {
            Subject::OtherTests => !best.setup.others.is_empty(),
            Subject::RealTime => !is_simulated,
            Subject::Injections => is_simulated && !best.fired.is_empty(),
            Subject::Seed => is_simulated && best.fired.is_empty() && self.can_pass(),
        }
    }
}

fn support(experiment: &Experiment, runs: &[Logged], best: &Trial) -> Support {
    Support {
        name: experiment.name,
        failed: runs.iter().filter(|run| run.failure.as_ref() == best.cause()).count(),
        passed: runs.iter().filter(|run| run.has_passed).count(),
        seeds: BTreeSet::from_iter(runs.iter().map(|run| run.seed)).len(),
    }
}
