//! The settings of the search of a suite.

use std::path::PathBuf;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_explore::network::Fault;
use peerscope_explore::scenario::generate::Part;
use peerscope_explore::tuning::suite as tuning;
use peerscope_run::target::TestId;

use super::focus::Focus;
use super::memory::Memory;
use crate::experiment::effort::Effort;
use crate::verdict::Verdict;

pub(crate) type OnFailure = dyn Fn(&TestId, &Verdict) + Sync;

#[derive(Default)]
pub struct Options {
    pub time: Duration,
    /// How long the first runs may take before that time begins.
    pub(crate) first_runs: Duration,
    pub(crate) memory: Memory,
    /// The saved failures that need no explanation.
    pub(crate) accepted: Vec<Aim>,
    /// Gets each failure that counts, when it is found and again after each later run.
    pub(crate) on_failure: Option<Box<OnFailure>>,
    pub workers: usize,
    /// The limit for each test.
    pub most_runs: u64,
    /// Whether quick tests also run in real time. The result is then not repeatable.
    pub(crate) has_plain_runs: bool,
    /// Whether only some runs have the race detector that the command asks for.
    pub(crate) separates_race: bool,
    /// Whether a test is left out if each of its runs reaches a stub, such as Rust's `todo!()`.
    pub(crate) leaves_out_stubs: bool,
    /// Whether the command asks for Peerscope's own scenarios, if it tests a lab.
    pub(crate) asks_for_scenarios: bool,
    /// The last part of a lab that scenarios may use, whichever of its tests pass.
    pub(crate) last_part: Option<Part>,
    /// Whether scenarios are screened with lean runs, and go before the examination of the failed ones.
    pub(crate) explores_first: bool,
    /// Whether the first failure ends the search.
    pub until_failure: bool,
    /// The seed of each test's first run. Its later runs count on from there.
    pub seed: u64,
    /// The longest pause that a test must survive.
    pub pause: Duration,
    pub faults: Vec<Fault>,
    /// Prefers the tests that are close to a change.
    pub(crate) focus: Option<Focus>,
    /// Each run has a numbered directory in this one. Only those of failures are kept.
    pub directory: PathBuf,
}

impl Options {
    /// Whether each test gets at most a given number of runs.
    pub(super) fn limits_runs(&self) -> bool {
        self.most_runs != u64::MAX
    }

    /// Returns after how many runs a test that has only failed gets a second opinion.
    pub(super) fn runs_before_opinion(&self) -> u64 {
        tuning::RUNS_BEFORE_OPINION.min(self.most_runs)
    }

    /// Returns the time for explaining failures: for each one, and for all together. The fewer the tests, the more each
    /// failure gets, except in a search with scenarios.
    pub(super) fn effort(&self, tests: &[TestId]) -> Effort {
        let usual_each = self.time.mul_f64(tuning::SHRINK_SHARE);
        let usual_total = self.time.mul_f64(tuning::EXPLAINING_SHARE).saturating_mul(self.workers as u32);

        // A few tests divide a larger share among them.
        let count = tests.iter().filter(|id| !id.is_doc_tests()).count().max(1) as u32;
        let each_of_few = self.time.mul_f64(tuning::FEW_TESTS_SHRINK_SHARE) / count;
        let has_scenarios = tests.iter().any(TestId::is_scenario);
        if each_of_few <= usual_each || has_scenarios {
            return Effort::new(usual_each, usual_total);
        }
        let total_of_few = self.time.mul_f64(tuning::FEW_TESTS_EXPLAINING_SHARE);
        Effort::new(each_of_few, usual_total.max(total_of_few))
    }
}
