//! Collects the RPCs, the one-way messages and the values in channels between peers into routes, one for each pair of
//! sender and receiver. Each message is stored with its outcome, and becomes an arrow on the timeline.

use std::collections::BTreeMap;

use peerscope_detect::facts::{Facts, Rpc};
use peerscope_report::words::answers::{Answers, answered_at};
use peerscope_trace::model::{Event, EventId, MessageId, PeerId, Trace};
use peerscope_trace::vocabulary::{Body, Kind};

use super::{Fate, Leg, Legs, Message, Route, fate};
use crate::data::fold::Fold;

use crate::time::axis::Times;

type Ends = (Option<PeerId>, Option<PeerId>);

/// Collects all messages, grouped by sender and recipient.
pub(super) fn routes(facts: &Facts<'_>, times: Times<'_>) -> Vec<Route> {
    let trace = facts.trace();
    let mut legs = Collected::default();
    let answers = Answers::new(facts, false);
    facts.rpcs().all().for_each(|rpc| rpc_legs(trace, &answers, rpc, &mut legs));
    one_way(trace, &answers, &mut legs);
    over_channels(facts, &mut legs);
    by_content(facts, &mut legs);
    legs.by_ends.into_iter().map(|(ends, legs)| route(ends, legs, times)).collect()
}

/// Sorts and indexes the legs between two peers.
fn route((from, to): Ends, legs: Vec<Leg>, times: Times<'_>) -> Route {
    let legs = Legs::new(legs);
    let fold = Fold::new(legs.len(), |at| legs.times(times, at));

    Route { from, to, legs, fold }
}

/// Unsorted legs, grouped by sender and recipient.
#[derive(Default)]
struct Collected {
    by_ends: BTreeMap<Ends, Vec<Leg>>,
}

impl Collected {
    fn push(&mut self, ends: Ends, leg: Leg) {
        self.by_ends.entry(ends).or_default().push(leg);
    }
}

/// Adds the legs of an RPC. If a leg's start was not recorded, only its end is kept. If several calls share the id,
/// receipts and replies cannot be matched, so each becomes a separate leg.
fn rpc_legs(trace: &Trace, answers: &Answers<'_, '_>, rpc: Rpc<'_>, legs: &mut Collected) {
    let call = answers.fate(&rpc);
    let message = Message::Rpc(rpc.id);
    let there = (rpc.caller, rpc.callee);
    let mut request = |from: EventId, to: Option<EventId>| {
        let fate = fate::of_request(&rpc, call);
        legs.push(there, Leg { from, to, message, is_reply: false, fate });
    };
    match (rpc.send, rpc.recvs) {
        (Some(send), []) => request(send, None),
        (send, recvs) if rpc.ambiguous => {
            send.into_iter().for_each(|send| request(send, None));
            recvs.iter().for_each(|recv| request(*recv, Some(*recv)));
        }
        (send, recvs) => recvs.iter().for_each(|recv| request(send.unwrap_or(*recv), Some(*recv))),
    }
    let back = (rpc.callee, rpc.caller);
    let mut reply = |from: EventId, to: Option<EventId>, fate: Fate| {
        legs.push(back, Leg { from, to, message, is_reply: true, fate });
    };
    for answer in rpc.replies {
        let (to, fate) = fate::of_reply(trace, &rpc, call, *answer);
        reply(*answer, to, fate);
    }
    if rpc.replies.is_empty()
        && let Some(returned) = answered_at(&rpc)
    {
        reply(returned, Some(returned), fate::of_answer(trace, &rpc));
    }
}

/// A send, receive or drop event of a one-way message.
struct Trip {
    message: MessageId,
    event: EventId,
    kind: Kind,
    ends: Ends,
}

/// Adds the legs of all one-way messages.
fn one_way(trace: &Trace, answers: &Answers<'_, '_>, legs: &mut Collected) {
    if trace.tables().messages.is_empty() {
        return;
    }
    let mut trips: Vec<Trip> = trace.events().filter_map(|event| trip(trace, event)).collect();
    trips.sort_by_key(|trip| (trip.message, trip.event));
    for trips in trips.chunk_by(|one, other| one.message == other.message) {
        let message = Message::OneWay(trips[0].message);
        let send = trips.iter().find(|trip| trip.kind == Kind::MsgSend);
        let mut push = |ends: Ends, from: EventId, to: Option<EventId>, fate: Fate| {
            legs.push(ends, Leg { from, to, message, is_reply: false, fate });
        };
        // Each duplicate has its own outcome: one may be lost while another arrives.
        for trip in trips.iter().filter(|trip| trip.kind != Kind::MsgSend) {
            let from = send.map_or(trip.event, |send| send.event);
            let sent = send.map_or((None, None), |send| send.ends);
            match trip.kind {
                Kind::MsgRecv => {
                    let is_guess = trace.pairs().received_at(trip.event).is_some_and(|pair| !pair.is_exact);
                    let fate = if is_guess { Fate::Unknown } else { Fate::Arrived };
                    push((sent.0.or(trip.ends.0), trip.ends.1), from, Some(trip.event), fate);
                }
                _ => push((sent.0.or(trip.ends.0), sent.1.or(trip.ends.1)), from, None, Fate::Dropped),
            }
        }
        if let (Some(send), 1) = (send, trips.len()) {
            let is_lost = answers.is_lost_silently(send.ends.into(), send.event);
            push(send.ends, send.event, None, if is_lost { Fate::Dropped } else { Fate::Unanswered });
        }
    }
}

/// Adds a leg for each value that a peer has received from another through a channel.
fn over_channels(facts: &Facts<'_>, legs: &mut Collected) {
    let first_id = facts.trace().tables().messages.len() as u32;
    for (id, transfer) in (first_id..).zip(facts.transfers().all()) {
        let message = Message::OneWay(MessageId(id));
        let leg =
            Leg { from: transfer.send, to: Some(transfer.receive), message, is_reply: false, fate: Fate::Arrived };
        legs.push((Some(transfer.sender), Some(transfer.receiver)), leg);
    }
}

/// Adds a leg for each pair of a send and a receive that have no id. A send without a pair gets none, because its loss
/// is only a guess.
fn by_content(facts: &Facts<'_>, legs: &mut Collected) {
    let trace = facts.trace();
    let first_id = (trace.tables().messages.len() + facts.transfers().all().len()) as u32;
    for pair in trace.pairs().without_ids() {
        let send = trace.event(pair.send);
        // The duplicates of a message share its send, and so its number.
        let message = Message::OneWay(MessageId(first_id.saturating_add(pair.send.0)));
        let is_reply = send.kind() == Some(Kind::RpcReply);
        let fate = if pair.is_exact { Fate::Arrived } else { Fate::Unknown };
        let leg = Leg { from: pair.send, to: Some(pair.receive), message, is_reply, fate };
        legs.push((send.peer(), trace.event(pair.receive).peer()), leg);
    }
}

fn trip(trace: &Trace, event: Event<'_>) -> Option<Trip> {
    let kind = event.kind().filter(|kind| matches!(kind, Kind::MsgSend | Kind::MsgRecv | Kind::MsgDrop))?;
    let (msg, from, to) = match event.body() {
        Body::MsgSend(body) => (body.msg, body.from, body.to),
        Body::MsgRecv(body) => (body.msg, body.from, body.to),
        Body::MsgDrop(body) => (body.msg, body.from, body.to),
        _ => return None,
    };
    let message = trace.tables().messages.get((), msg?)?;
    let named = |id| trace.peer_of(event, id);
    let (from, to) = (from.and_then(named), to.and_then(named));
    let ends = match kind {
        Kind::MsgSend => (event.peer().or(from), to),
        Kind::MsgRecv => (from, event.peer().or(to)),
        _ => (from, to),
    };
    Some(Trip { message, event: event.id(), kind, ends })
}
