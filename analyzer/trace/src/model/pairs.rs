//! The sends and receives that share no id, and that the reader has paired by their content.
//!
//! If each end has an id of its own, the pair is *joined*: both ids then name one row of the table of messages or RPCs.
//! A joined pair whose ends share a clock also adds a happens-before edge. Any other pair is only for display.

use peerscope_format::value::Id;
use peerscope_format::vocabulary::Kind;

use super::edges::{Edge, Edges};
use super::{Event, EventId, Trace};

/// A receive, and the earlier send that was found for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pair {
    /// The `msg.send`, `rpc.send` or `rpc.reply`.
    pub send: EventId,
    /// The `msg.recv`, `rpc.recv` or `rpc.return`.
    pub receive: EventId,
    /// Whether the trace shows that it can be no other send. Otherwise the pair is a guess.
    pub is_exact: bool,
    /// Whether the trace has another send or handler that would fit as well.
    pub has_rivals: bool,
    /// Whether its two ids name one message.
    pub is_joined: bool,
    /// Whether it orders its two ends.
    pub is_edge: bool,
}

/// All pairs of a trace.
#[derive(Debug, Default)]
pub struct Pairs {
    /// In the order of the receives.
    pub(crate) all: Vec<Pair>,
    /// The receives with an id of their own that no send is known to precede, in order.
    pub(crate) unordered: Vec<EventId>,
}

impl Pairs {
    /// All pairs, in the order of their receives.
    pub fn all(&self) -> &[Pair] {
        &self.all
    }

    /// The pairs that no table of the trace has.
    pub fn without_ids(&self) -> impl Iterator<Item = Pair> {
        self.all.iter().copied().filter(|pair| !pair.is_joined)
    }

    /// The pair that ends at `receive`.
    pub fn received_at(&self, receive: EventId) -> Option<Pair> {
        let place = self.all.binary_search_by_key(&receive, |pair| pair.receive).ok()?;
        Some(self.all[place])
    }

    /// The send that this receive probably belongs to.
    pub fn send_of(&self, receive: EventId) -> Option<EventId> {
        self.received_at(receive).map(|pair| pair.send)
    }

    /// The receives with an id of their own for which no send was found, or only one on another clock.
    pub fn unordered(&self) -> &[EventId] {
        &self.unordered
    }
}

impl Trace {
    /// The sends and receives that were paired by their content.
    pub fn pairs(&self) -> &Pairs {
        &self.pairs
    }

    /// Joins the ids of `pairs`, and adds their edges. A send precedes its receive, so the events keep their order.
    pub(crate) fn set_pairs(&mut self, pairs: Pairs) {
        if pairs.all.iter().any(|pair| pair.is_joined) {
            let rpcs = self.tables.rpcs.joined(self.twin_ids(&pairs, Kind::RpcRecv, "rpc"));
            let messages = self.tables.messages.joined(self.twin_ids(&pairs, Kind::MsgRecv, "msg"));
            (self.tables.rpcs, self.tables.messages) = (rpcs, messages);

            let crosses_lines = |pair: &&Pair| self.event(pair.send).line() != self.event(pair.receive).line();
            let ordering = pairs.all.iter().filter(|pair| pair.is_edge).filter(crosses_lines);
            let added = ordering.map(|pair| Edge { taker: pair.receive, giver: pair.send });
            (self.edges, _) = Edges::new(self.edges.iter().chain(added).collect(), |event| event);
        }
        self.pairs = pairs;
    }

    /// The id of each receive of this kind, with that of its send. Both are in `field`.
    fn twin_ids<'t>(&'t self, pairs: &Pairs, kind: Kind, field: &str) -> Vec<(Id<'t>, Id<'t>)> {
        let ends = pairs.all.iter().map(|pair| (self.event(pair.receive), self.event(pair.send)));
        let ids = |(receive, send): (Event<'t>, Event<'t>)| receive.field(field).zip(send.field(field));
        ends.filter(|(receive, _)| receive.kind() == Some(kind)).filter_map(ids).collect()
    }
}
