//! Pairs the sends and receives of one-way messages, for tables and statistics.

use peerscope_detect::facts::Facts;
use peerscope_format::value::{Id, Term};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::EventId;
use rustc_hash::FxHashMap;

/// One message to one receiver.
#[derive(Default)]
pub struct Message<'t> {
    /// The first of its events.
    pub first: EventId,
    /// Its kind, or the name of its channel.
    pub method: Option<Id<'t>>,
    /// The label of its channel.
    pub label: Option<&'t str>,
    /// Where it was sent.
    pub send: Option<EventId>,
    /// Where it was first received.
    pub recv: Option<EventId>,
    /// Whether its pair is a guess, or it has neither an id nor a pair.
    pub is_guess: bool,
    /// Where it was first dropped.
    pub drop: Option<EventId>,
    /// The id that the program has given it.
    pub id: Option<Id<'t>>,
    /// The peer that has sent it.
    pub sender: Option<Id<'t>>,
    /// The peer that it is for.
    pub receiver: Option<Id<'t>>,
    /// The term that it carries.
    pub term: Option<Term>,
    /// How often it was received.
    pub deliveries: u64,
}

impl Message<'_> {
    /// What has become of it, if that is recorded.
    pub fn outcome(&self) -> Option<&'static str> {
        self.recv.map(|_| "delivered").or(self.drop.map(|_| "dropped"))
    }
}

/// Returns the messages that the program has recorded and those in its channels, in the order of their first events.
pub fn messages<'t>(facts: &Facts<'t>) -> Vec<Message<'t>> {
    let trace = facts.trace();
    let mut rows = recorded_messages(facts);
    rows.extend(facts.transfers().all().iter().map(|transfer| Message {
        first: transfer.send,
        method: Some(trace.tables().channels.label(transfer.channel)),
        label: trace.label_of(transfer.channel),
        send: Some(transfer.send),
        recv: Some(transfer.receive),
        sender: Some(trace.peers().id(transfer.sender)),
        receiver: Some(trace.peers().id(transfer.receiver)),
        deliveries: 1,
        ..Message::default()
    }));
    rows.sort_by_key(|row| row.first);
    rows
}

/// Pairs each receive and drop with the latest send that has its id, preferring a send to the same peer. A receive that
/// shares no id is paired by its content.
fn recorded_messages<'t>(facts: &Facts<'t>) -> Vec<Message<'t>> {
    let trace = facts.trace();
    let mut rows: Vec<Message<'_>> = Vec::new();
    let mut latest = FxHashMap::default();
    for event in trace.events_of(&[Kind::MsgSend, Kind::MsgRecv, Kind::MsgDrop]) {
        let own = event.peer().map(|peer| trace.peers().id(peer));
        let (id, method, sender, receiver, term) = match event.body() {
            Body::MsgSend(body) => (body.msg, body.method, own.or(body.from), body.to, body.msg_term),
            Body::MsgRecv(body) => (body.msg, body.method, body.from, own.or(body.to), body.msg_term),
            Body::MsgDrop(body) => (body.msg, body.method, body.from, body.to, body.msg_term),
            _ => continue,
        };
        let pair = trace.pairs().received_at(event.id());
        let earlier = match (pair, id) {
            _ if event.kind() == Some(Kind::MsgSend) => None,
            (Some(pair), _) => rows.binary_search_by_key(&pair.send, |row| row.first).ok(),
            (None, Some(id)) => latest.get(&(id, receiver)).or_else(|| latest.get(&(id, None))).copied(),
            (None, None) => None,
        };
        let index = earlier.unwrap_or(rows.len());
        if earlier.is_none() {
            // A drop is a fact, whichever send it belongs to.
            let is_guess = id.is_none() && event.kind() != Some(Kind::MsgDrop);
            rows.push(Message { first: event.id(), id, is_guess, ..Message::default() });
            // Only a reused id, as in a broadcast, needs an entry per receiver.
            if let Some(id) = id
                && let Some(previous) = latest.insert((id, None), index)
            {
                latest.extend(rows[previous].receiver.map(|to| ((id, Some(to)), previous)));
                latest.insert((id, receiver), index);
            }
        }
        let row = &mut rows[index];
        (row.method, row.term) = (row.method.or(method.map(Id::Text)), row.term.or(term));
        (row.sender, row.receiver) = (row.sender.or(sender), row.receiver.or(receiver));
        if let (None, Some(pair)) = (row.recv, pair) {
            row.is_guess = !pair.is_exact;
        }
        row.deliveries += u64::from(event.kind() == Some(Kind::MsgRecv));
        let step = match event.kind() {
            Some(Kind::MsgSend) => &mut row.send,
            Some(Kind::MsgRecv) => &mut row.recv,
            _ => &mut row.drop,
        };
        step.get_or_insert(event.id());
    }
    rows
}
