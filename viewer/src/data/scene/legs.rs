//! Compact, columnar storage for the messages from one peer to another.
//!
//! Each entry is a "leg": a request, a reply or a one-way message, which the timeline draws as one arrow. A leg takes
//! 13 bytes, and 4 more if its delivery went wrong.

use std::ops::Range;

use peerscope_analyzer::model::{EventId, MessageId, RpcId};

use super::{Fate, Leg, Message};
use crate::time::axis::Times;

/// In [`Legs::tos`]: it never came.
const NEVER: u32 = u32::MAX;

/// So many messages that were sent later are looked at to tell whether they came before one.
const NEAR: usize = 256;

/// The legs of one route, sorted by their send events.
#[derive(Debug, Default)]
pub struct Legs {
    froms: Vec<u32>,
    tos: Vec<u32>,
    /// The id of an RPC or of a one-way message.
    messages: Vec<u32>,
    sorts: Vec<Sort>,
    /// The places of those that went wrong: mostly few.
    wrong: Vec<u32>,
}

/// What a leg is, besides its events and its id.
#[derive(Clone, Copy, Debug)]
struct Sort(u8);

impl Sort {
    const REPLY: u8 = 1;
    const ONE_WAY: u8 = 2;
    const FATE: u8 = 2;
    /// All that does not say how it fared.
    const WHAT: u8 = Self::REPLY | Self::ONE_WAY;

    fn of(leg: &Leg) -> Sort {
        let reply = if leg.is_reply { Self::REPLY } else { 0 };
        let one_way = if matches!(leg.message, Message::OneWay(_)) { Self::ONE_WAY } else { 0 };
        Sort((leg.fate as u8) << Self::FATE | one_way | reply)
    }

    fn fate(self) -> Fate {
        Fate::of_grade(self.0 >> Self::FATE)
    }
}

impl Legs {
    /// Those of `legs`, sorted.
    pub(super) fn new(mut legs: Vec<Leg>) -> Legs {
        legs.sort_unstable_by_key(|leg| (leg.from, leg.to, leg.message, leg.is_reply));
        let id = |leg: &Leg| match leg.message {
            Message::Rpc(RpcId(id)) | Message::OneWay(MessageId(id)) => id,
        };
        Legs {
            froms: legs.iter().map(|leg| leg.from.0).collect(),
            tos: legs.iter().map(|leg| leg.to.map_or(NEVER, |to| to.0)).collect(),
            messages: legs.iter().map(id).collect(),
            sorts: legs.iter().map(Sort::of).collect(),
            wrong: (0..).zip(&legs).filter(|(_, leg)| leg.fate.is_wrong()).map(|(place, _)| place).collect(),
        }
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.froms.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.froms.is_empty()
    }

    /// The leg at `index`, if there is one.
    pub fn get(&self, index: usize) -> Option<Leg> {
        let (id, sort) = (*self.messages.get(index)?, self.sorts[index]);
        let is_one_way = sort.0 & Sort::ONE_WAY != 0;
        Some(Leg {
            from: EventId(self.froms[index]),
            to: self.to(index),
            message: if is_one_way { Message::OneWay(MessageId(id)) } else { Message::Rpc(RpcId(id)) },
            is_reply: sort.0 & Sort::REPLY != 0,
            fate: sort.fate(),
        })
    }

    /// All of them.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Leg> {
        self.within(0..self.len())
    }

    /// Those in `range`, as far as there are any.
    pub fn within(&self, range: Range<usize>) -> impl DoubleEndedIterator<Item = Leg> {
        range.filter_map(|index| self.get(index))
    }

    /// How many of those in `range` went wrong.
    pub fn wrong_within(&self, range: Range<usize>) -> usize {
        let before = |end: usize| self.wrong.partition_point(|place| (*place as usize) < end);
        before(range.end).saturating_sub(before(range.start))
    }

    /// How many of those in `range` had each fate, by [`Fate::ALL`].
    pub fn fates_within(&self, range: Range<usize>) -> [u64; Fate::ALL.len()] {
        let mut fates = [0; Fate::ALL.len()];
        let sorts = self.sorts.get(range).unwrap_or_default();
        sorts.iter().for_each(|sort| fates[sort.fate() as usize] += 1);
        fates
    }

    /// Counts the legs that were sent shortly after the one at `index`, but arrived before it.
    pub fn overtook(&self, index: usize) -> usize {
        let Some(came) = self.tos.get(index).filter(|to| **to != NEVER) else { return 0 };
        let sent = self.froms[index];
        let next = index + 1..self.len().min(index + 1 + NEAR);
        next.filter(|other| self.froms[*other] > sent && self.tos[*other] < *came).count()
    }

    /// Whether the one at `index` is a copy of a message that had come before.
    pub fn is_copy(&self, index: usize) -> bool {
        let what = |index: usize| (self.froms[index], self.messages[index], self.sorts[index].0 & Sort::WHAT);
        let came = |index: usize| self.tos[index] != NEVER;
        index > 0 && index < self.len() && what(index) == what(index - 1) && came(index) && came(index - 1)
    }

    /// Of those in `range`: how many were overtaken by one that was sent later, and how many are copies.
    pub fn disorder_within(&self, range: Range<usize>) -> (u64, u64) {
        let range = range.start..range.end.min(self.len());
        let (mut earliest, mut overtaken) = (NEVER, 0);
        for index in range.clone().rev() {
            let came = self.tos[index];
            overtaken += u64::from(came != NEVER && earliest < came);
            earliest = earliest.min(came);
        }
        (overtaken, range.filter(|index| self.is_copy(*index)).count() as u64)
    }

    /// Where those stand that `event` sent.
    pub fn sent_by(&self, event: EventId) -> Range<usize> {
        let first = self.froms.partition_point(|from| *from < event.0);
        first..first + self.froms[first..].partition_point(|from| *from == event.0)
    }

    /// From when to when the leg at `index` was on its way, in ns; one that never came for no time at all.
    ///
    /// # Panics
    /// If there is none.
    #[inline]
    pub fn times(&self, times: Times<'_>, index: usize) -> (i64, i64) {
        let from = times.at(EventId(self.froms[index]));
        (from, self.to(index).map_or(from, |to| times.at(to)).max(from))
    }

    fn to(&self, index: usize) -> Option<EventId> {
        Some(self.tos[index]).filter(|to| *to != NEVER).map(EventId)
    }
}
