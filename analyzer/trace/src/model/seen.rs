//! Summarizes the events of each *base scope*: one combination of file, test, cluster, peer, incarnation and Raft term.
//!
//! A summary has the number of events, the first and last of them, and the kinds that occur.

use peerscope_format::vocabulary::Kind;

use super::{EventId, Trace, present};

/// The events that share a file, test, peer, incarnation and term.
#[derive(Clone, Copy, Debug, Default)]
pub struct Seen {
    /// Bit n is set if there is an event of the nth kind of the vocabulary.
    pub kinds: u128,
    /// The same for the events that name no task.
    pub kinds_without_task: u128,
    /// How many there are.
    pub events: u32,
    /// The earliest of them.
    pub first: EventId,
    /// The latest of them.
    pub last: EventId,
}

const _: () = assert!(Kind::ALL.len() <= 128, "a bit for each kind");

/// One summary per base scope.
pub(super) fn of_trace(trace: &Trace) -> Vec<Seen> {
    let kinds: Vec<u128> = trace.shapes.iter().map(|shape| present::bit(shape.resolved.kind)).collect();
    let mut all = vec![Seen::default(); trace.scopes.bases.len()];
    for event in trace.events() {
        let (seen, kind) = (&mut all[event.base_index()], kinds[event.shape_row() as usize]);
        if seen.events == 0 {
            seen.first = event.id();
        }
        seen.last = event.id();
        seen.events += 1;
        seen.kinds |= kind;
        if event.task().is_none() {
            seen.kinds_without_task |= kind;
        }
    }
    all
}
