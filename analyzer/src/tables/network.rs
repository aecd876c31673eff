//! The tables of RPCs, one-way messages and client operations.

use peerscope_detect::facts::{Rpc, Rpcs};
use peerscope_format::value::{Id, ValueRef};
use peerscope_format::vocabulary::{Kind, OpCall, OpReturn};
use peerscope_trace::model::{Event, EventId, Trace};

use rustc_hash::FxHashMap;

use super::declare::{Json, elapsed, table};
use peerscope_report::messages::messages;
use peerscope_report::report::log::fields::{Field, Fields};

table! {
    /// One row per RPC id. `event` is the `rpc.send`, or the RPC's first recorded step if the send is missing. RPC events without
    /// an id appear only in `events`.
    RPCS = "rpcs", |input, trace| for (first, rpc) in rpcs(input.facts.rpcs()), head trace.event(first);
    /// The RPC's id
    rpc: Text = trace.tables().rpcs.id(rpc.id),
    /// The method, such as `AppendEntries`
    method: Text = rpc.method,
    /// The peer that sent the request
    caller: Text = rpc.caller,
    /// The peer that it was sent to
    callee: Text = rpc.callee,
    /// `ok`, `timeout`, `error` or `dropped`; null if the call never returned
    outcome: Text = rpc.outcome,
    /// From send to return, whatever the outcome; null if several requests share the id
    latency_ns: Nanos = elapsed(trace, rpc.send, rpc.return_.filter(|_| !rpc.ambiguous)),
    /// From the first delivery to the first reply
    handler_ns: Nanos = elapsed(trace, rpc.recvs.first().copied(), rpc.replies.first().copied().filter(|_| !rpc.ambiguous)),
    /// How often the request was received
    deliveries: Int = rpc.recvs.len(),
    /// The term in the request
    msg_term: Int = rpc.msg_term,
    /// The request's content, such as `prev_index` and `count`
    request: Json = content(trace, [rpc.send, rpc.recvs.first().copied()]),
    /// The reply's content, such as `granted` or `success`, even if the reply was lost
    reply: Json = content(trace, [rpc.replies.first().copied(), rpc.return_.filter(|_| rpc.outcome == Some("ok"))]),
    /// The first `rpc.recv`
    recv_event: Event = rpc.recvs.first().copied(),
    /// The first `rpc.reply`
    reply_event: Event = rpc.replies.first().copied(),
    /// The `rpc.return`
    return_event: Event = rpc.return_,
    /// The first `reply.used`
    used_event: Event = rpc.used.first().copied(),
}

fn rpcs<'a>(rpcs: &'a Rpcs<'_>) -> impl Iterator<Item = (EventId, Rpc<'a>)> {
    let mut order: Vec<_> = rpcs.first_steps().collect();
    order.sort_by_key(|(first, _)| *first);
    order.into_iter().map(|(first, id)| (first, rpcs.get(id)))
}

/// What the sender or the receiver recorded about a message, except for the fields that have their own columns.
fn content(trace: &Trace, ends: [Option<EventId>; 2]) -> Option<Json<Fields<'_>>> {
    let events = ends.map(|end| end.map(|end| trace.event(end)));
    (ends != [None; 2]).then_some(Json(Fields { events, except: &["rpc", "msg", "method", "from", "to", "outcome"] }))
}

table! {
    /// One row per one-way message. `event` is the `msg.send`, or the receive or drop if no send matches it. A value that
    /// one peer receives from another through a channel is also a message, whose `event` is the `chan.sent`.
    MESSAGES = "messages", |input, trace| for message in messages(input.facts), head trace.event(message.first);
    /// The message's id. If it is null, the message used a channel, or was recorded without one
    msg: Text = message.id,
    /// The message type, or what reports call the channel
    method: Text = message.label.map(Id::Text).or(message.method),
    /// The peer that sent it
    sender: Text = message.sender,
    /// The peer that it was sent to
    receiver: Text = message.receiver,
    /// `delivered` or `dropped`; null if neither was recorded
    outcome: Text = message.outcome(),
    /// From send to the first delivery
    latency_ns: Nanos = elapsed(trace, message.send, message.recv),
    /// How often it was received
    deliveries: Int = message.deliveries,
    /// The term in the message
    msg_term: Int = message.term,
    /// The message's content
    fields: Json = content(trace, [message.send, message.recv.or(message.drop)]),
    /// The first `msg.recv` or `chan.received`
    recv_event: Event = message.recv,
    /// The first `msg.drop`
    drop_event: Event = message.drop,
    /// Whether the two ends of the message share no id and are no certain pair. Its `outcome`, `latency_ns`, `deliveries` and `recv_event` may then be wrong
    guessed: Bool = message.is_guess,
}

table! {
    /// One row per client operation. `event` is the `op.call`.
    OPERATIONS = "operations", |input, trace| for (event, call, end) in operations(trace), head event;
    /// The client's id
    client: Text = call.client,
    /// The data model, such as `kv` or `register`
    model: Text = call.model,
    /// The operation, such as `get`
    op: Text = call.op,
    /// The key or object that it accesses
    key: Text = call.key.filter(|key| !matches!(key, ValueRef::Null)),
    /// The argument, or an array of several
    args: Json = call.args.map(|args| Json(Field::untyped(args))),
    /// `ok`, `fail` or `unknown`; null if it never returned
    outcome: Text = response(trace, end).map(|response| response.outcome.unwrap_or("ok")),
    /// The returned value
    result: Json = response(trace, end).and_then(|response| Some(Json(Field::untyped(response.result?)))),
    /// From call to return
    latency_ns: Nanos = elapsed(trace, event.id(), end),
    /// The `op.return`
    return_event: Event = end,
}

fn response(trace: &Trace, end: Option<EventId>) -> Option<OpReturn<'_>> {
    trace.event(end?).typed()
}

fn operations(trace: &Trace) -> impl Iterator<Item = (Event<'_>, OpCall<'_>, Option<EventId>)> {
    let (mut rows, mut open) = (Vec::new(), FxHashMap::default());
    for event in trace.events_of(&[Kind::OpCall, Kind::OpReturn]) {
        if let Some(call) = event.typed::<OpCall<'_>>() {
            open.extend(call.client.map(|client| (client, rows.len())));
            rows.push((event, None));
        } else if let Some(index) = event.typed::<OpReturn<'_>>().and_then(|end| open.remove(&end.client?)) {
            rows[index].1 = Some(event.id());
        }
    }
    rows.into_iter().filter_map(|(call, end)| Some((call, call.typed()?, end)))
}
