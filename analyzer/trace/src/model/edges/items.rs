//! Happens-before edges for values that are sent through channels.
//!
//! The start of a send happens before the end of the matching receive. The two are matched by their `seq` or `item`
//! field. A send that did not block records only its end, which may come after the receive in the trace. The edge then
//! starts at the sender's previous event, which certainly preceded the send.
//!
//! A bounded channel adds edges in the other direction: a receive happens before the end of the send that used the slot
//! which it freed.

use peerscope_format::value::Id;
use rustc_hash::FxHashMap;

use super::AfterLast;
use crate::model::{ChannelId, Event, EventId, LineId};

/// The sends and receives collected so far.
#[derive(Debug, Default)]
pub(super) struct Items {
    /// For each line, the send that is in progress.
    begun: FxHashMap<LineId, (ChannelId, EventId)>,
    sends: FxHashMap<(ChannelId, Mark), Send>,
    received: Vec<Received>,
    /// The capacity of each channel whose senders can block.
    capacities: FxHashMap<ChannelId, u64>,
}

/// The key that matches a receive to its send.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Mark {
    Seq(u64),
    Number(u64),
    Text(Box<str>),
}

impl Mark {
    /// Prefers `item`: a recorder that writes it does so at both ends, whereas `seq` may be known at only one.
    pub(super) fn of(seq: Option<u64>, item: Option<Id<'_>>) -> Option<Mark> {
        match item {
            None => seq.map(Mark::Seq),
            Some(Id::Number(number)) => Some(Mark::Number(number)),
            Some(other) => Some(Mark::Text(other.to_string().into())),
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Send {
    /// `None` if only the end of the send was recorded.
    begin: Option<EventId>,
    end: EventId,
    /// Its position in the channel's order, if the sender knows it.
    seq: Option<u64>,
    /// Whether several sends have the same key.
    ambiguous: bool,
}

#[derive(Debug)]
struct Received {
    channel: ChannelId,
    mark: Mark,
    seq: Option<u64>,
    end: EventId,
}

impl Items {
    /// Records the capacity of a new channel. Other flavors than those listed never block a sender.
    pub(super) fn made(&mut self, channel: Option<ChannelId>, capacity: Option<u64>, flavor: Option<&str>) {
        if let (Some(channel), Some(capacity), None | Some("queue" | "oneshot")) = (channel, capacity, flavor) {
            self.capacities.insert(channel, capacity);
        }
    }

    pub(super) fn send(&mut self, channel: Option<ChannelId>, event: Event<'_>) {
        if let (Some(channel), Some(line)) = (channel, event.line()) {
            self.begun.insert(line, (channel, event.id()));
        }
    }

    pub(super) fn sent(&mut self, channel: Option<ChannelId>, mark: Option<Mark>, seq: Option<u64>, event: Event<'_>) {
        let (Some(channel), Some(line)) = (channel, event.line()) else { return };
        let begun = self.begun.remove(&line).filter(|(begun, _)| *begun == channel);
        let Some(mark) = mark else { return };
        let send = Send { begin: begun.map(|(_, begin)| begin), end: event.id(), seq, ambiguous: false };
        self.sends.entry((channel, mark)).and_modify(|send| send.ambiguous = true).or_insert(send);
    }

    pub(super) fn received(
        &mut self,
        channel: Option<ChannelId>,
        mark: Option<Mark>,
        seq: Option<u64>,
        event: Event<'_>,
    ) {
        if let (Some(channel), Some(mark)) = (channel, mark) {
            self.received.push(Received { channel, mark, seq, end: event.id() });
        }
    }

    /// Passes each edge to `add(giver, taker)`, which returns `false` if file order contradicts it. Returns the edges
    /// whose giver is still to be resolved.
    pub(super) fn finish(
        self,
        line_of: impl Fn(EventId) -> Option<LineId>,
        add: &mut impl FnMut(EventId, EventId) -> bool,
    ) -> Vec<AfterLast> {
        let mut after_last = Vec::new();
        for Received { channel, mark, end, .. } in &self.received {
            let send = self.sends.get(&(*channel, mark.clone())).filter(|send| !send.ambiguous);
            match send {
                Some(Send { begin: Some(begin), .. }) => _ = add(*begin, *end),
                Some(send) => {
                    after_last.extend(line_of(send.end).map(|line| AfterLast { at: send.end, line, taker: *end }));
                }
                None => {}
            }
        }
        for (received, sent) in self.freed_slots() {
            // The receive may have been recorded after the sender had already used the slot.
            if !add(received, sent) {
                after_last.extend(line_of(received).map(|line| AfterLast { at: received, line, taker: sent }));
            }
        }
        after_last
    }

    /// Pairs the end of each receive that freed a slot with the end of the send that used it.
    fn freed_slots(&self) -> Vec<(EventId, EventId)> {
        if self.capacities.is_empty() {
            return Vec::new();
        }
        // The receives by position in the channel's order, which only the receiver may know. `None` marks a position
        // that several receives claim.
        let mut received: FxHashMap<(ChannelId, u64), Option<EventId>> = FxHashMap::default();
        let mut sent: Vec<(ChannelId, u64, EventId)> = Vec::new();
        for Received { channel, mark, seq, end } in &self.received {
            let Some(seq) = *seq else { continue };
            received.entry((*channel, seq)).and_modify(|end| *end = None).or_insert(Some(*end));
            let send = self.sends.get(&(*channel, mark.clone())).filter(|send| !send.ambiguous && send.seq.is_none());
            sent.extend(send.map(|send| (*channel, seq, send.end)));
        }
        let numbered = self.sends.iter().filter(|(_, send)| !send.ambiguous);
        sent.extend(numbered.filter_map(|((channel, _), send)| Some((*channel, send.seq?, send.end))));
        let freed_slots = sent.into_iter().filter_map(|(channel, seq, sent)| {
            let freed_slot = seq.checked_sub(*self.capacities.get(&channel)?)?;
            Some((received.get(&(channel, freed_slot)).copied().flatten()?, sent))
        });
        let mut freed_slots: Vec<_> = freed_slots.collect();
        // The iteration order of a hash table is arbitrary.
        freed_slots.sort();
        freed_slots
    }
}
