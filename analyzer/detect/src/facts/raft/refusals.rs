//! Recognizes writes to a Raft peer's `votedFor` that are not real votes, so that they are not reported as double
//! votes.
//!
//! Some implementations set the field whenever they adopt a term. They set it to a candidate whose request they then
//! reject, or to the peer whose reply carried the higher term. Others keep the vote of an earlier term in it.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, PeerId};
use rustc_hash::FxHashMap;

use super::exchanges::{is_named, is_prevote, reply_content};
use crate::facts::{Ballot, Facts, Rpc};

type EventPair = (EventId, EventId);

/// Stands for a reply that the trace does not have.
const NEVER: EventId = EventId(u32::MAX);

pub(crate) struct Refusals<'f, 't> {
    facts: &'f Facts<'t>,
    /// By voter, term and candidate: the last reply, or `None` if any reply granted the vote.
    replies: FxHashMap<(PeerId, Term, PeerId), Option<EventId>>,
    /// By voter and candidate, if known: where each vote request arrived, and the last reply to it or to an earlier
    /// one.
    requests: FxHashMap<(PeerId, Option<PeerId>), Vec<EventPair>>,
}

impl<'f, 't> Refusals<'f, 't> {
    pub(crate) fn new(facts: &'f Facts<'t>) -> Self {
        let (trace, mut refusals) = (facts.trace(), FxHashMap::default());
        for event in trace.events_with_field(&[Kind::RpcReply, Kind::MsgSend], "granted") {
            let peer = |id: Option<_>| trace.peer_of(event, id?);
            let (granted, method, candidate, term) = match event.body() {
                Body::RpcReply(body) => {
                    let Some(rpc) = body.rpc.and_then(|id| trace.tables().rpcs.get((), id)) else { continue };
                    let rpc = facts.rpcs().get(rpc);
                    (body.granted, rpc.method, rpc.caller, rpc.msg_term.or(event.term()))
                }
                Body::MsgSend(body) => (body.granted, body.method, peer(body.to), event.term()),
                _ => continue,
            };
            if let (Some(granted), Some(voter), Some(term), Some(candidate)) = (granted, event.peer(), term, candidate)
                && !is_prevote(method)
            {
                let last = refusals.entry((voter, term, candidate)).or_insert(Some(event.id()));
                *last = last.and((!granted).then_some(event.id()));
            }
        }
        let mut requests: FxHashMap<_, Vec<_>> = FxHashMap::default();
        let has_granted = |reply: &EventId| reply_content(trace.event(*reply)).is_some_and(|it| it.0.is_some());
        let is_vote = |rpc: &Rpc<'_>| is_named(rpc.method, &["vote"]) || rpc.replies.iter().any(has_granted);
        for rpc in facts.rpcs().delivered().filter(is_vote) {
            let last_reply = rpc.replies.last().filter(|_| rpc.replies.len() >= rpc.recvs.len());
            for recv in rpc.recvs {
                let Some(voter) = trace.event(*recv).peer() else { continue };
                let handled = (*recv, last_reply.copied().unwrap_or(NEVER));
                requests.entry((voter, rpc.caller)).or_default().push(handled);
            }
        }
        for handled in requests.values_mut() {
            handled.sort();
            (1..handled.len()).for_each(|place| handled[place].1 = handled[place].1.max(handled[place - 1].1));
        }
        Refusals { facts, replies: refusals, requests }
    }

    /// Whether the voter never granted the candidate its vote in that term, and either has left its vote unchanged,
    /// rejected the candidate after `ballot`, or had no request from it to decide.
    pub(crate) fn cancel(&self, ballot: &Ballot) -> bool {
        match self.replies.get(&(ballot.voter, ballot.term, ballot.candidate)) {
            Some(None) => false,
            _ if ballot.is_unchanged => true,
            Some(Some(refusal)) if *refusal > ballot.event => true,
            _ => !ballot.restored && ballot.candidate != ballot.voter && self.is_unrequested(ballot),
        }
    }

    /// Whether `ballot` may be a real vote that [`Refusals::cancel`] cannot recognize, because no reply is recorded.
    pub(crate) fn is_undecided(&self, ballot: &Ballot) -> bool {
        ballot.is_unchanged && self.replies.is_empty()
    }

    /// Whether the trace ends before the reply to the candidate, which may still be a refusal.
    pub(crate) fn is_pending(&self, ballot: &Ballot) -> bool {
        let last = self.requests.get(&(ballot.voter, Some(ballot.candidate))).and_then(|handled| handled.last());
        !self.replies.is_empty()
            && !self.replies.contains_key(&(ballot.voter, ballot.term, ballot.candidate))
            && last.is_some_and(|(_, reply)| *reply == NEVER)
    }

    /// Whether the trace shows that no vote request of the candidate was being handled at `ballot`.
    fn is_unrequested(&self, ballot: &Ballot) -> bool {
        let is_handling = |candidate| {
            let handled = self.requests.get(&(ballot.voter, candidate)).map_or(&[][..], Vec::as_slice);
            let earlier = &handled[..handled.partition_point(|(recv, _)| *recv < ballot.event)];
            earlier.last().is_some_and(|(_, reply)| *reply > ballot.event)
        };
        // Only a program that records how it handles vote requests shows that there was none.
        let coverage = self.facts.coverage();
        let is_recorded = !self.replies.is_empty() && !self.requests.is_empty() && !coverage.peer(ballot.voter).lost;
        is_recorded && !is_handling(Some(ballot.candidate)) && !is_handling(None)
    }
}
