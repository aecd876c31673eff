//! Kills: when each incarnation of a peer was stopped.
//!
//! A tester that kills a peer copies its disk and disconnects it, but its tasks can keep running. What they write afterwards
//! may never reach the next incarnation or another peer.

use peerscope_format::vocabulary::{Fault, Kind};
use rustc_hash::FxHashMap;

use crate::model::{Event, EventId, PeerId, Trace};

/// The `peer.stop` events and `crash` faults of a trace.
#[derive(Debug, Default)]
pub(crate) struct Kills {
    /// By peer and incarnation: kills and restarts in turn. Only a program that does not number its incarnations has restarts here.
    changes: FxHashMap<(PeerId, u64), Vec<EventId>>,
}

impl Kills {
    pub(super) fn new(trace: &Trace) -> Self {
        let mut kills = Kills::default();
        let mut latest: FxHashMap<PeerId, u64> = FxHashMap::default();
        for event in trace.events_of(&[Kind::PeerStart, Kind::PeerStop, Kind::Fault, Kind::TermChange]) {
            if let Some(fault) = event.typed::<Fault<'_>>() {
                let ids = fault.peers.filter(|_| matches!(fault.what, Some("crash" | "restart")));
                for peer in ids.iter().flat_map(|ids| ids.iter()).filter_map(|id| trace.peer_of(event, id)) {
                    let life = (peer, latest.get(&peer).copied().unwrap_or(0));
                    kills.set(life, event.id(), fault.what == Some("crash"));
                }
            } else if let Some(peer) = event.peer() {
                let latest = latest.entry(peer).or_default();
                if *latest < event.incarnation() {
                    // A `restart` fault announced this incarnation, not the return of the previous one.
                    let previous = kills.changes.entry((peer, *latest)).or_default();
                    previous.truncate(previous.len().saturating_sub(1) | 1);
                    *latest = event.incarnation();
                }
                if event.kind() != Some(Kind::TermChange) || event.restored() {
                    kills.set((peer, event.incarnation()), event.id(), event.kind() == Some(Kind::PeerStop));
                }
            }
        }
        kills
    }

    fn set(&mut self, life: (PeerId, u64), event: EventId, is_dead: bool) {
        let changes = self.changes.entry(life).or_default();
        if (changes.len() % 2 == 1) != is_dead {
            changes.push(event);
        }
    }

    /// The kill that came before `event`, if its incarnation was already dead.
    pub(crate) fn before(&self, event: Event<'_>) -> Option<EventId> {
        let changes = self.changes.get(&(event.peer()?, event.incarnation()))?;
        let count = changes.partition_point(|change| *change <= event.id());
        (count % 2 == 1).then(|| changes[count - 1])
    }

    /// The kill that ended the incarnation after `event`.
    pub(crate) fn after(&self, event: Event<'_>) -> Option<EventId> {
        let changes = self.changes.get(&(event.peer()?, event.incarnation()))?;
        let count = changes.partition_point(|change| *change <= event.id());
        changes.get(count).copied().filter(|_| count % 2 == 0)
    }
}
