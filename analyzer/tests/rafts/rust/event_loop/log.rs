//! A log without a dummy entry.

use crate::proto::raftpb::LogEntry;

#[derive(Clone, Debug, Default)]
pub struct Log {
    entries: Vec<LogEntry>,
    /// The number of entries that the snapshot replaces.
    pub offset: u64,
    pub snapshot_term: u64,
}
labcodec::message!(Log: entries, offset, snapshot_term);

impl Log {
    pub fn last_index(&self) -> u64 {
        self.offset + self.entries.len() as u64
    }

    pub fn last_term(&self) -> u64 {
        self.entries.last().map_or(self.snapshot_term, |entry| entry.term)
    }

    pub fn get(&self, index: u64) -> Option<&LogEntry> {
        self.entries.get(index.checked_sub(self.offset + 1)? as usize)
    }

    pub fn term(&self, index: u64) -> Option<u64> {
        if index == self.offset {
            return Some(self.snapshot_term);
        }
        self.get(index).map(|entry| entry.term)
    }

    pub fn after(&self, index: u64) -> &[LogEntry] {
        &self.entries[(index - self.offset) as usize..]
    }

    pub fn push(&mut self, entry: LogEntry) {
        self.entries.push(entry);
    }

    /// Stores `entries` after `prev`, and truncates the log at the first conflict.
    pub fn merge(&mut self, prev: u64, entries: Vec<LogEntry>) {
        for (index, entry) in (prev + 1..).zip(entries) {
            if index > self.offset && self.term(index) != Some(entry.term) {
                self.entries.truncate((index - self.offset - 1) as usize);
                self.entries.push(entry);
            }
        }
    }

    pub fn compact(&mut self, index: u64, term: u64) {
        if self.term(index) == Some(term) {
            self.entries.drain(..(index - self.offset) as usize);
        } else {
            self.entries.clear();
        }
        self.offset = index;
        self.snapshot_term = term;
    }
}
