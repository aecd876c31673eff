//! Learns from a run what kind of test it has run, and whether that can be searched.

use std::time::Duration;

use peerscope_explore::shares::Ending;
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;

use super::step::Step;
use super::test::{Role, Searched, shown_in};
use crate::campaign::Done;
use crate::detect::finding::{Class, Severity};
use crate::judge::history::Shown;
use crate::judge::inquiry::Situation;
use crate::profile::Profile;

impl Searched {
    /// Learns what a run that has finished shows, apart from its result.
    pub(super) fn observe(&mut self, step: Step, done: &Done) -> Ending {
        let outcome = &done.outcome;
        self.has_passed_assertions |= outcome.end == End::Status(0);
        self.needs_own_process |= step == Step::Suspected && done.verdict.replay.is_none();
        if step == Step::First {
            // Nodes exist only in a simulation, so no second opinion is possible.
            let usual = if outcome.has_nodes { Situation::default() } else { self.situation };
            self.situation = Situation { profile: Profile::of(outcome), ..usual };
            self.simulated_time = Duration::from_nanos(outcome.simulated_ns);
            self.has_choices = outcome.choices().is_none_or(|choices| !choices.is_empty());
            // The names of subtests can differ from run to run.
            self.is_replaced = outcome.matches_nothing()
                || self.is_subtest() && outcome.subtests.is_empty() && !done.verdict.has_failed();
        }
        self.is_replaced |= self.id.is_doc_tests() && outcome.matches_nothing();
        if self.runs() == 0 && !done.verdict.has_failed() {
            let findings = outcome.reports.iter().flat_map(|report| &report.findings);
            let warnings = findings.filter(|it| it.severity == Severity::Warning && it.class != Class::Predicted);
            self.warnings = warnings.cloned().collect();
            self.obstacle = self.obstacle_in(done);
        }
        let new = outcome.traces.iter().filter(|trace| self.novelty.add(trace)).count();
        if new > 0 { Ending::New } else { Ending::Familiar }
    }

    /// Returns why its first finished run, which has not failed, is no check of it.
    fn obstacle_in(&self, done: &Done) -> Option<String> {
        let outcome = &done.outcome;
        // Outside a simulation, Go does not build a test with nodes, and Rust skips its scenario.
        let is_skipped_by_us = shown_in(done) == Shown::Skip && outcome.unchecked_in_tests().next().is_some();
        let is_absent = self.id.binary.is_some() && (outcome.matches_nothing() || outcome.files.is_empty());
        if self.real_time.is_some() && (is_skipped_by_us || is_absent) {
            return self.lacks_simulation();
        }
        let unrecorded = outcome.unrecorded.first().map(|tests| format!("it was not recorded: {}", tests.cause));
        outcome.unreadable.as_ref().map(ToString::to_string).or(unrecorded)
    }

    /// Returns the obstacle of a test that was refused, and does not run in real time either.
    pub(super) fn lacks_simulation(&self) -> Option<String> {
        let cause = self.real_time.as_ref()?;
        Some(format!("it runs only in a simulation, but {cause}; avoid that in the test"))
    }

    /// The smaller tests of a run that deserve a search of their own. The cases of a sequential table do not.
    pub(super) fn parts(&self, step: Step, outcome: &Outcome) -> Vec<String> {
        let left_out = outcome.left_out.iter().flat_map(|tests| &tests.tests);
        match &self.id.name {
            _ if step != Step::First || self.has_listed || self.is_subtest() || self.role == Role::Race => Vec::new(),

            None => outcome.tests.iter().map(|test| &test.name).chain(left_out).cloned().collect(),
            Some(name) if is_sequential(outcome, name) => Vec::new(),
            Some(_) if outcome.choices().is_some_and(|choices| !choices.contains("order")) => Vec::new(),
            Some(_) => outcome.subtests.clone(),
        }
    }
}

/// Whether the test with this name has made no choice of its own, unlike the code that ran before it.
pub(super) fn is_sequential(outcome: &Outcome, name: &str) -> bool {
    let key = format!("sequential.{name}");
    outcome.traces.iter().flat_map(|trace| trace.sources()).any(|source| source.header.meta(&key).is_some())
}
