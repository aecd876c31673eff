//! Helpers for the Raft detectors that explain why a test exceeded its limit on time or network traffic.
//!
//! They find the failed assertion by its message, and collect the test's earlier events.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, Trace};
use peerscope_trace::text::duration;

use crate::describe::Words;
use crate::facts::Facts;
use crate::finding::{Class, Finding, Nature};

/// The failed assertions whose message has one of `phrases`, each with its test's earlier events of these kinds.
pub(super) fn failures<'t>(facts: &Facts<'t>, phrases: &[&str], kinds: &[Kind]) -> Vec<(Event<'t>, Vec<Event<'t>>)> {
    const MAX_FAILURES: usize = 8;
    let trace = facts.trace();
    let wanted = facts.failures().iter().filter(|failure| {
        let message = failure.message.to_lowercase();
        phrases.iter().any(|phrase| message.contains(phrase))
    });
    let with_events = |failure: Event<'t>| {
        let earlier = trace.events_of(kinds).take_while(|event| event.id() < failure.id());
        (failure, earlier.filter(|event| event.test() == failure.test()).collect())
    };
    wanted.take(MAX_FAILURES).map(|failure| with_events(trace.event(failure.event))).collect()
}

/// An error that ends with the failure.
pub(super) fn error(failure: Event<'_>, event: Event<'_>, title: String) -> Finding {
    let mut finding = Finding::new(Class::Happened, Nature::Violation, event.id(), title, "");
    finding.witness(failure.id(), "the test fails");
    finding.peers.extend(event.peer());
    finding
}

/// Shows the sleep or timer that the task of `event`, or one that spawned it, last waited for. Returns whether
/// there is one.
pub(super) fn witness_pause(trace: &Trace, finding: &mut Finding, event: EventId) -> bool {
    const MAX_SPAWNS: usize = 3;
    const MAX_DISTANCE: usize = 64;
    let spawn = |event: &EventId| trace.lifetime(trace.event(*event).task()?).spawn;
    let earlier = std::iter::successors(Some(event), spawn).take(MAX_SPAWNS).flat_map(|event| {
        let events = trace.event(event).task().map(|task| trace.task_events(task).before(event));
        events.unwrap_or_default().iter().rev().take(MAX_DISTANCE).map(|it| trace.event(it))
    });
    let waits = [Kind::Sleep, Kind::TimerFire, Kind::CondWait, Kind::RpcRecv];
    let Some(wait) = earlier.into_iter().find(|it| it.kind().is_some_and(|kind| waits.contains(&kind))) else {
        return false;
    };
    let actor = Words(trace).actor(wait.id());
    match (wait.kind(), wait.field::<u64>("for")) {
        (Some(Kind::Sleep), Some(ns)) => {
            finding.witness(wait.id(), format!("{actor} sleeps for {}", duration::format(ns)))
        }
        (Some(Kind::TimerFire), _) => finding.witness(wait.id(), format!("a timer of {actor} fires")),
        _ => return false,
    }
    true
}
