//! Finds the choice that decides a flaky failure, by one ordered list of experiments.
//!
//! An experiment changes choices until one run fails and its twin passes. It executes runs through [`Attempts`].
//!
//! In all of them, `best` is the run that shows the failure best so far. An experiment may replace it by a simpler one,
//! from which the next experiment starts. A function that only asks a question takes that run by shared reference.

pub(crate) mod attempts;
pub(crate) mod budget;
mod clock;
pub(crate) mod effort;
mod injections;
pub(crate) mod leftovers;
mod limits;
pub(crate) mod lost_write;
pub(crate) mod other_tests;
mod passing_setup;
mod preemptions;
mod prevention;
pub(crate) mod probes;
mod real_time;
mod reordering;
pub(crate) mod scenario;
mod seeds;
mod shrink;
pub(crate) mod single;
pub(crate) mod trial;
mod watching;
mod window;

use std::collections::BTreeSet;

use peerscope_report::report::twin::Cause;
use peerscope_run::Error;

use self::attempts::{Attempts, Logged};
use self::trial::Trial;
use crate::verdict::Support;

/// A cause, with the runs that support it.
pub(crate) struct Claim {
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
    Experiment { name: "other-tests", applies_to: Subject::OtherTests, run: other_tests::explain },
    Experiment { name: "real-time", applies_to: Subject::RealTime, run: real_time::explain },
    Experiment { name: "injections", applies_to: Subject::Injections, run: injections::explain },
    Experiment { name: "passing-setup", applies_to: Subject::Seed, run: passing_setup::explain },
    Experiment { name: "prevention", applies_to: Subject::Seed, run: prevention::explain },
];

/// The experiment that finds which tests a failure needs, and those that take the tests as they are.
const OF_TESTS: &[Experiment] = EXPERIMENTS.split_at(1).0;
const OF_CHOICES: &[Experiment] = EXPERIMENTS.split_at(1).1;

/// Shrinks the failure of `best`: first to the tests that it needs, and then to the injections. Returns its cause, if an
/// experiment finds it.
pub(crate) fn examine(attempts: &mut Attempts<'_>, best: &mut Trial) -> Result<Option<Claim>, Error> {
    // Tests that the search has put into one process on purpose are left to the experiments `OF_TESTS`.
    if best.setup.others.is_empty() {
        shrink::to_failed_test(attempts, best)?;
    }
    let claim = first_claim(attempts, OF_TESTS, best)?;
    let needs_other_tests = !best.setup.others.is_empty();
    // That experiment has already shrunk the injections, and tried the other experiments where they apply.
    if needs_other_tests {
        return Ok(claim);
    }
    shrink::injections(attempts, best)?;
    first_claim(attempts, OF_CHOICES, best)
}

/// Runs those of the `experiments` that apply to the failure of `best`, until one finds its cause.
fn first_claim(
    attempts: &mut Attempts<'_>,
    experiments: &[Experiment],
    best: &mut Trial,
) -> Result<Option<Claim>, Error> {
    for experiment in experiments {
        if !experiment.applies(attempts, best) {
            continue;
        }
        let first_run = attempts.log.borrow().len();
        if let Some(cause) = (experiment.run)(attempts, best)? {
            let support = experiment.support(&attempts.log.borrow()[first_run..], best);
            return Ok(Some(Claim { cause, support }));
        }
    }
    Ok(None)
}

impl Experiment {
    /// Whether the failure of `best` has what this experiment varies.
    fn applies(&self, attempts: &Attempts<'_>, best: &Trial) -> bool {
        let is_simulated = attempts.is_simulated();
        match self.applies_to {
            Subject::OtherTests => !best.setup.others.is_empty(),
            Subject::RealTime => !is_simulated,
            Subject::Injections => is_simulated && !best.fired.is_empty(),
            // The failure needs no injection. A choice can decide it only if some other run has passed.
            Subject::Seed => is_simulated && best.fired.is_empty() && attempts.can_pass(),
        }
    }

    /// Counts how many of its `runs` have failed like `best`, how many have passed, and their seeds.
    fn support(&self, runs: &[Logged], best: &Trial) -> Support {
        Support {
            name: self.name,
            failed: runs.iter().filter(|run| run.failure.as_ref() == best.cause()).count(),
            passed: runs.iter().filter(|run| run.has_passed).count(),
            seeds: BTreeSet::from_iter(runs.iter().map(|run| run.seed)).len(),
        }
    }
}
