//! Selects the events that a finding's diagram shows in the HTML report.
//!
//! These are the witnesses, which prove the finding. For context, it adds the other ends of the messages and client
//! operations that they belong to.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::{Kind, MsgRecv, MsgSend};

use super::lanes::Lanes;
use crate::facts::Facts;
use crate::model::{Event, EventId, Trace};
use crate::report::{FindingNote, WitnessNote};
use crate::words::names;

/// The middle of a longer proof is omitted.
pub(super) const MAX_WITNESSES: usize = 40;
/// More context would bury the witnesses.
const MAX_CONTEXT: usize = 12;
/// How many events of a task are searched for the message that it is handling.
const MAX_HANDLER: usize = 24;
/// How many events are searched for the other end of a message or client operation.
const MAX_SEARCH: usize = 100_000;

pub(super) struct Step<'a> {
    pub(super) event: Event<'a>,
    /// The witness and its number; `None` for context.
    pub(super) witness: Option<(usize, &'a WitnessNote)>,
}

/// The witnesses that a page shows, numbered as in the text report.
pub(super) fn witnesses(finding: &FindingNote) -> impl Iterator<Item = (usize, &WitnessNote)> {
    let omitted = MAX_WITNESSES / 2..finding.witnesses.len().saturating_sub(MAX_WITNESSES / 2);
    (1..).zip(&finding.witnesses).filter(move |(number, _)| !omitted.contains(&(number - 1)))
}

/// The steps in the order of the trace.
pub(super) fn steps<'a>(facts: &'a Facts<'_>, finding: &'a FindingNote, lanes: &Lanes<'_>) -> Vec<Step<'a>> {
    let trace = facts.trace();
    let mut steps: Vec<_> =
        witnesses(finding).map(|it| Step { event: trace.event(EventId(it.1.event)), witness: Some(it) }).collect();
    let mut context = BTreeSet::new();
    for step in steps.iter().rev() {
        let mut related = related(facts, step.event, lanes.cluster.is_some());
        related.retain(|id| lanes.column(trace.event(*id)).is_some() && steps.iter().all(|it| it.event.id() != *id));
        if context.len() + related.len() <= MAX_CONTEXT {
            context.extend(related);
        }
    }
    steps.extend(context.into_iter().map(|id| Step { event: trace.event(id), witness: None }));
    steps.sort_by_key(|step| step.event.id());
    steps
}

/// The events of other tasks that `event` directly follows, such as the send of a receive.
pub(super) fn sources(facts: &Facts<'_>, event: Event<'_>) -> Vec<EventId> {
    let edges = facts.trace().follows_from(event.id()).take_while(|(_, to)| *to == event.id());
    let edges: Vec<_> = edges.map(|(from, _)| from).collect();
    // A simulator runs both ends of a message in one task, and the trace has no edges within a task.
    let rpc = names::rpc_of(event).map(|rpc| facts.rpcs().get(rpc)).filter(|rpc| !rpc.ambiguous);
    match (event.kind(), rpc) {
        (Some(Kind::RpcRecv), Some(rpc)) => Vec::from_iter(rpc.send),
        (Some(Kind::RpcReturn), Some(rpc)) if rpc.outcome == Some("ok") && rpc.replies.len() == 1 => {
            rpc.replies.to_vec()
        }
        (Some(Kind::MsgRecv), _) if edges.is_empty() => Vec::from_iter(send_in_same_task(event)),
        _ => edges,
    }
}

/// The send of a one-way message, unless several sends have its id.
fn send_in_same_task(receive: Event<'_>) -> Option<EventId> {
    let (trace, message) = (receive.trace(), receive.typed::<MsgRecv<'_>>()?.msg?);
    let earlier = trace.line_events(receive.line()?).before(receive.id()).iter().rev().take(MAX_SEARCH);
    let mut sends =
        earlier.filter(|id| trace.event(*id).typed::<MsgSend<'_>>().is_some_and(|send| send.msg == Some(message)));
    sends.next().filter(|_| sends.next().is_none())
}

fn related(facts: &Facts<'_>, event: Event<'_>, by_peer: bool) -> Vec<EventId> {
    if let Some(rpc) = names::rpc_of(event).map(|rpc| facts.rpcs().get(rpc)).filter(|rpc| !rpc.ambiguous) {
        return [rpc.send, rpc.recvs.first().copied(), rpc.replies.first().copied(), rpc.return_]
            .into_iter()
            .flatten()
            .collect();
    }
    if names::client_of(event).is_some() {
        return Vec::from_iter(other_end(facts.trace(), event));
    }
    let receive = handled_message(event).filter(|_| by_peer).unwrap_or(event);
    [sources(facts, receive), vec![receive.id()]].concat()
}

/// The receive of the message whose handler recorded `event`.
fn handled_message(event: Event<'_>) -> Option<Event<'_>> {
    let trace = event.trace();
    let earlier = std::iter::successors(Some(event), |it| trace.previous_in_line(it.id()).map(|id| trace.event(id)));
    let is_boundary = |kind| matches!(kind, Kind::RpcReply | Kind::TimerFire | Kind::SleepEnd | Kind::PeerStart);
    earlier
        .take(MAX_HANDLER)
        .take_while(|it| it.peer() == event.peer() && !it.kind().is_some_and(is_boundary))
        .find(|it| matches!(it.kind(), Some(Kind::RpcRecv | Kind::RpcReturn | Kind::MsgRecv)))
}

/// The return of a client's call, or the call of a return.
pub(super) fn other_end(trace: &Trace, event: Event<'_>) -> Option<EventId> {
    let client = names::client_of(event);
    let is_own = |id: &u32| names::client_of(trace.event(EventId(*id))) == client;
    let found = match event.kind()? {
        Kind::OpCall => (event.id().0 + 1..trace.len() as u32).take(MAX_SEARCH).find(is_own),
        _ => (0..event.id().0).rev().take(MAX_SEARCH).find(is_own),
    };
    found.map(EventId).filter(|id| trace.event(*id).kind() != event.kind())
}
