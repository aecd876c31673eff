//! Recognizes the traces of a scenario with nodes. Its test has any name, so the driver marks it with an event.

use peerscope_format::vocabulary::{Fault, Kind};
use peerscope_trace::model::{Event, EventId, PeerId, TestId, Trace};

/// Returns the event with which each scenario of `trace` starts its nodes.
pub fn starts(trace: &Trace) -> impl Iterator<Item = Event<'_>> {
    let is_simulated = |phase: &Event<'_>| trace.source(phase.source()).header.meta("simulated").is_some();
    trace.events_of(&[Kind::TestPhase]).filter(|phase| phase.field::<u64>("nodes").is_some()).filter(is_simulated)
}

/// Returns the names of their tests.
pub fn tests(trace: &Trace) -> impl Iterator<Item = String> {
    starts(trace).filter_map(|start| Some(trace.tests().name(start.test()?).to_string()))
}

/// Whether `test` runs such a scenario.
pub fn run_in(trace: &Trace, test: Option<TestId>) -> bool {
    starts(trace).any(|start| start.test() == test)
}

/// Returns the phases of the scenario that begins with `start`.
pub(crate) fn phases(start: Event<'_>) -> impl Iterator<Item = Event<'_>> {
    start.trace().events_of(&[Kind::TestPhase]).filter(move |phase| phase.test() == start.test())
}

/// Returns the end of the time in which the system has shown that it works.
pub fn first_fault(start: Event<'_>) -> Option<Event<'_>> {
    phases(start).find(|phase| !matches!(phase.field("action"), None | Some("power-loss" | "keep-writes")))
}

/// Returns the start of the time in which the system must recover.
pub fn end_of_faults(start: Event<'_>) -> Option<Event<'_>> {
    phases(start).find(|phase| crate::recorded::is_recovery(*phase))
}

/// Returns the changes of files that a crash has undone or interrupted. Each event has the line of its change.
pub fn damaged_changes(trace: &Trace) -> impl Iterator<Item = Event<'_>> {
    trace.events_of(&[Kind::Fault]).filter(|fault| fault.field("what") == Some("disk"))
}

/// Returns the fault by which a scenario has cut `peer` off from the majority, if that lasts at the event `at`.
pub(crate) fn partition_of(trace: &Trace, peer: PeerId, at: EventId) -> Option<EventId> {
    // The partitions of other tests also name the side that has the majority.
    if !run_in(trace, trace.event(at).test()) {
        return None;
    }
    let faults = trace.events_of(&[Kind::Fault]).take_while(|fault| fault.id() < at);
    // Each partition of a scenario replaces the one before it.
    let latest = faults.filter(|fault| matches!(fault.field("what"), Some("partition" | "heal"))).last()?;
    let fault: Fault<'_> = latest.typed()?;
    let is_inside = fault.peers?.iter().any(|id| trace.peer_of(latest, id) == Some(peer));
    (is_inside && fault.what == Some("partition")).then_some(latest.id())
}
