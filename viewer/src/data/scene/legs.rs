//! Compact, columnar storage for the messages from one peer to another.
//!
//! Each entry is a "leg": a request, a reply or a one-way message, which the timeline draws as one arrow. A leg takes
//! 13 bytes.

use std::ops::Range;

use peerscope_trace::model::{EventId, MessageId, RpcId};

use super::{Fate, Leg, Message};
use crate::time::axis::Times;

/// The value in [`Legs::tos`] for a leg that never arrived.
const NEVER: u32 = u32::MAX;

/// How many neighboring legs are checked for having overtaken a leg, or for a receipt.
const NEAR: usize = 256;

/// The legs of one route, sorted by their send events.
#[derive(Debug, Default)]
pub struct Legs {
    froms: Vec<u32>,
    tos: Vec<u32>,
    /// The id of an RPC or of a one-way message.
    messages: Vec<u32>,
    flags: Vec<Flags>,
}

/// A leg's flags and fate, packed into one byte.
#[derive(Clone, Copy, Debug)]
struct Flags(u8);

impl Flags {
    const REPLY: u8 = 1;
    const ONE_WAY: u8 = 2;
    const FATE: u8 = 2;
    /// The mask of the flags, without the fate.
    const WHAT: u8 = Self::REPLY | Self::ONE_WAY;

    fn of(leg: &Leg) -> Flags {
        let reply = if leg.is_reply { Self::REPLY } else { 0 };
        let one_way = if matches!(leg.message, Message::OneWay(_)) { Self::ONE_WAY } else { 0 };
        Flags((leg.fate as u8) << Self::FATE | one_way | reply)
    }

    fn fate(self) -> Fate {
        Fate::of_grade(self.0 >> Self::FATE)
    }
}

impl Legs {
    /// Sorts `legs` and stores them in columns.
    pub(super) fn new(mut legs: Vec<Leg>) -> Legs {
        legs.sort_unstable_by_key(|leg| (leg.from, leg.to, leg.message, leg.is_reply));
        let id = |leg: &Leg| match leg.message {
            Message::Rpc(RpcId(id)) | Message::OneWay(MessageId(id)) => id,
        };
        Legs {
            froms: legs.iter().map(|leg| leg.from.0).collect(),
            tos: legs.iter().map(|leg| leg.to.map_or(NEVER, |to| to.0)).collect(),
            messages: legs.iter().map(id).collect(),
            flags: legs.iter().map(Flags::of).collect(),
        }
    }

    /// The number of legs.
    pub fn len(&self) -> usize {
        self.froms.len()
    }

    /// Whether there are no legs.
    pub fn is_empty(&self) -> bool {
        self.froms.is_empty()
    }

    /// The leg at `index`, if there is one.
    pub fn get(&self, index: usize) -> Option<Leg> {
        let (id, leg_flags) = (*self.messages.get(index)?, self.flags[index]);
        let is_one_way = leg_flags.0 & Flags::ONE_WAY != 0;
        Some(Leg {
            from: EventId(self.froms[index]),
            to: self.to(index),
            message: if is_one_way { Message::OneWay(MessageId(id)) } else { Message::Rpc(RpcId(id)) },
            is_reply: leg_flags.0 & Flags::REPLY != 0,
            fate: leg_flags.fate(),
        })
    }

    /// Iterates over all legs.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Leg> {
        self.within(0..self.len())
    }

    /// Iterates over the legs in `range`, ignoring indexes that are out of bounds.
    pub fn within(&self, range: Range<usize>) -> impl DoubleEndedIterator<Item = Leg> {
        range.filter_map(|index| self.get(index))
    }

    /// Counts the legs that were sent shortly after the one at `index`, but arrived before it.
    pub fn overtook(&self, index: usize) -> usize {
        let Some(arrived) = self.certain_arrival(index) else { return 0 };
        let sent = self.froms[index];
        let next = index + 1..self.len().min(index + 1 + NEAR);
        next.filter(|other| self.froms[*other] > sent)
            .filter(|other| self.certain_arrival(*other).is_some_and(|other| other < arrived))
            .count()
    }

    /// The event that received the leg at `index`, unless that is a guess.
    fn certain_arrival(&self, index: usize) -> Option<u32> {
        let leg = self.get(index).filter(|leg| !leg.is_guess())?;
        Some(leg.to?.0)
    }

    /// Whether the leg at `index` is a duplicate of a message that had already arrived.
    pub fn is_copy(&self, index: usize) -> bool {
        let what = |index: usize| (self.froms[index], self.messages[index], self.flags[index].0 & Flags::WHAT);
        let arrived = |index: usize| self.certain_arrival(index).is_some();
        index > 0 && index < self.len() && what(index) == what(index - 1) && arrived(index) && arrived(index - 1)
    }

    /// The index of a leg that `event` received, among the last that were sent before it.
    pub fn received_by(&self, event: EventId) -> Option<usize> {
        let sent = self.sent_by(event).end;
        (sent.saturating_sub(NEAR)..sent).rfind(|index| self.tos[*index] == event.0)
    }

    /// The index range of the legs that `event` sent.
    pub fn sent_by(&self, event: EventId) -> Range<usize> {
        let first = self.froms.partition_point(|from| *from < event.0);
        first..first + self.froms[first..].partition_point(|from| *from == event.0)
    }

    /// The send and arrival time of the leg at `index`, in ns. They are equal if it never arrived.
    ///
    /// # Panics
    /// Panics if `index` is out of bounds.
    #[inline]
    pub fn times(&self, times: Times<'_>, index: usize) -> (i64, i64) {
        let from = times.at(EventId(self.froms[index]));
        (from, self.to(index).map_or(from, |to| times.at(to)).max(from))
    }

    fn to(&self, index: usize) -> Option<EventId> {
        Some(self.tos[index]).filter(|to| *to != NEVER).map(EventId)
    }
}
