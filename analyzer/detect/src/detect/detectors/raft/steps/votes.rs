//! The rule of the `invalid-step` detector for a Raft peer that sets `votedFor` to a peer which never requested its
//! vote, and so refuses a real candidate.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Kind, MsgRecv};
use peerscope_trace::model::{EventId, PeerId};
use rustc_hash::FxHashMap;

use super::context::Context;
use super::rules::{Deviation, Harm};
use crate::describe::raft::change_text;
use crate::facts::Facts;
use crate::facts::raft::rounds::Request;
use crate::facts::raft::rounds::message::{Results, assumed_term};
use crate::facts::raft::steps::Step;
use crate::finding::Object;

/// By receiver, sender and term: the first request or reply that arrived. `None` stands for a part that is not
/// recorded.
pub(super) struct Contacts(FxHashMap<(PeerId, Option<PeerId>, Option<Term>), EventId>);

impl Contacts {
    fn new(facts: &Facts<'_>) -> Self {
        let (trace, mut first) = (facts.trace(), FxHashMap::default());
        let mut note = |event: EventId, from, term| {
            let Some(peer) = trace.event(event).peer() else { return };
            let known = first.entry((peer, from, term)).or_insert(event);
            *known = event.min(*known);
        };
        for rpc in facts.rpcs().all() {
            let term = rpc.msg_term.or_else(|| assumed_term(trace.event(rpc.send?)));
            rpc.recvs.iter().for_each(|recv| note(*recv, rpc.caller, term));
            if let Some(returned) = rpc.return_.filter(|_| rpc.outcome.is_none_or(|outcome| outcome == "ok")) {
                let term = Results::default().with(trace.event(returned)).term;
                note(returned, rpc.callee, term.or_else(|| trace.event(*rpc.replies.first()?).term()));
            }
        }
        for event in trace.events_of(&[Kind::MsgRecv]) {
            let Some(body) = event.typed::<MsgRecv<'_>>() else { continue };
            note(event.id(), body.from.and_then(|id| trace.peer_of(event, id)), body.msg_term);
        }
        Contacts(first)
    }

    /// Whether `peer` may have received something of `term` from `other` before `event`.
    fn exists(&self, peer: PeerId, other: PeerId, term: Term, event: EventId) -> bool {
        let mut keys = [Some(other), None].into_iter().flat_map(|from| [(peer, from, Some(term)), (peer, from, None)]);
        keys.any(|key| self.0.get(&key).is_some_and(|first| *first < event))
    }
}

/// A peer spends its vote on a third peer while it handles a request, and then refuses a candidate that deserves it.
///
/// Some programs set `votedFor` to the peer from which they learn of a term. That costs at most one election, and is
/// not reported.
pub(super) fn vote_without_candidate(cx: &Context<'_, '_>, step: &Step<'_>) -> Option<Deviation> {
    let input = step.handles(Request::Vote).filter(|_| step.accepted() == Some(false))?;
    let (facts, term, candidate) = (cx.facts, input.arguments.term?, input.sent?.peer);
    // The handler may leave the work to an event loop, so the vote need not be one of the step's own changes.
    let [ballot] = facts.ballots().of(step.peer, term) else { return None };
    let (vote, chosen) = (ballot.event, ballot.candidate);
    if !(input.event..step.end()).contains(&vote) || chosen == candidate || cx.term_at(step.end()) != Some(term) {
        return None;
    }
    let is_justified = match chosen == step.peer {
        true => campaigns(cx, step, term),
        false => cx.contacts.get_or_init(|| Contacts::new(facts)).exists(step.peer, chosen, term, vote),
    };
    let offered = (input.arguments.last_term?, input.arguments.last?);
    if is_justified || offered < cx.log_end(&step.before, &facts.logs().at(step.peer, step.end())?)? {
        return None;
    }
    let whom = match chosen == step.peer {
        true => "itself without being a candidate".to_owned(),
        false => format!("{}, which has not requested its vote", cx.name(chosen)),
    };
    let title =
        format!("{} sets votedFor in term {term} to {whom}, and refuses {}", cx.name(step.peer), cx.name(candidate));
    let harm = if cx.stays_leaderless(step.peer, term) { Harm::Stall } else { Harm::None };
    let affects = [Object::Election(cx.scope(step.peer), term), Object::Ballot(step.peer, term)];
    let is_zero = facts.trace().event(vote).field::<u64>("for") == Some(0);
    let fix = "0 is the id of a peer: to clear votedFor, use a value that names none";
    Some(Deviation::new(harm, vote, title, affects).advising(is_zero, fix).with(vote, change_text(facts.trace(), vote)))
}

/// Whether the step's peer starts an election in `term`, as it may while the request waits for it.
fn campaigns(cx: &Context<'_, '_>, step: &Step<'_>, term: Term) -> bool {
    let (end, candidates) = (cx.facts.trace().event(step.end()), &cx.facts.rounds().candidates);
    let later = &candidates[candidates.partition_point(|candidate| candidate.term < term)..];
    let role = cx.facts.roles().stated_at(step.peer, end.incarnation(), end.id());
    role.is_none_or(|role| &*role.role != "follower")
        || later.iter().take_while(|candidate| candidate.term == term).any(|candidate| candidate.peer == step.peer)
}
