//! What the search of a suite is given, and no run changes.

use std::sync::Arc;
use std::time::Duration;

use peerscope_explore::aim::Aim;
use peerscope_report::report;
use peerscope_run::target::{Target, TestId};

use super::clock::Clock;
use super::options::Options;
use crate::experiment::effort::Effort;
use crate::identity::is_of_test;
use crate::provoker::Provoker;

pub(super) struct Context<'t> {
    pub(super) target: &'t dyn Target,
    pub(super) options: Options,
    /// The failures to try early in their tests.
    pub(super) saved: Vec<Aim>,
    pub(super) clock: Clock<'t>,
    /// The time for explanations, which all tests share.
    effort: Arc<Effort>,
}

impl<'t> Context<'t> {
    /// Starts the clock.
    pub(super) fn new(target: &'t dyn Target, options: Options, saved: Vec<Aim>, effort: Effort) -> Context<'t> {
        let clock = Clock::start(target, options.time);
        Context { target, options, saved, clock, effort: Arc::new(effort) }
    }

    /// Returns this `share` of the time of the whole search.
    pub(super) fn part_of_time(&self, share: f64) -> Duration {
        self.options.time.mul_f64(share)
    }

    /// The options with which each trace is checked.
    pub(super) fn checks(&self) -> &'t report::Options {
        self.target.session().checks()
    }

    /// Whether the command is simulated at all. A single test may still run in real time.
    pub(super) fn simulates(&self) -> bool {
        self.target.session().options.simulate
    }

    /// Returns a new provoker, which plans and judges the runs of `test`. It knows the test's saved failures, and the
    /// accepted ones, which need no explanation.
    pub(super) fn provoker(&self, test: &TestId) -> Arc<Provoker> {
        let saved = self.failures_of(test, &self.saved);
        let accepted = self.failures_of(test, &self.options.accepted);
        // A single test that only reaches a stub, such as `todo!()`, is not examined, unless it has a saved failure.
        let spares_stubs = self.options.leaves_out_stubs && test.name.is_some() && saved.is_empty();
        let mut provoker = self.basic_provoker().knowing(saved).sharing(self.effort.clone(), accepted);
        if spares_stubs {
            provoker = provoker.sparing_stubs();
        }
        Arc::new(provoker)
    }

    /// Returns a new provoker that only executes plans. It neither learns from a run nor judges it.
    pub(super) fn screening_provoker(&self) -> Arc<Provoker> {
        Arc::new(self.basic_provoker().screening())
    }

    fn basic_provoker(&self) -> Provoker {
        Provoker::new(self.options.pause, self.options.faults.clone())
    }

    /// Returns those of `all` failures that belong to `test`.
    fn failures_of(&self, test: &TestId, all: &[Aim]) -> Vec<Aim> {
        all.iter().filter(|aim| is_of_test(aim, test, self.target)).cloned().collect()
    }
}
