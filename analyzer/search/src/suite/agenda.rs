//! Decides which run a test gets next.

use std::collections::VecDeque;
use std::mem;

use peerscope_explore::tuning::suite as tuning;

use super::step::Step;
use super::test::{Role, Searched, shown_in};
use crate::campaign::Done;
use crate::judge::history::{Opinion, Shown};
use crate::judge::inquiry;
use crate::judge::test::TestResult;

impl Searched {
    pub(super) fn next_step(&mut self) -> Step {
        if !matches!(self.role, Role::Test | Role::Race) {
            self.position += 1;
            return match self.role {
                Role::Group => Step::Together,
                Role::Plain | Role::Whole => Step::Plain,
                _ => Step::Batch,
            };
        }
        let usual = match inquiry::repeated(&self.history, self.situation) {
            _ if self.real_time.is_some() => Step::Repeat,
            Some(opinion) => Step::Opinion(opinion),
            None => Step::Search,
        };
        self.steps.pop_front().unwrap_or(usual)
    }

    /// Plans to repeat the failures from before its first passing run, which had nothing to be compared with.
    pub(super) fn repeat_early_failures(&mut self) {
        if self.result() == TestResult::Flaky && self.real_time.is_none() && !self.is_scenario() {
            self.provoker.assume_passing();
            let early = 0..mem::take(&mut self.early_failures).min(self.ledger.failures.len());
            let is_proved = |done: &Done| self.situation.profile.relies_on_detectors && shown_in(done) == Shown::Proof;
            let is_open = |done: &Done| done.verdict.deciding.is_none() && !is_proved(done);
            self.steps.extend(early.filter(|index| is_open(&self.ledger.failures[*index])).map(Step::Again));
        }
    }

    /// Plans to list its subtests. Returns false if it cannot have any, or has had its list.
    pub(super) fn list_subtests(&mut self) -> bool {
        let is_due = self.id.name.is_some() && !self.is_subtest() && !mem::replace(&mut self.has_listed, true);
        if is_due {
            self.steps.push_front(Step::List);
        }
        is_due
    }

    /// Notes that a run could not be simulated. Returns whether the test now runs in real time because of that.
    pub(super) fn refused(&mut self, step: Step, cause: String, may_have_subtests: bool) -> bool {
        // Only a later scenario may reach the part of a lab that its driver cannot use.
        if step != Step::First && !(self.id.is_scenario() && cause.contains("--scenarios")) {
            self.history.add(step.purpose(), Shown::Nothing);
            // Only real time can show how such a run ends. It may hang in the call that we do not simulate.
            let is_quick = self.simulated_time < tuning::QUICK && self.situation.profile.has_short_tests;
            if step == Step::Search && self.situation.repeats_in_real_time && is_quick {
                self.steps.extend([Step::Repeat; tuning::REPEATS_AFTER_REFUSAL]);
            }
            return false;
        }
        if self.id.is_scenario() {
            self.obstacle = Some(format!("scenarios cannot run: {cause}"));
            return false;
        }
        (self.real_time, self.steps) = (Some(cause), VecDeque::new());
        if may_have_subtests {
            self.list_subtests();
        }
        true
    }

    /// Returns the next run that can show whether a test which has only failed owes that to the way in which we run it.
    pub(super) fn next_opinion(&self) -> Option<Opinion> {
        if self.real_time.is_some() || self.awaits_control() {
            return None;
        }
        inquiry::pending(&self.history, self.situation).first().copied()
    }
}
