//! The model of a node's disk: which changes are not durable yet, and which of those a loss of power takes back.
//!
//! Each file has a log of its writes and truncations since its last sync. One journal has all changes of names in their
//! order, and any sync commits it, together with the sizes that truncations have set. A prefix of each log and of
//! the journal survives.
//! Nothing here touches a file.

#![forbid(unsafe_code)]

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::protocol::Origin;
use crate::queue::Random;

/// A disk writes this many bytes atomically.
const SECTOR: u64 = 512;
/// Linux writes a change back after this time, even without a sync.
pub(crate) const WRITE_BACK_NS: u64 = 30_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Write,
    Truncate,
    Sync,
    Create,
    Rename,
    Remove,
}

/// A system call that changes or syncs a file.
#[derive(Clone)]
pub(crate) struct Operation {
    pub(crate) verb: Verb,
    /// The last name of its path, or "." for the directory of the node.
    pub(crate) path: Vec<u8>,
    /// No two have the same time.
    pub(crate) time: u64,
    pub(crate) origin: Origin,
    /// Identifies the user's line and its kind of file in a step of a scenario, from 1 to 1,000.
    pub(crate) line: u64,
}

/// An operation that is not durable, with what is needed to take it back.
pub(crate) type Change<U> = (Operation, U);

/// How much of what was not synced a loss of power takes back.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    All,
    /// The end of each log, which can begin within a write.
    Part,
}

/// Takes a write or a truncation back: put `old` at `offset`, fill the rest of `length` with zeros, and give the file its
/// `size`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Content {
    /// That of a truncation is the new size.
    pub(crate) offset: u64,
    /// The number of bytes written, which is 0 for a truncation.
    pub(crate) length: u64,
    pub(crate) old: Vec<u8>,
    pub(crate) size: u64,
    /// How many bytes before `offset` have survived of a torn write.
    pub(crate) kept: u64,
}

impl Content {
    /// Limits the length of a write.
    pub(crate) fn shorten(&mut self, length: u64) {
        self.length = self.length.min(length);
        self.old.truncate(self.length as usize);
    }

    /// Lets some of the write's sectors survive, but never the last one.
    fn tear(&mut self, random: &mut Random) {
        let end = (self.offset + random.within(0..self.length.max(1))) / SECTOR * SECTOR;
        if end > self.offset {
            self.kept = end - self.offset;
            self.old.drain(..self.old.len().min(self.kept as usize));
            (self.offset, self.length, self.size) = (end, self.length - self.kept, self.size.max(end));
        }
    }
}

/// Changes that become durable in their order.
pub(crate) struct Log<U>(VecDeque<Change<U>>);

impl<U> Log<U> {
    pub(crate) fn new() -> Log<U> {
        Log(VecDeque::new())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn push(&mut self, change: Change<U>) {
        self.0.push_back(change);
    }

    /// Makes the changes up to `time` durable, and returns them.
    pub(crate) fn commit(&mut self, time: u64) -> Vec<Change<U>> {
        self.0.drain(..self.0.partition_point(|(it, _)| it.time <= time)).collect()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Change<U>> {
        self.0.iter()
    }

    /// Removes the changes that a loss of power at the time `now` takes back, and returns them in their order.
    pub(crate) fn lose(&mut self, now: u64, loss: Loss, random: &mut Random) -> Vec<Change<U>> {
        let recent = self.0.len() - self.0.partition_point(|(it, _)| it.time + WRITE_BACK_NS <= now);
        let lost = match loss {
            Loss::All => recent,
            // The last changes are the likeliest to be lost.
            Loss::Part if random.next() & 1 == 0 => random.within(0..recent.min(2) as u64 + 1) as usize,
            Loss::Part => random.within(0..recent as u64 + 1) as usize,
        };
        self.0.drain(self.0.len() - lost..).collect()
    }
}

impl Log<Content> {
    /// Makes the truncations up to `time` durable, but no data. If a write before one of them is lost, the file has the
    /// new size, with the old bytes or zeros in place of that write.
    pub(crate) fn commit_truncations(&mut self, time: u64) {
        // After the last of those truncations.
        let mut size = None;
        // The smallest size that one of them has set after the current change.
        let mut smallest = u64::MAX;
        for (operation, mut undo) in core::mem::take(&mut self.0).into_iter().rev() {
            if operation.verb == Verb::Truncate && operation.time <= time {
                size.get_or_insert(undo.offset);
                smallest = smallest.min(undo.offset);
                continue;
            }
            if let Some(size) = size {
                if undo.offset >= smallest {
                    continue;
                }
                undo.shorten(smallest - undo.offset);
                undo.size = size;
            }
            self.0.push_front((operation, undo));
        }
    }

    /// As [`Log::lose`], but a part of the first lost write may survive.
    pub(crate) fn lose_or_tear(&mut self, now: u64, loss: Loss, random: &mut Random) -> Vec<Change<Content>> {
        let mut lost = self.lose(now, loss, random);
        if let Some((_, first)) = lost.first_mut().filter(|_| loss == Loss::Part) {
            first.tear(random);
        }
        lost
    }
}
