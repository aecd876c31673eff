//! Votes that were never granted. Some peers set `votedFor` when they adopt a candidate's term, and then reject its request.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Body, Kind};

use super::exchanges::is_prevote;
use crate::collections::FxHashMap;
use crate::facts::{Ballot, Facts};
use crate::model::{EventId, PeerId};

/// By voter, term and candidate: the last reply, or `None` if any reply granted the vote.
pub(crate) struct Refusals(FxHashMap<(PeerId, Term, PeerId), Option<EventId>>);

impl Refusals {
    pub(crate) fn new(facts: &Facts<'_>) -> Self {
        let (trace, mut refusals) = (facts.trace(), FxHashMap::default());
        for event in trace.events_saying(&[Kind::RpcReply, Kind::MsgSend], "granted") {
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
        Refusals(refusals)
    }

    /// Whether the voter rejected the candidate after `ballot`, and never granted it the vote in that term.
    pub(crate) fn cancel(&self, ballot: &Ballot) -> bool {
        self.0.get(&(ballot.voter, ballot.term, ballot.candidate)).is_some_and(|last| *last > Some(ballot.event))
    }
}
