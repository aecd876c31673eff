//! Lists the periods in which a peer of a cluster was down, disconnected or partitioned. They are derived from the
//! faults that the test injected, from the peer's starts and stops, and from the end of its process.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Ending, EventId, PeerId, Trace};

use super::states::{Link, PeerStates, steps_with_downtime};

/// Why a peer was unavailable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutageKind {
    /// A `disconnect` fault named the peer.
    Disconnected,
    /// A `partition` fault named the peer.
    Partitioned,
    /// The peer crashed or stopped, whatever the state of its network.
    Down,
}

impl OutageKind {
    /// Returns the name in lowercase.
    pub fn name(self) -> &'static str {
        match self {
            OutageKind::Disconnected => "disconnected",
            OutageKind::Partitioned => "partitioned",
            OutageKind::Down => "down",
        }
    }
}

/// A period in which a peer was unavailable. The outages of one peer do not overlap.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    /// The peer.
    pub peer: PeerId,
    /// The reason.
    pub kind: OutageKind,
    /// The event that began it.
    pub begin: EventId,
    /// The event that ended it or its test; `None` if it lasts until the trace ends.
    pub end: Option<EventId>,
    /// The end of the peer's process, if that began it. `begin` is then only the event nearest to it.
    pub ending: Option<Ending>,
}

/// Returns the outages of all peers, ordered by their first event.
pub fn outages(trace: &Trace) -> Vec<Outage> {
    let mut states = PeerStates::new(trace);
    let mut all: Vec<Outage> = Vec::new();
    let mut open: Vec<Option<usize>> = vec![None; trace.peers().len()];
    for step in steps_with_downtime(trace, &[Kind::Fault, Kind::PeerStart, Kind::PeerStop]) {
        let event = step.event;
        let ending = step.downtime.map(|down| down.ending);
        for peer in states.take(step) {
            let (state, open) = (states.get(peer), &mut open[peer.index()]);
            let kind = match state.link {
                _ if state.is_stopped => Some(OutageKind::Down),
                Some(Link::Disconnected) => Some(OutageKind::Disconnected),
                Some(Link::Partitioned) => Some(OutageKind::Partitioned),
                Some(Link::Connected) | None => None,
            };
            if kind != open.map(|index| all[index].kind) {
                if let Some(index) = std::mem::replace(open, kind.map(|_| all.len())) {
                    all[index].end = Some(event.id());
                }
                all.extend(kind.map(|kind| Outage { peer, kind, begin: event.id(), end: None, ending }));
            }
        }
    }
    let test_ends = crate::facts::trace::stops::test_ends(trace);
    all.retain_mut(|outage| {
        let test_end = trace.peers().scope(outage.peer).test.and_then(|test| Some(test_ends.get(&test)?.0));
        outage.end = outage.end.into_iter().chain(test_end).min();
        outage.end.is_none_or(|end| outage.begin < end)
    });
    all
}
