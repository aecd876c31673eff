//! Computes the role, term and network state of each Raft peer over time. Diagrams draw each period as a *band*.

use crate::facts::{Facts, Link, PeerStates};
use crate::model::{Dense, EventId, PeerId};
use peerscope_format::vocabulary::{Body, Kind};

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Band<'a> {
    pub(crate) role: Option<&'a str>,
    pub(crate) term: Option<u64>,
    pub(crate) fault: Option<&'static str>,
}

/// The changes of each peer.
pub(crate) struct Bands<'a>(Vec<Vec<(EventId, Band<'a>)>>);

impl<'a> Bands<'a> {
    pub(crate) fn new(facts: &'a Facts<'_>) -> Self {
        let trace = facts.trace();
        let (mut states, mut bands) = (PeerStates::new(trace), Bands(vec![Vec::new(); trace.peers().len()]));
        let kinds =
            [Kind::PeerStart, Kind::PeerStop, Kind::Fault, Kind::Role, Kind::TermChange, Kind::Vote, Kind::Lost];
        for event in trace.events_of(&kinds) {
            states.update(event);
            let peers = match event.body() {
                Body::Fault(fault) => PeerStates::affected(event, fault),
                Body::Lost(_) => trace.peers().ids().collect(),
                _ => Vec::from_iter(event.peer()),
            };
            for peer in peers {
                let state = states.get(peer);
                let role = facts.roles().stated_at(peer, state.incarnation, event.id());
                let role = role.filter(|role| role.covers(event.id())).map(|role| &*role.role);
                let band = match state.link {
                    _ if state.is_stopped => Band { fault: Some("stopped"), ..Band::default() },
                    Some(Link::Disconnected) => Band { role, term: state.term, fault: Some("disconnected") },
                    Some(Link::Partitioned) => Band { role, term: state.term, fault: Some("partitioned") },
                    _ => Band { role, term: state.term, fault: None },
                };
                if bands.at(peer, event.id()) != band {
                    bands.0[peer.index()].push((event.id(), band));
                }
            }
        }
        bands
    }

    pub(crate) fn of(&self, peer: PeerId) -> &[(EventId, Band<'a>)] {
        &self.0[peer.index()]
    }

    /// The band just after `event`.
    pub(crate) fn at(&self, peer: PeerId, event: EventId) -> Band<'a> {
        let changes = self.of(peer);
        changes[..changes.partition_point(|(at, _)| *at <= event)].last().map(|(_, band)| *band).unwrap_or_default()
    }
}
