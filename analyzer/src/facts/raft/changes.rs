//! What peers say of themselves: the events in which a peer's term, role or vote changes, by peer.

use std::collections::BTreeMap;

use peerscope_format::vocabulary::Kind;

use crate::model::{Event, EventId, PeerId, Trace};

/// The `term`, `role` and `vote` events of each peer, in the trace's order.
pub(crate) struct Changes(BTreeMap<PeerId, Vec<EventId>>);

impl Changes {
    /// Finds them all.
    pub(crate) fn new(trace: &Trace) -> Self {
        let mut changes: BTreeMap<PeerId, Vec<EventId>> = BTreeMap::new();
        for event in trace.events_of(&KINDS) {
            if let Some(peer) = event.peer() {
                changes.entry(peer).or_default().push(event.id());
            }
        }
        Changes(changes)
    }

    /// Those of `peer` after `from` and before `to`.
    pub(crate) fn between(&self, peer: PeerId, from: EventId, to: EventId) -> &[EventId] {
        let all = self.0.get(&peer).map_or(&[][..], |all| all);
        let start = all.partition_point(|event| *event <= from);
        let end = all.partition_point(|event| *event < to);
        all.get(start..end).unwrap_or(&[])
    }

    /// All of them, by peer.
    pub(crate) fn all(&self) -> impl Iterator<Item = EventId> {
        self.0.values().flatten().copied()
    }
}

/// The kinds of events that state their peer's term, role or vote.
pub(crate) const KINDS: [Kind; 3] = [Kind::Role, Kind::TermChange, Kind::Vote];

/// Whether the event is of one of these kinds.
#[inline]
pub(crate) fn is_change(event: Event<'_>) -> bool {
    matches!(event.kind(), Some(Kind::Role | Kind::TermChange | Kind::Vote))
}
