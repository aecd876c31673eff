//! The `overdue-wait` detector: reports a chain of waits that have lasted far too long, without a proof that they hang.
//!
//! It looks at the moment of each failure, and at the end of the trace.

use peerscope_trace::model::{Event, EventId};
use rustc_hash::FxHashSet;

use crate::detect::detector::{Detector, Explain, Need, Thresholds};
use crate::detect::gaps::missing_parts;
use crate::detect::overdue;
use crate::facts::sync::slow_waits::OVERDUE_NS;
use crate::facts::sync::wait_graph::overdue::Failing;
use crate::facts::trace::failures::is_failed_assertion;
use crate::facts::{Facts, WAITING_KINDS, WaitGraph};
use crate::finding::{Gap, OVERDUE_WAIT, Outcome};

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: OVERDUE_WAIT,
    summary: "a task has waited far longer than usual for something that another task owes it",
    explain: Explain {
        what_it_is: "\
A task has waited for at least 1 s, and five times as long as any earlier wait at that line. It waits for a lock, for \
room to send, for a permit or for a reply, or it is handling an RPC. At a failure or a time limit, the test's own wait \
counts too. The finding follows such waits from task to task, and begins with the last one. It is a warning, because \
other tasks can still run, and the trace cannot tell slow from stuck.",
        why_it_matters: "\
A server always has a listener or a timer that can run. It looks alive although none of its requests finishes.",
        example: "\
A handler keeps a lock while it waits for a reply:
  handle: locks accounts, sends a request to ledger, and waits for the reply
  ledger: takes the request, and waits for accounts",
        how_to_fix: "\
Start at the wait that the finding names first. Release its locks before it waits, or find out why the task that should \
end the wait does not. If the wait is meant to be long, mark its task as a daemon.",
        trace: include_str!("examples/overdue_wait.txt"),
    },
    needs: &[Need::WaitGraph, Need::Holds],
    judges_by: WAITING_KINDS,
    thresholds: &[],
    idle: |facts| facts.waits().all().is_empty().then_some("no task waits for anything"),
    run,
};

/// How many failures are examined. Each takes time linear in the trace.
const MAX_FAILURES: usize = 64;

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    let mut outcome = Outcome::new(Vec::new(), missing_parts(facts));
    let failures = failures_after_long_waits(facts);
    if failures.len() > MAX_FAILURES {
        outcome
            .gaps
            .push(Gap::everywhere(format!("the waits at only the first {MAX_FAILURES} failures were examined")));
    }
    let mut reported = FxHashSet::default();
    let mut report = |graph: &WaitGraph| {
        for chain in graph.overdue() {
            let end = trace.event(chain.end());
            if overdue::is_proved(facts, facts.wait_graph(), chain) {
                outcome.reported_elsewhere = true;
            } else if reported.insert((end.test(), end.src().ok_or(end.id()))) {
                outcome.findings.push(overdue::finding(facts, graph, chain));
            }
        }
    };
    for failing in failures.into_iter().take(MAX_FAILURES) {
        report(&WaitGraph::before(facts, failing));
    }
    report(facts.wait_graph());
    outcome
}

/// The failures at which some wait had lasted long, and the panics that followed an expired wait.
fn failures_after_long_waits<'t>(facts: &Facts<'t>) -> Vec<Failing<'t>> {
    let trace = facts.trace();
    let failing = |event: Event<'t>| Failing { event, expired: facts.slow_waits().given_up_before(facts, event) };
    let panics = facts.panics().iter().map(|panic| failing(trace.event(panic.key_event())));
    let mut failures = Vec::from_iter(panics.filter(|panic| panic.expired.is_some()));
    let after_expiry = FxHashSet::from_iter(failures.iter().map(|panic| panic.event.test()));
    // A run that was stopped has failed at its end.
    let of_tests = facts.failures().iter().filter(|failure| !failure.is_stop());
    let of_tests = of_tests.map(|failure| first_sign(trace.event(failure.event)));
    let of_tests = Vec::from_iter(of_tests.filter(|event| !after_expiry.contains(&event.test())).map(failing));
    if !of_tests.is_empty() {
        let long = facts.waits().finished_after(OVERDUE_NS).chain(facts.waits().unfinished());
        let long = Vec::from_iter(long.filter(|wait| !wait.is_for_time()));
        let has_long_wait = |failure: Event<'_>| {
            let before = EventId(failure.id().0.saturating_sub(1));
            long.iter()
                .any(|wait| wait.covers(before) && failure.ts().saturating_sub(trace.ts(wait.begin)) >= OVERDUE_NS)
        };
        let examined = of_tests.into_iter().filter(|it| it.expired.is_some() || has_long_wait(it.event));
        failures.extend(examined.take(MAX_FAILURES + 1));
    }
    failures
}

/// The failed assertion that has led to the verdict `failure`. The test's clean-up may come in between.
fn first_sign(failure: Event<'_>) -> Event<'_> {
    /// How many events of the test's task are searched.
    const MAX_SEARCHED: usize = 1_024;
    let trace = failure.trace();
    let Some(task) = failure.task() else { return failure };
    let before = trace.task_events(task).before(failure.id()).iter().rev().take(MAX_SEARCHED);
    before.map(|event| trace.event(event)).find(|event| is_failed_assertion(*event)).unwrap_or(failure)
}

#[cfg(test)]
mod tests;
