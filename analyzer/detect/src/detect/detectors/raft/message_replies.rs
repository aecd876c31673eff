//! The part of the `stale-reply-acted-on` detector for Raft implementations whose replies are one-way messages, not RPC
//! returns. It reports a peer that acts on a reply from an earlier term or role.
//!
//! Nothing links such a reply to its request. But the reply carries its sender's term, which is never lower than the
//! term of the request. If the reply is used in a later term than that, its request must be from an earlier term.

use peerscope_format::value::Term;
use peerscope_format::vocabulary::{Kind, MsgRecv, ReplyUsed};
use peerscope_trace::model::{Event, EventId, MessageId, PeerId};
use rustc_hash::FxHashMap;

use crate::describe;
use crate::describe::Words;
use crate::detect::chains::section;
use crate::facts::Facts;
use crate::facts::raft::changes::Changes;
use crate::facts::raft::exchanges::{is_command, is_named};
use crate::finding::{Class, Finding, Nature, Object};

/// Whether a reply to this method stays valid in a later term. That holds for read indexes, snapshots, leadership
/// transfers and client commands. Votes and acknowledged entries are valid in one term only.
pub(crate) fn outlives_its_term(method: Option<&str>) -> bool {
    is_named(method, &["readindex", "snap", "timeoutnow", "transfer"]) || is_command(method)
}

/// The findings for stale replies, and the peers whose replies have no recorded term.
#[derive(Default)]
pub(crate) struct ReplyUses {
    pub(crate) findings: Vec<Finding>,
    pub(crate) unknown: Vec<PeerId>,
    /// The peers that use a reply to a vote request after their election is over, if that may have granted the vote.
    pub(crate) without_verdict: Vec<PeerId>,
}

/// Checks every use of a reply that arrived as a message.
pub(crate) fn evaluate(facts: &Facts<'_>) -> ReplyUses {
    let trace = facts.trace();
    let mut checked = ReplyUses::default();
    let message = |event: Event<'_>| {
        let id = event.typed::<ReplyUsed<'_>>().and_then(|body| body.msg)?;
        trace.tables().messages.get((), id).zip(event.peer())
    };
    let uses: Vec<_> =
        trace.events_with_field(&[Kind::ReplyUsed], "msg").filter_map(|event| Some((event, message(event)?))).collect();
    if uses.is_empty() {
        return checked;
    }
    let received = received(facts);
    let changes = facts.changes();
    for (used, (message, peer)) in uses {
        let answer = received.get(&(message, peer)).copied().filter(|answer| *answer < used.id());
        match answer.and_then(|answer| Some((answer, trace.event(answer).typed::<MsgRecv<'_>>()?.msg_term?))) {
            Some((answer, given)) if used.term().is_some() => match void(facts, changes, (answer, given), used, peer) {
                Some(finding) => checked.findings.push(finding),
                None => checked.without_verdict.extend(may_be_late_vote(facts, answer, used, peer).then_some(peer)),
            },
            _ => checked.unknown.push(peer),
        }
    }
    checked
}

/// Whether a follower uses the reply to a vote request, and the trace does not say if that grants the vote.
fn may_be_late_vote(facts: &Facts<'_>, answer: EventId, used: Event<'_>, peer: PeerId) -> bool {
    let Some(body) = facts.trace().event(answer).typed::<MsgRecv<'_>>() else { return false };
    let role = facts.roles().stated_at(peer, used.incarnation(), used.id());
    let is_follower = role.is_some_and(|role| &*role.role == "follower");
    is_follower && is_named(body.method, &["vote"]) && body.granted.or(body.success).is_none()
}

/// The first arrival of each message at each receiver.
fn received(facts: &Facts<'_>) -> FxHashMap<(MessageId, PeerId), EventId> {
    let trace = facts.trace();
    let mut received = FxHashMap::default();
    for event in trace.events_of(&[Kind::MsgRecv]) {
        let id = event.typed::<MsgRecv<'_>>().and_then(|body| body.msg);
        if let Some(key) = id.and_then(|id| trace.tables().messages.get((), id)).zip(event.peer()) {
            received.entry(key).or_insert(event.id());
        }
    }
    received
}

fn void(
    facts: &Facts<'_>,
    changes: &Changes,
    (answer, given): (EventId, Term),
    used: Event<'_>,
    peer: PeerId,
) -> Option<Finding> {
    let trace = facts.trace();
    let now = used.term()?;
    let body = trace.event(answer).typed::<MsgRecv<'_>>()?;
    if outlives_its_term(body.method) {
        return None;
    }
    // Only a candidate asks for votes, and only a leader for entries to be stored.
    let is_granted = body.granted == Some(true) || body.success == Some(true);
    let role = facts.roles().stated_at(peer, used.incarnation(), used.id());
    let lost = role.filter(|role| {
        let is_known = !facts.losses().may_hide_own(trace.event(role.begin), used.id());
        let is_passive = matches!(&*role.role, "follower" | "learner");
        is_granted && is_passive && is_known && facts.precedes(role.begin, used.id())
    });
    if given >= now && lost.is_none() {
        return None;
    }
    let words = Words(trace);
    let who = words.peer(peer);
    let method = body.method.unwrap_or("a reply");
    let from = body.from.and_then(|id| trace.peer_of(trace.event(answer), id));
    let from = from.map_or_else(String::new, |from| format!(" from {}", words.peer(from)));
    let title = match lost {
        Some(role) if given >= now => {
            format!("{who} acts as {} on {method}{from}, requested in another role", role.role)
        }
        _ => format!("{who} acts in term {now} on {method}{from}, sent in term {given}"),
    };
    let mut finding = Finding::new(Class::Happened, Nature::Violation, used.id(), title, "");
    finding.witness(answer, format!("{who} receives {method}{from}, sent in term {given}"));
    let moved = changes.between(peer, EventId(0), used.id());
    let newer = moved.partition_point(|change| trace.event(*change).term() <= Some(given));
    let evidence = lost.map(|role| role.begin).or_else(|| moved.get(newer).copied());
    evidence.into_iter().for_each(|change| finding.witness(change, describe::raft::change_text(trace, change)));
    let purpose = used.typed::<ReplyUsed<'_>>().and_then(|body| body.purpose);
    let purpose = purpose.map_or_else(String::new, |purpose| format!(" ({purpose})"));
    finding.witness(used.id(), format!("{who} acts on the reply in term {now}{purpose}"));
    finding.order_witnesses();
    finding.peers = vec![peer];
    finding.term = Some(now);
    finding.affects = section(facts, used.id()).into_iter().collect();
    finding.affects.push(Object::Term(peer, now));
    Some(finding)
}
