//! Values in channels.
//!
//! The begin of a send happens before its receive ends. Both ends name the value, by its `seq` or by an `item`. Of a
//! send that need not wait there is only the end, which may stand behind the receive; but whatever its task did before,
//! it did before the send.
//!
//! Where a channel keeps so many values and no more, receiving the nth happens before the end of the send for which it
//! made room.

use peerscope_format::value::Id;
use rustc_hash::FxHashMap;

use super::AfterLast;
use crate::model::{ChannelId, Event, EventId, LineId};

/// Sends and receives, gathered while events pass by.
#[derive(Debug, Default)]
pub(super) struct Items {
    /// By line: the send that has begun.
    begun: FxHashMap<LineId, (ChannelId, EventId)>,
    sends: FxHashMap<(ChannelId, Mark), Send>,
    received: Vec<Received>,
    /// Of channels that make their senders wait: how many values they keep.
    capacities: FxHashMap<ChannelId, u64>,
}

/// What pairs the two ends.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Mark {
    Seq(u64),
    Number(u64),
    Text(Box<str>),
}

impl Mark {
    /// An `item` pairs the ends of whoever writes one; a `seq` may be known at one end only.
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
    /// `None` if there is only its end.
    begin: Option<EventId>,
    end: EventId,
    /// Its place in the channel's order, if the sender knows it.
    seq: Option<u64>,
    /// Several values are called the same.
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
    /// A channel is made. Those of other flavors than these keep nobody waiting who sends.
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

    /// Hands each edge (giver, taker) to `add`, which says whether the order of a file contradicts it; returns those
    /// whose giver is yet to be found.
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
            // It may have been written when the room was taken already.
            if !add(received, sent) {
                after_last.extend(line_of(received).map(|line| AfterLast { at: received, line, taker: sent }));
            }
        }
        after_last
    }

    /// The ends of receives that made room, and the ends of the sends for which they did.
    fn freed_slots(&self) -> Vec<(EventId, EventId)> {
        if self.capacities.is_empty() {
            return Vec::new();
        }
        // By place in the channel's order, which the receiver may know alone; `None` if several say that they have it.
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
        // They come out of a table whose order means nothing.
        freed_slots.sort();
        freed_slots
    }
}
