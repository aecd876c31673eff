//! Collects the votes that Raft peers cast in leader elections, indexed by voter and by candidate.
//!
//! A program may write its vote before it updates its term. The term of a vote is therefore taken from the task's next
//! few events as well as from the vote itself.

use peerscope_format::value::{FromValue, Id, Term, ValueRef};
use peerscope_format::vocabulary::{Kind, RpcReply};
use peerscope_trace::model::{Event, EventId, PeerId, Trace};

use super::exchanges::is_prevote;
use crate::facts::trace::lives::Lives;

/// A vote that a peer gave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ballot {
    /// The peer that voted.
    pub voter: PeerId,
    /// The term of the vote.
    pub term: Term,
    /// The peer that it voted for.
    pub candidate: PeerId,
    /// The event that recorded the vote.
    pub event: EventId,
    /// Whether the vote was restored from disk, and so was cast earlier.
    pub restored: bool,
    /// Whether it may only be left from an earlier term. A peer that stores the term of its vote need not clear it.
    pub is_unchanged: bool,
}

/// All votes of a trace whose term is known.
#[derive(Debug, Default)]
pub struct Ballots {
    /// Sorted by voter and term, then in trace order.
    all: Vec<Ballot>,
    /// Indexes into `all`, sorted by candidate and term.
    by_candidate: Vec<u32>,
    /// The peers that recorded a vote without its term or candidate. Such a vote could be any vote.
    unreadable: Vec<PeerId>,
    /// The writes that cleared a vote, by voter and in the trace's order.
    cleared: Vec<(PeerId, EventId)>,
}

/// The vote in a `vote` or `persist` event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Voted {
    /// The field is missing or unreadable.
    Unrecorded,
    /// Explicitly no vote: null, an empty string or a negative number.
    Nobody,
    For(PeerId),
}

impl Voted {
    pub(crate) fn of(event: Event<'_>) -> Voted {
        let field = if event.kind() == Some(Kind::Persist) { "vote" } else { "for" };
        let Some(value) = event.record().field(field) else { return Voted::Unrecorded };
        match (value, Id::from_value(value)) {
            (ValueRef::Null, _) | (_, Some(Id::Negative(_) | Id::Text(""))) => Voted::Nobody,
            (_, id) => id.and_then(|id| event.trace().peer_of(event, id)).map_or(Voted::Unrecorded, Voted::For),
        }
    }

    pub(crate) fn candidate(self) -> Option<PeerId> {
        if let Voted::For(candidate) = self { Some(candidate) } else { None }
    }
}

/// How many of a task's later events can affect the term of its vote.
const LOOKAHEAD: usize = 64;

/// The term that a handler adopts between writing its vote and granting it, whatever it saves or unlocks in between.
fn granted_term(vote: Event<'_>) -> Option<Term> {
    let (trace, mut adopted) = (vote.trace(), None);
    let rest = std::iter::successors(trace.next_in_line(vote.id()), |at| trace.next_in_line(*at));
    for event in rest.take(LOOKAHEAD).map(|at| trace.event(at)).filter(|event| event.peer() == vote.peer()) {
        match event.kind() {
            Some(Kind::TermChange) => adopted = event.term(),
            Some(Kind::Vote | Kind::RpcRecv | Kind::MsgRecv | Kind::RpcSend | Kind::MsgSend) => break,
            Some(Kind::RpcReply) => {
                return adopted.filter(|_| grantee(event).is_some_and(|to| Voted::of(vote) == Voted::For(to)));
            }
            _ => {}
        }
    }
    None
}

/// The candidate that `event` sends a granted vote to.
fn grantee(event: Event<'_>) -> Option<PeerId> {
    let reply =
        event.typed::<RpcReply<'_>>().filter(|reply| reply.granted == Some(true) && !is_prevote(reply.method))?;
    event.trace().peer_of(event, reply.to?)
}

/// The term that a `vote` event belongs to. `voted_for = me; term += 1` stamps the vote with the old term, so a term
/// that the task adopts before it unlocks, saves or sends the vote takes precedence.
pub(crate) fn vote_term(vote: Event<'_>) -> Option<Term> {
    if let Some(term) = granted_term(vote) {
        return Some(term);
    }
    let (trace, mut term) = (vote.trace(), vote.term());
    let rest = std::iter::successors(trace.next_in_line(vote.id()), |at| trace.next_in_line(*at));
    for event in rest.take(LOOKAHEAD).map(|at| trace.event(at)).take_while(|_| !vote.restored()) {
        match event.kind() {
            Some(Kind::LockRelease) => return term,
            Some(Kind::Log | Kind::TimerSet | Kind::TimerStop | Kind::TaskSpawn | Kind::CondNotify) => {}
            _ if event.peer() != vote.peer() => break,
            Some(Kind::LogAppend | Kind::LogTruncate | Kind::Snapshot | Kind::Config | Kind::Commit | Kind::Apply) => {}
            Some(Kind::Role | Kind::TermChange) => term = term.max(event.term()),
            Some(Kind::Persist) if Voted::of(event) == Voted::of(vote) => return term,
            Some(Kind::Persist) if Voted::of(event) == Voted::Unrecorded => {}
            Some(Kind::RpcSend | Kind::MsgSend) if Voted::of(vote).candidate() == vote.peer() => return term,
            _ if event.typed::<RpcReply<'_>>().is_some_and(|reply| reply.granted == Some(true)) => return term,
            _ => break,
        }
    }
    vote.term()
}

/// Marks the restored votes that only repeat a vote of an earlier term. `all` is sorted by voter and term.
fn mark_restored_leftovers(all: &mut [Ballot]) {
    for place in 1..all.len() {
        let (previous, ballot) = (all[place - 1], &mut all[place]);
        let is_repeated = ballot.restored && (previous.voter, previous.candidate) == (ballot.voter, ballot.candidate);
        ballot.is_unchanged |= is_repeated && (previous.term < ballot.term || previous.is_unchanged);
    }
}

impl Ballots {
    pub(crate) fn new(trace: &Trace) -> Self {
        let mut lives = Lives::new(trace);
        let (mut all, mut unreadable, mut cleared) = (Vec::new(), Vec::new(), Vec::new());
        for event in trace.events_of(&[Kind::Vote, Kind::PeerStart]) {
            let Some(voter) = event.peer().filter(|_| !lives.is_over(event)) else { continue };
            if event.kind() != Some(Kind::Vote) {
                continue;
            }
            match (vote_term(event), Voted::of(event)) {
                (Some(term), Voted::For(candidate)) => {
                    let (restored, is_unchanged) = (event.restored(), event.field("unchanged") == Some(true));
                    all.push(Ballot { voter, term, candidate, event: event.id(), restored, is_unchanged });
                }
                (_, Voted::Nobody) => cleared.extend((!event.restored()).then_some((voter, event.id()))),
                _ => unreadable.push(voter),
            }
        }
        // A program that records only the votes it restores does not show the ones it casts.
        if all.iter().all(|ballot| ballot.restored) {
            unreadable.extend(trace.events_of(&[Kind::Vote]).filter_map(Event::peer));
        }
        unreadable.sort();
        unreadable.dedup();
        all.sort_by_key(|ballot| (ballot.voter, ballot.term));
        mark_restored_leftovers(&mut all);
        let mut by_candidate: Vec<u32> = (0..all.len() as u32).collect();
        by_candidate.sort_by_key(|place| (all[*place as usize].candidate, all[*place as usize].term));
        cleared.sort();
        Ballots { all, by_candidate, unreadable, cleared }
    }

    /// The last write between two votes of one peer that cleared its vote.
    pub(crate) fn cleared_between(&self, first: &Ballot, second: &Ballot) -> Option<EventId> {
        let before = &self.cleared[..self.cleared.partition_point(|at| *at < (second.voter, second.event))];
        before.last().filter(|at| **at > (first.voter, first.event)).map(|(_, event)| *event)
    }

    /// The peers that recorded a vote without its term or candidate.
    pub fn unreadable(&self) -> &[PeerId] {
        &self.unreadable
    }

    /// The votes of each peer in each term, in the trace's order.
    pub fn by_term(&self) -> impl Iterator<Item = &[Ballot]> {
        self.all.chunk_by(|one, other| (one.voter, one.term) == (other.voter, other.term))
    }

    /// The votes that `voter` gave in `term`, in the trace's order.
    pub fn of(&self, voter: PeerId, term: Term) -> &[Ballot] {
        let begin = self.all.partition_point(|ballot| (ballot.voter, ballot.term) < (voter, term));
        let end = self.all.partition_point(|ballot| (ballot.voter, ballot.term) <= (voter, term));
        &self.all[begin..end]
    }

    /// The votes that `candidate` got in `term`.
    pub fn cast_for(&self, candidate: PeerId, term: Term) -> impl Iterator<Item = &Ballot> {
        let key = |place: &u32| (self.all[*place as usize].candidate, self.all[*place as usize].term);
        let begin = self.by_candidate.partition_point(|place| key(place) < (candidate, term));
        let end = self.by_candidate.partition_point(|place| key(place) <= (candidate, term));
        self.by_candidate[begin..end].iter().map(|place| &self.all[*place as usize])
    }
}
