//! Follows an acknowledged write that a read lacks: who acknowledged it, who stored it, and where it was removed.
//!
//! These facts decide the [`Fate`] of the write. `entries` finds the log entries of a call, and `text` describes the result.

mod entries;
#[cfg(test)]
mod tests;
mod text;

use peerscope_trace::model::{EventId, PeerId};

pub(crate) use self::entries::{Call, server_of};

use crate::facts::{EntryHistory, Facts};
use crate::nodes;

/// Why a read lacks a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// It was acknowledged without being committed.
    AcknowledgedEarly,
    /// It was committed, and then removed from the cluster's log.
    Lost,
    /// It is committed, but the peer that answers has not caught up, long after the last fault.
    ReplicaLags,
    /// The peer that answers has not asked a majority.
    ReadIsStale,
}

/// The read that lacks the write.
#[derive(Clone, Copy)]
pub(crate) enum Read {
    Call(Call),
    /// The final check of a scenario has kept asking this peer until this event.
    Check(PeerId, EventId),
}

impl Read {
    fn server(self) -> PeerId {
        match self {
            Read::Call(call) => call.server,
            Read::Check(peer, _) => peer,
        }
    }

    fn span(self) -> (EventId, EventId) {
        match self {
            Read::Call(call) => (call.begin, call.end),
            Read::Check(_, end) => (end, end),
        }
    }
}

/// What has become of a write by the end of a read.
pub(crate) struct History {
    write: Call,
    read: Read,
    /// Known only for a Raft that records its log.
    stored: Option<EntryHistory>,
    pub(crate) fate: Option<Fate>,
}

impl History {
    pub(crate) fn of(facts: &Facts<'_>, write: Call, read: Read) -> History {
        let follow = |entry| EntryHistory::until(facts, entry, read.span().1);
        let mut attempts = Vec::from_iter(entries::of(facts, write).into_iter().map(follow));
        // A retry makes another entry, and any that is committed justifies the acknowledgement.
        attempts.retain(|it| it.commit.is_some() || it.entry.peer == write.server);
        let stored = attempts.into_iter().max_by_key(|it| (it.commit.is_some(), !it.shows_commits));
        let mut history = History { write, read, stored, fate: None };
        history.fate = match &history.stored {
            Some(stored) if stored.shows_commits => history.fate_by_log(facts, stored),
            _ => history.fate_by_partitions(facts),
        };
        history
    }

    /// Whether the log entry of the write is known.
    pub(crate) fn has_entry(&self) -> bool {
        self.stored.is_some()
    }

    fn fate_by_log(&self, facts: &Facts<'_>, stored: &EntryHistory) -> Option<Fate> {
        if stored.commit.is_none_or(|commit| commit > self.read.span().0) {
            return Some(Fate::AcknowledgedEarly);
        }
        if stored.rival_commit.is_some() || stored.copies().iter().all(|(_, removal)| removal.is_some()) {
            return Some(Fate::Lost);
        }
        let is_behind = self.reader_position(facts)?.1 < stored.entry.index;
        match self.read {
            Read::Check(..) if is_behind => Some(Fate::ReplicaLags),
            Read::Call(read) if is_behind && entries::has_none(facts, read) => Some(Fate::ReadIsStale),
            _ => None,
        }
    }

    /// A peer that has been cut off since a call began cannot have had a majority's answer about it.
    fn fate_by_partitions(&self, facts: &Facts<'_>) -> Option<Fate> {
        let is_cut_off_since_write = |call: Call| {
            nodes::partition_of(facts.trace(), call.server, call.end).is_some_and(|fault| fault < self.write.begin)
        };
        match self.read {
            _ if is_cut_off_since_write(self.write) => Some(Fate::AcknowledgedEarly),
            Read::Call(read) if is_cut_off_since_write(read) => Some(Fate::ReadIsStale),
            _ => None,
        }
    }

    /// How far the peer that answers has come in its log, with a verb for that.
    fn reader_position(&self, facts: &Facts<'_>) -> Option<(&'static str, u64)> {
        let state = facts.timeline().state(self.read.server(), self.read.span().1);
        state.applied.map(|index| ("applied", index)).or(state.commit.map(|index| ("committed", index)))
    }
}
