//! Lists the requests for votes, and finds the reason for each refusal in the voter's recorded state.

use std::cell::OnceCell;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, PeerId};
use rustc_hash::FxHashMap;

use super::traffic::{Call, call};
use crate::counts::Answer;
use crate::facts::raft::refusals::Refusals;
use crate::facts::raft::rounds::{Request, exchanges};
use crate::facts::{Ballot, Facts};

/// A request for a vote, as an RPC or a one-way message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoteRequest {
    /// Its sender.
    pub candidate: PeerId,
    /// Its receiver.
    pub voter: PeerId,
    /// The term of the election.
    pub term: Term,
    /// Where it was sent.
    pub sent: EventId,
    /// The voter's reply, even if it was lost.
    pub reply: Option<(EventId, Answer)>,
    /// Where that reply reached the candidate.
    pub returned: Option<EventId>,
}

/// Returns the requests for votes whose term is known, in the order in which they were sent.
///
/// It takes time linear in the messages of the trace.
pub fn vote_requests(facts: &Facts<'_>) -> Vec<VoteRequest> {
    let (mut calls, mut returns) = (Vec::new(), Vec::new());
    for exchange in exchanges(facts) {
        let call = call(facts, exchange.with_lost_reply(), EventId(u32::MAX));
        if let Some(call) = call.filter(|call| call.request == Some(Request::Vote)) {
            calls.push(call);
            returns.push(exchange.response.map(|response| response.returned));
        }
    }
    let reasons = Reasons::new(facts, &calls);
    let request = |(call, returned): (&Call<'_>, _)| {
        let reply = call.reply.map(|(reply, answer)| match answer {
            Answer::Rejected => (reply, reasons.of(call, reply)),
            _ => (reply, answer),
        });
        Some(VoteRequest { candidate: call.from, voter: call.to, term: call.term?, sent: call.sent, reply, returned })
    };
    let mut requests = Vec::from_iter(calls.iter().zip(returns).filter_map(request));
    requests.sort_by_key(|request| request.sent);
    requests
}

/// Explains refused votes.
pub(super) struct Reasons<'f, 't> {
    facts: &'f Facts<'t>,
    /// By voter and term: the votes that its messages show, each with its candidate.
    shown_votes: FxHashMap<(PeerId, Term), Vec<(EventId, PeerId)>>,
    /// By peer and incarnation: its `peer.start`.
    starts: FxHashMap<(PeerId, u64), EventId>,
    refusals: OnceCell<Refusals<'f, 't>>,
}

impl<'f, 't> Reasons<'f, 't> {
    pub(super) fn new(facts: &'f Facts<'t>, calls: &[Call<'t>]) -> Self {
        let mut shown_votes: FxHashMap<_, Vec<_>> = FxHashMap::default();
        for call in calls.iter().filter(|call| call.request == Some(Request::Vote)) {
            let Some(term) = call.term else { continue };
            // A candidate votes for itself, whether or not it records that.
            shown_votes.entry((call.from, term)).or_default().push((call.sent, call.from));
            if let Some((reply, Answer::Accepted)) = call.reply {
                shown_votes.entry((call.to, term)).or_default().push((reply, call.from));
            }
        }
        let start = |event: Event<'_>| Some(((event.peer()?, event.incarnation()), event.id()));
        let starts = facts.trace().events_of(&[Kind::PeerStart]).filter_map(start).collect();
        Reasons { facts, shown_votes, starts, refusals: OnceCell::new() }
    }

    /// The reason for which Figure 2 of the Raft paper would refuse `call` at `reply`.
    pub(super) fn of(&self, call: &Call<'_>, reply: EventId) -> Answer {
        let facts = self.facts;
        let voter = call.to;
        let event = facts.trace().event(reply);
        // If only the sender records the reply, the voter's state may have changed since.
        let is_of_voter = event.peer() == Some(voter);
        // The recorded log and votes are those of the successor, once that has started.
        let next_start = self.starts.get(&(voter, event.incarnation().saturating_add(1)));
        let is_superseded = next_start.is_some_and(|start| *start < reply);
        let Some(term) = call.term else { return Answer::Rejected };
        if !is_of_voter || is_superseded {
            return Answer::Rejected;
        }
        let own_log = facts.logs().at(voter, reply).and_then(|log| log.end()).map(|(index, term)| (term, index));
        let offered_log = call.arguments.last_term.zip(call.arguments.last);
        let has_newer_log = own_log.zip(offered_log).map(|(own, offered)| own > offered);
        if has_newer_log == Some(true) {
            return Answer::NewerLog;
        }
        let votes = self.votes_for_others(call, term, reply);
        let role = facts.roles().stated_at(voter, event.incarnation(), reply);
        let stands = role.is_some_and(|role| role.term == Some(term) && matches!(&*role.role, "candidate" | "leader"));
        if stands || votes.iter().any(|vote| self.is_in_same_life(*vote, event)) {
            return Answer::AlreadyVoted;
        }
        let shows_all_votes = facts.coverage().peer(voter).writes(Kind::Vote)
            && !facts.ballots().unreadable().contains(&voter)
            && !facts.losses().are_in(event.source());
        // The vote of an earlier incarnation may have been restored without a record, or have been lost.
        let has_not_voted = shows_all_votes && votes.is_empty() && event.term().is_some();
        if has_newer_log == Some(false) && has_not_voted { Answer::NoReason } else { Answer::Rejected }
    }

    /// The events before `reply` that show a vote of any incarnation of the voter for another candidate.
    fn votes_for_others(&self, call: &Call<'_>, term: Term, reply: EventId) -> Vec<EventId> {
        let facts = self.facts;
        let is_other = |event: EventId, candidate: PeerId| event < reply && candidate != call.from;
        let is_real = |ballot: &Ballot| !self.refusals.get_or_init(|| Refusals::new(facts)).cancel(ballot);
        let shown = self.shown_votes.get(&(call.to, term)).into_iter().flatten().filter(|(at, to)| is_other(*at, *to));
        let ballots = facts.ballots().of(call.to, term).iter();
        let recorded = ballots.filter(|it| is_other(it.event, it.candidate) && is_real(it));
        shown.map(|(at, _)| *at).chain(recorded.map(|it| it.event)).collect()
    }

    /// Whether `vote` is known to be one of the incarnation that sends `reply`.
    fn is_in_same_life(&self, vote: EventId, reply: Event<'_>) -> bool {
        let vote = self.facts.trace().event(vote);
        if vote.peer() == reply.peer() {
            return vote.incarnation() == reply.incarnation();
        }
        // Only the other candidate has recorded that vote, so it may be from any incarnation so far.
        reply.incarnation() == 0
    }
}
