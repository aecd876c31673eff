//! Computes the role, term and network state of each Raft peer over time. Diagrams draw each period as a *band*.

use peerscope_detect::facts::{Facts, Link, PeerStates, Role, steps_with_downtime};
use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, EventId, PeerId};

use crate::words::answers::candidacy_term;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Band<'a> {
    pub(crate) role: Option<&'a str>,
    pub(crate) term: Option<u64>,
    pub(crate) fault: Option<&'static str>,
}

impl Band<'_> {
    /// Whether the peer runs, and is disconnected or partitioned.
    pub(crate) fn is_cut_off(self) -> bool {
        self.fault.is_some_and(|fault| fault != "stopped")
    }
}

/// What a peer has recorded before its latest crash no longer holds.
#[derive(Clone, Copy, Default)]
struct Crash {
    /// The last event while it was down.
    until: Option<EventId>,
    /// The incarnation that was stopped, until another starts. Its tasks may still record events.
    killed: Option<u64>,
    is_term_stale: bool,
}

impl Crash {
    /// `is_stopped` and `incarnation` are those of the peer after `event`.
    fn update(&mut self, event: Event<'_>, is_stopped: bool, incarnation: u64) {
        let stated = event.head().says_incarnation.then(|| event.incarnation());
        match event.kind() {
            _ if stated.is_some_and(|stated| stated < incarnation) => return,
            Some(Kind::PeerStop) => self.killed = Some(incarnation),
            Some(Kind::PeerStart) => self.killed = None,
            _ => {}
        }
        if is_stopped || stated.is_some() && stated == self.killed {
            (self.until, self.is_term_stale) = (Some(event.id()), true);
        } else if event.term().is_some() && event.kind() != Some(Kind::Fault) {
            self.is_term_stale = false;
        }
    }
}

/// The changes of each peer.
pub(crate) struct Bands<'a>(Vec<Vec<(EventId, Band<'a>)>>);

impl<'a> Bands<'a> {
    pub(crate) fn new(facts: &'a Facts<'_>) -> Self {
        let trace = facts.trace();
        let (mut states, mut bands) = (PeerStates::new(trace), Bands(vec![Vec::new(); trace.peers().len()]));
        let mut crashes = vec![Crash::default(); trace.peers().len()];
        let kinds =
            [Kind::PeerStart, Kind::PeerStop, Kind::Fault, Kind::Role, Kind::TermChange, Kind::Vote, Kind::Lost];
        for step in steps_with_downtime(trace, &kinds) {
            let event = step.event;
            let mut peers = states.take(step);
            if event.kind() == Some(Kind::Lost) && step.downtime.is_none() {
                peers = trace.peers().ids().collect();
            }
            for peer in peers {
                let state = states.get(peer);
                let crash = &mut crashes[peer.index()];
                if step.downtime.is_some() {
                    crash.is_term_stale = true;
                } else {
                    crash.update(event, state.is_stopped, state.incarnation);
                }
                let term = if crash.is_term_stale { None } else { state.term };
                let role = facts.roles().stated_at(peer, state.incarnation, event.id());
                let role = role
                    .filter(|role| role.covers(event.id()) && Some(role.begin) > crash.until)
                    .filter(|role| &*role.role != "candidate" || term.is_none_or(|it| stands(facts, role, Term(it))))
                    .map(|role| &*role.role);
                let band = match state.link {
                    _ if state.is_stopped => Band { fault: Some("stopped"), ..Band::default() },
                    Some(Link::Disconnected) => Band { role, term, fault: Some("disconnected") },
                    Some(Link::Partitioned) => Band { role, term, fault: Some("partitioned") },
                    _ => Band { role, term, fault: None },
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

/// Whether the candidate of `role` stands in `term`. A peer changes its role and its term in two steps, and between them
/// it has a role in a term for which it never stood.
fn stands(facts: &Facts<'_>, role: &Role, term: Term) -> bool {
    let trace = facts.trace();
    let Some(first) = candidacy_term(trace.event(role.begin)).or(role.term) else { return true };
    if term <= first {
        return term == first;
    }
    let mut ballots = facts.ballots().of(role.peer, term).iter();
    if let Some(ballot) = ballots.find(|ballot| trace.event(ballot.event).incarnation() == role.incarnation) {
        return ballot.candidate == role.peer;
    }
    let next = role.end.and_then(|end| facts.roles().stated_at(role.peer, role.incarnation, end));
    !next.is_some_and(|next| &*next.role == "follower" && next.term == Some(term))
}
