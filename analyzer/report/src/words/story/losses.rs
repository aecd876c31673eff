//! Marks the steps of a story whose request, reply or message was lost.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, PeerId};

use super::lanes::{Lanes, Owner};
use super::{Arrow, ArrowKind, Step, Stories, text};
use crate::words::answers::{Delivery, Fate};
use crate::words::names;

/// Adds the loss and its causes to `steps`, and returns an arrow for each send that did not arrive.
pub(super) fn mark(stories: &Stories<'_, '_>, lanes: &Lanes, steps: &mut [Step]) -> Vec<Arrow> {
    let facts = stories.facts;
    let trace = stories.facts.trace();
    let mut arrows = Vec::new();
    let mut explained = Vec::new();
    for (row, step) in steps.iter_mut().enumerate().filter(|(_, step)| step.actor.is_none()) {
        let event = trace.event(step.event);
        let rpc = names::rpc_of(event);
        if let Some((delivery, peer)) = loss(stories, event) {
            step.loss = Some(delivery.describe(trace));
            explained.extend(rpc);
            // A client has no peer, but its request shows its lane.
            let request = rpc.and_then(|rpc| facts.rpcs().get(rpc).send).filter(|send| *send != step.event);
            let lane = request.and_then(|send| lanes.column(trace.event(send)));
            if let Some(lane) = lane.or_else(|| lanes.position(Owner::Peer(peer?))).filter(|lane| *lane != step.lane) {
                let label = format!("lost: {}", text::label(facts, event));
                arrows.push(Arrow { from: (row, step.lane), to: (row, lane), kind: ArrowKind::Lost, label });
            }
        } else if let Some(rpc) = rpc.filter(|rpc| event.kind() == Some(Kind::RpcReturn) && !explained.contains(rpc)) {
            let delivery = stories.answers.delivery(rpc);
            step.loss = delivery.is_lost().then(|| delivery.describe(trace));
        }
    }
    arrows
}

/// Returns the peer for which `event` sends something that is lost.
pub(super) fn addressee(stories: &Stories<'_, '_>, event: Event<'_>) -> Option<PeerId> {
    loss(stories, event)?.1
}

/// Returns the fate of what `event` sends and the peer that it is for, if it is lost.
fn loss(stories: &Stories<'_, '_>, event: Event<'_>) -> Option<(Delivery, Option<PeerId>)> {
    let answers = &stories.answers;
    let rpc = || names::rpc_of(event).map(|rpc| stories.facts.rpcs().get(rpc));
    let (delivery, lost, peer) = match event.kind()? {
        Kind::RpcSend => (answers.delivery(rpc()?.id), Fate::RequestLost, rpc()?.callee),
        Kind::RpcReply => (answers.delivery(rpc()?.id), Fate::ReplyLost, rpc()?.caller),
        Kind::MsgSend => {
            let message = answers.message_at(event.id())?;
            (answers.delivery_of(message), Fate::Lost, answers.ends_of(message)[1])
        }
        _ => return None,
    };
    (delivery.fate == lost).then_some((delivery, peer))
}
