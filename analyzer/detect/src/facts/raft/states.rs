//! Computes each Raft peer's state at one point of a trace: its role, term, vote, log indexes and connectivity.
//!
//! The caller feeds in events in trace order, and can read the state after any of them.

use peerscope_format::vocabulary::{Body, Fault, Kind};
use peerscope_trace::model::{Dense, Downtime, Event, EventId, PeerId, Trace};

use super::ballots::{Voted, vote_term};

/// The kinds that [`PeerStates::update`] reads.
pub const STATE_KINDS: &[Kind] = &[
    Kind::PeerStart,
    Kind::PeerStop,
    Kind::Fault,
    Kind::Role,
    Kind::TermChange,
    Kind::Vote,
    Kind::LogAppend,
    Kind::LogTruncate,
    Kind::Commit,
    Kind::Apply,
    Kind::Snapshot,
    Kind::Lost,
];

/// How the test has set up a peer's network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    /// It reaches the other peers.
    Connected,
    /// It reaches no other peer.
    Disconnected,
    /// It reaches only its side of a partition.
    Partitioned,
}

/// A peer's state; `None` means that it was not recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct PeerState<'t> {
    /// The peer's last event that changed the state.
    pub(crate) changed: Option<EventId>,
    pub incarnation: u64,
    pub is_stopped: bool,
    /// The state mapping was rejected, so a missing value is unknown, not initial.
    pub(crate) is_unverified: bool,
    pub link: Option<Link>,
    pub role: Option<&'t str>,
    pub term: Option<u64>,
    /// The last vote and its term.
    pub(crate) vote: Option<(PeerId, Option<u64>)>,
    /// The last index of the snapshot, and the event that took or installed it.
    pub(crate) snapshot: Option<(u64, EventId)>,
    pub log_end: Option<u64>,
    pub commit: Option<u64>,
    pub applied: Option<u64>,
    /// The highest commit index of any incarnation, and the event that first reached it.
    pub(crate) highest_commit: Option<(u64, EventId)>,
    /// Where the peer last became leader.
    pub(crate) elected: Option<EventId>,
}

impl<'t> PeerState<'t> {
    /// The candidate that it voted for in its current term.
    pub fn voted_for(&self) -> Option<PeerId> {
        self.vote.filter(|(_, term)| *term == self.term).map(|(candidate, _)| candidate)
    }

    /// Whether `event` is from an earlier incarnation, which may still be running after it was killed.
    pub(crate) fn supersedes(&self, event: Event<'_>) -> bool {
        event.head().says_incarnation && event.incarnation() < self.incarnation
    }

    /// Applies an event of this peer, or a fault that affects it.
    pub(crate) fn update(&mut self, event: Event<'t>) {
        let body = event.body();
        if let Body::Fault(fault) = body {
            return self.fault(fault.what);
        }
        if event.kind() == Some(Kind::Lost) {
            return self.forget_unverified(event);
        }
        if self.supersedes(event) {
            return;
        }
        self.changed = Some(event.id());
        self.term = event.term().map(|term| term.0).or(self.term);
        match body {
            Body::PeerStart(_) => {
                (self.incarnation, self.is_stopped) = (event.incarnation(), false);
                (self.role, self.commit, self.applied, self.vote) = (None, None, None, None);
                self.snapshot.take_if(|_| event.how_started() == Some("fresh"));
            }
            Body::PeerStop(_) => self.is_stopped = true,
            Body::Role(body) => {
                if body.role != self.role && body.role.is_some_and(|role| role.eq_ignore_ascii_case("leader")) {
                    self.elected = Some(event.id());
                }
                self.role = body.role;
            }
            Body::Vote(_) => {
                let term = vote_term(event).map(|term| term.0).or(self.term);
                self.vote = Voted::of(event).candidate().map(|candidate| (candidate, term));
            }
            Body::LogAppend(body) => {
                // The restored log shows that the snapshot was lost.
                self.snapshot
                    .take_if(|(index, _)| body.first.is_some_and(|first| first.0 < *index) && event.restored());
                let count = body.entries.map(|entries| entries.iter().count() as u64);
                let last = body.first.zip(count).map(|(first, count)| first.0.saturating_add(count).saturating_sub(1));
                self.log_end = if event.restored() { last } else { self.log_end.max(last) };
            }
            Body::LogTruncate(body) => {
                let kept = body.from.map(|from| from.0.saturating_sub(1));
                self.log_end = self.log_end.min(kept);
            }
            Body::Commit(body) => {
                self.commit = body.index.map(|index| index.0);
                if self.commit > Some(self.highest_commit.map_or(0, |(index, _)| index)) {
                    self.highest_commit = self.commit.zip(Some(event.id()));
                }
            }
            Body::Apply(body) => self.applied = body.index.map(|index| index.0),
            Body::Snapshot(body) => {
                let last = body.last_index.map(|index| index.0);
                self.log_end = self.log_end.max(last);
                self.snapshot = last.filter(|last| *last > 0).zip(Some(event.id()));
                if body.how == Some("installed") {
                    self.commit = self.commit.max(last);
                    // If no apply is recorded, the snapshot's index would pass for the last applied one from here on.
                    if event.trace().events_of(&[Kind::Apply]).next().is_some() {
                        self.applied = self.applied.max(last);
                    }
                }
            }
            _ => {}
        }
    }

    /// Drops what a rejected state mapping has recorded. The event keeps its term if only the log was rejected.
    fn forget_unverified(&mut self, lost: Event<'_>) {
        if !crate::recorded::is_unverified(lost) {
            return;
        }
        (self.log_end, self.commit, self.applied, self.snapshot, self.highest_commit) = (None, None, None, None, None);
        if lost.term().is_none() {
            (self.role, self.term, self.vote, self.elected) = (None, None, None, None);
        }
        self.is_unverified = true;
    }

    fn fault(&mut self, what: Option<&str>) {
        match what {
            Some("connect" | "heal") => self.link = Some(Link::Connected),
            Some("disconnect") => self.link = Some(Link::Disconnected),
            Some("partition") => self.link = Some(Link::Partitioned),
            Some("crash") => self.is_stopped = true,
            Some("restart") if self.is_stopped => (self.is_stopped, self.role) = (false, None),
            _ => {}
        }
    }
}

/// An event that may change the state of peers, or the start of a peer's downtime.
#[derive(Clone, Copy)]
pub struct StateStep<'t> {
    /// For a downtime, the event that is nearest to its start. It may be of another process.
    pub event: Event<'t>,
    /// The downtime, if this step starts one.
    pub downtime: Option<Downtime>,
}

/// Returns the events of these kinds in order, with the starts of downtimes among them.
pub fn steps_with_downtime<'t>(trace: &'t Trace, kinds: &[Kind]) -> impl Iterator<Item = StateStep<'t>> + use<'t> {
    let mut events = trace.events_of(kinds).peekable();
    let mut downtimes = trace.endings().downtimes().iter().peekable();
    std::iter::from_fn(move || {
        let next = events.peek().map(|event| event.id());
        match downtimes.next_if(|down| next.is_none_or(|next| down.ending.nearest < next)) {
            Some(down) => Some(StateStep { event: trace.event(down.ending.nearest), downtime: Some(*down) }),
            None => Some(StateStep { event: events.next()?, downtime: None }),
        }
    })
}

/// The states of all peers after the events seen so far.
pub struct PeerStates<'t>(Vec<PeerState<'t>>);

impl<'t> PeerStates<'t> {
    /// The states before the first event.
    pub fn new(trace: &'t Trace) -> Self {
        PeerStates(trace.peers().ids().map(|_| PeerState::default()).collect())
    }

    /// The state of one peer.
    pub fn get(&self, peer: PeerId) -> &PeerState<'t> {
        &self.0[peer.index()]
    }

    /// Applies the next event, in the trace's order.
    pub fn update(&mut self, event: Event<'t>) {
        match (event.typed(), event.peer()) {
            (Some(fault), _) => Self::affected(event, fault).iter().for_each(|peer| self.0[peer.index()].update(event)),
            (None, Some(peer)) => self.0[peer.index()].update(event),
            (None, None) => {}
        }
    }

    /// Applies the next step of [`steps_with_downtime`], and returns the peers that it concerns.
    pub fn take(&mut self, step: StateStep<'t>) -> Vec<PeerId> {
        if let Some(down) = step.downtime {
            let state = &mut self.0[down.peer.index()];
            state.is_stopped = true;
            state.role = None;
            return vec![down.peer];
        }
        self.update(step.event);
        match step.event.typed() {
            Some(fault) => Self::affected(step.event, fault),
            None => Vec::from_iter(step.event.peer()),
        }
    }

    /// The peers that a fault applies to.
    pub fn affected(event: Event<'_>, fault: Fault<'_>) -> Vec<PeerId> {
        let named = fault.peers.iter().flat_map(|peers| peers.iter());
        let mut peers: Vec<_> = named.filter_map(|id| event.trace().peer_of(event, id)).collect();
        let all = event.trace().peers();
        if fault.what == Some("heal") && peers.is_empty() {
            peers.extend(all.ids().filter(|peer| all.scope(*peer).test == event.test()));
        }
        peers
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::trace_from_jsonl;

    #[test]
    fn state_from_a_rejected_mapping_is_unknown() {
        for (lost, role, log_end) in [
            (r#""term":1,"why":"unverified state mapping""#, Some("leader"), None),
            (r#""why":"unverified state mapping""#, None, None),
            (r#""term":1,"why":"overflow""#, Some("leader"), Some(0)),
        ] {
            let trace = trace_from_jsonl(&format!(
                r#"{{"ts":1,"peer":0,"term":1,"kind":"role","role":"leader"}}
                {{"ts":2,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[]}}
                {{"ts":3,"peer":0,"kind":"lost",{lost}}}"#
            ));
            let mut state = PeerState::default();
            trace.events_of(STATE_KINDS).for_each(|event| state.update(event));
            assert_eq!((state.role, state.log_end), (role, log_end), "{lost}");
        }
    }
}
