//! Remembers how simulated runs have ended, so that experiments need not repeat them.

use std::cell::RefCell;

use peerscope_explore::plan::Injection;

use super::trial::{Setup, Trial};

/// How a run ended, compared with the failure that is being examined.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Probe {
    Passes,
    FailsAlike,
    /// It failed in another way, or there was no time for it.
    Unknown,
}

#[derive(Clone, Default)]
pub(crate) struct Probes {
    known: RefCell<Vec<Probed>>,
}

#[derive(Clone)]
struct Probed {
    setup: Setup,
    plan: Vec<Injection>,
    /// Whether it is the same run with any seed.
    ignores_seed: bool,
    result: Probe,
}

impl Probes {
    /// Returns the result of an earlier run that is the same as one with this `setup` and `plan`.
    pub(super) fn get(&self, setup: &Setup, plan: &[Injection]) -> Option<Probe> {
        let known = self.known.borrow();
        known.iter().find(|probed| probed.stands_for(setup, plan)).map(|probed| probed.result)
    }

    /// Remembers the `result` of a simulated `trial`, if an experiment is likely to ask for that run again.
    pub(super) fn add(&self, trial: &Trial, result: Probe) {
        let ignores_seed = trial.ignores_seed();
        // Several experiments ask how the same seeds do by themselves.
        if ignores_seed || trial.plan.is_empty() {
            let probed = Probed { setup: trial.setup.clone(), plan: trial.plan.clone(), ignores_seed, result };
            self.known.borrow_mut().push(probed);
        }
    }
}

impl Probed {
    /// Whether a run with this `setup` and `plan` would repeat it.
    fn stands_for(&self, setup: &Setup, plan: &[Injection]) -> bool {
        let fits_seed = self.ignores_seed || self.setup.seed == setup.seed;
        fits_seed && self.setup.equals_but_for_seed(setup) && self.plan == plan
    }
}
