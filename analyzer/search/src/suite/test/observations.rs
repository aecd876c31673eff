//! Learns from a run what kind of test it has run, and whether that can be searched.

use std::time::Duration;

use peerscope_detect::finding::{Class, Severity};
use peerscope_explore::shares::Ending;
use peerscope_report::report::FindingNote;
use peerscope_run::outcome::Outcome;
use peerscope_run::supervisor::End;

use super::{Role, Searched, shown_in};
use crate::campaign::Done;
use crate::judge::history::Shown;
use crate::judge::inquiry::Situation;
use crate::profile::Profile;
use crate::suite::kind::RunKind;

/// Learns what a finished run of `test` shows, apart from its result. Returns whether it had a new line or order.
pub(in crate::suite) fn observe(test: &mut Searched, kind: RunKind, done: &Done) -> Ending {
    let outcome = &done.outcome;
    if outcome.end == End::Status(0) {
        test.has_passed_assertions = true;
    }
    // The run has repeated a failure from a batch alone. Only a failed run has a replay, so the test fails only among others.
    if kind == RunKind::Suspected && done.verdict.replay.is_none() {
        test.needs_own_process = true;
    }
    if kind == RunKind::First {
        observe_first_run(test, done);
    }
    // Only a run shows whether the filter matches any doc test.
    if test.id.is_doc_tests() && outcome.matches_nothing() {
        test.is_replaced = true;
    }
    // This run is not counted yet, so it is the first one to finish.
    if test.runs() == 0 && !done.verdict.has_failed() {
        test.warnings = warnings(outcome);
        test.obstacle = obstacle(test, done);
    }

    if outcome.has_nodes {
        outcome.traces.iter().for_each(|trace| test.operations.add(trace));
    }

    let mut ending = Ending::Familiar;
    // Each scenario counts as new anyway.
    if test.is_scenario() && test.role == Role::Test {
        return ending;
    }
    for trace in &outcome.traces {
        let has_something_new = test.novelty.add(trace);
        if has_something_new {
            ending = Ending::New;
        }
    }
    ending
}

/// Learns from its first run what kind of test `test` is, and whether it exists.
fn observe_first_run(test: &mut Searched, done: &Done) {
    let outcome = &done.outcome;
    // Nodes exist only in a simulation. The default situation rules out a second opinion in real time.
    if outcome.has_nodes {
        test.situation = Situation::default();
    }
    test.situation.profile = Profile::of(outcome);
    test.simulated_time = Duration::from_nanos(outcome.simulated_ns);
    // A run that does not report its choices may have made some.
    let has_made_choices = outcome.choices().is_none_or(|choices| !choices.is_empty());
    let has_timing = outcome.choices().is_none_or(|choices| choices.contains("order") || choices.contains("clock"));
    // A fault of the network can break even a test with one task.
    let gets_network_faults = test.provoker.search().has_network_faults();
    test.has_choices = has_made_choices || gets_network_faults;
    test.is_concurrent = has_timing || gets_network_faults;
    // The names of subtests can differ from run to run, so this one may not exist any more.
    let is_missing_subtest = test.is_subtest() && outcome.subtests.is_empty() && !done.verdict.has_failed();
    // A test that does not exist needs no runs, and no line in the report.
    test.is_replaced = outcome.matches_nothing() || is_missing_subtest;
}

/// Returns the warnings about what has happened in a run, without those that only predict something.
fn warnings(outcome: &Outcome) -> Vec<FindingNote> {
    let findings = outcome.reports.iter().flat_map(|report| &report.findings);
    findings
        .filter(|finding| finding.severity == Severity::Warning && finding.class != Class::Predicted)
        .cloned()
        .collect()
}

/// Returns why `test` cannot be searched, if its first finished run has not failed but has checked nothing: the test needs a
/// simulation and cannot have one, or its trace is unreadable or missing.
fn obstacle(test: &Searched, done: &Done) -> Option<String> {
    let outcome = &done.outcome;
    // Outside a simulation, Go does not build a test with nodes, and Rust skips its scenario.
    let is_skipped_by_us = shown_in(done) == Shown::Skip && outcome.unchecked_in_tests().next().is_some();
    let is_absent = test.id.binary.is_some() && (outcome.matches_nothing() || outcome.files.is_empty());
    if test.real_time.is_some() && (is_skipped_by_us || is_absent) {
        return test.lacks_simulation();
    }
    if let Some(error) = &outcome.unreadable {
        return Some(error.to_string());
    }
    let unrecorded = outcome.unrecorded.first()?;
    Some(format!("it was not recorded: {}", unrecorded.cause))
}

/// Returns the names of the smaller tests in a run of `test` that deserve a search of their own.
///
/// Only a first run gives any, and only if `test` is not a subtest, has not been split before, and is not the extra entry
/// with the race detector.
pub(in crate::suite) fn parts(test: &Searched, kind: RunKind, outcome: &Outcome) -> Vec<String> {
    let can_be_split = !test.has_listed && !test.is_subtest() && test.role != Role::Race;
    if kind != RunKind::First || !can_be_split {
        return Vec::new();
    }
    // An entry without a name is a whole command, whose parts are its tests.
    let Some(name) = &test.id.name else {
        let have_run = outcome.tests.iter().map(|test| &test.name);
        let left_out = outcome.left_out.iter().flat_map(|tests| &tests.tests);
        return have_run.chain(left_out).cloned().collect();
    };
    // Subtests that have no order of tasks to vary, such as the cases of a sequential table, need no search of their own.
    let has_only_one_order = outcome.choices().is_some_and(|choices| !choices.contains("order"));
    if is_sequential(outcome, name) || has_only_one_order {
        return Vec::new();
    }
    outcome.subtests.clone()
}

/// Whether the test with this name has made no choice of its own, unlike the code that ran before it.
pub(in crate::suite) fn is_sequential(outcome: &Outcome, name: &str) -> bool {
    let key = format!("sequential.{name}");
    let has = |key: &str| outcome.traces.iter().flat_map(|it| it.sources()).any(|it| it.header.meta(key).is_some());
    // Sending a datagram is no choice, but a search can lose or repeat it.
    has(&key) && !has("datagrams")
}
