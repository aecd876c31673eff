//! Gives each test the verdict of its runner. A trace cannot show that a panic was expected, or that a test returned an
//! error, and it lacks the tests that record nothing.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_detect::finding::TASK_PANICKED;
use peerscope_detect::finding::TEST_FAILED;
use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::vocabulary::Kind;
use peerscope_report::report::Report;
use peerscope_report::report::verdicts::Verdict;
use peerscope_trace::model::Trace;

use crate::recording::Unrecorded;
use crate::supervisor::End;
use crate::transcript::results::Results;

/// What the runner of a finished command has reported.
pub(crate) struct Runner<'r> {
    results: &'r Results,
    end: End,
    /// By the name of a Rust test, its result in each binary that has it.
    rust: BTreeMap<&'r str, Vec<Verdict>>,
}

impl<'r> Runner<'r> {
    pub(crate) fn new(results: &'r Results, end: End) -> Runner<'r> {
        let mut rust = BTreeMap::<_, Vec<_>>::new();
        for (name, verdict) in results.of_rust() {
            rust.entry(name).or_default().push(verdict);
        }
        Runner { results, end, rust }
    }

    /// The result of the Rust test with this name, unless it is unknown or differs between binaries.
    fn result_of(&self, name: &str) -> Option<Verdict> {
        let is_rust = !self.rust.is_empty() || self.results.has_all_rust_failures();
        match self.rust.get(name) {
            Some(all) => all.iter().all(|it| *it == all[0]).then(|| all[0]),
            // A program can give its tests names of its own.
            None if self.end == End::Status(0) => is_rust.then_some(Verdict::Passed),
            None => {
                let names_only_failures = self.rust.values().flatten().all(|it| *it == Verdict::Failed);
                let is_quiet = names_only_failures && self.results.has_all_rust_failures();
                is_quiet.then_some(Verdict::Passed)
            }
        }
    }

    /// Removes the failures that the `report` has inferred from panics, in tests that have passed. Returns the names of
    /// those tests, which have expected or caught their panics.
    pub(crate) fn excuse_panics(&self, trace: &Trace, report: &mut Report) -> BTreeSet<String> {
        let failures = report.findings.iter().filter(|finding| finding.detector == TEST_FAILED);
        let mut excused = BTreeSet::from_iter(failures.filter_map(|failure| failure.test.clone()));
        // A test with a name of its own may be any that the runner reports as failed.
        excused.retain(|name| {
            let is_identified =
                self.end == End::Status(0) || self.rust.contains_key(&**name) || !has_verdict(trace, name);
            is_identified && self.result_of(name) == Some(Verdict::Passed) && has_panicked(trace, name)
        });
        report.findings.retain(|finding| {
            let is_of_excused = finding.test.as_ref().is_some_and(|test| excused.contains(test));
            !(is_of_excused && [TEST_FAILED, TASK_PANICKED].contains(&finding.detector))
        });
        excused
    }

    /// The verdict of the test with this name, given the one that it has `recorded`.
    pub(crate) fn verdict(&self, name: &str, recorded: Option<Verdict>) -> Verdict {
        match (recorded, self.result_of(name)) {
            (_, Some(Verdict::Failed)) => Verdict::Failed,
            // We skip a scenario with nodes in a way that the harness takes for a pass.
            (Some(recorded), _) => recorded,
            (None, Some(reported)) => reported,
            (None, None) if self.end == End::Status(0) => Verdict::Passed,
            (None, None) => Verdict::Unknown,
        }
    }

    /// Corrects the verdicts of the recorded `tests`, and returns the results that the traces lack. The `unrecorded` tests
    /// already have a gap.
    pub(crate) fn complete(
        &self,
        tests: &mut [(&str, &mut Verdict)],
        unrecorded: &[Unrecorded],
    ) -> Vec<(String, Verdict)> {
        let missing = BTreeSet::from_iter(unrecorded.iter().flat_map(|it| it.tests.iter().cloned()));
        let mut without_events = Vec::new();
        let mut recorded = BTreeMap::<String, Vec<Verdict>>::new();
        for (name, verdict) in &*tests {
            recorded.entry((*name).to_owned()).or_default().push(**verdict);
        }

        // A test that passes can print the output of another `go test`.
        let failed_in_go = self.results.failed_in_go.iter().filter(|_| self.end.is_failure());
        for name in failed_in_go.filter(|name| !missing.contains(*name)) {
            let has_failed = recorded.get(name).is_some_and(|all| all.iter().any(|it| *it >= Verdict::Unknown));
            // Go can fail a test after its last cleanup, for a data race.
            match tests.iter_mut().rfind(|(other, _)| other == name) {
                Some((_, verdict)) if !has_failed => **verdict = Verdict::Failed,
                Some(_) => {}
                None => without_events.push((name.clone(), Verdict::Failed)),
            }
        }

        // Tests that are recorded under other names cannot be told from those without events.
        let are_comparable = !recorded.is_empty() && recorded.keys().all(|name| self.rust.contains_key(&**name));
        let shows_failure = recorded.values().flatten().any(|it| *it == Verdict::Failed);
        for (name, reported) in self.rust.iter().filter(|(name, _)| !missing.contains(**name)) {
            let mut lacking = reported.clone();
            for verdict in recorded.get(*name).into_iter().flatten() {
                let position = lacking.iter().position(|it| it == verdict).unwrap_or(0);
                lacking.drain(position..lacking.len().min(position + 1));
            }
            lacking.retain(|verdict| are_comparable || *verdict == Verdict::Failed && !shows_failure);
            without_events.extend(lacking.into_iter().map(|verdict| ((*name).to_owned(), verdict)));
        }
        without_events
    }
}

fn has_panicked(trace: &Trace, test: &str) -> bool {
    let mut panics = trace.events_of(&[Kind::Log]).filter(|log| log.topic() == Some(PANIC_TOPIC));
    panics.any(|panic| panic.test().is_some_and(|id| trace.tests().name(id) == test))
}

fn has_verdict(trace: &Trace, test: &str) -> bool {
    trace.events_of(&[Kind::TestEnd]).any(|end| end.test().is_some_and(|id| trace.tests().name(id) == test))
}
