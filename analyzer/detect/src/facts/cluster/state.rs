//! Plain data types for a table of one Raft group's state at one event of a trace.
//!
//! Each row is a peer, with its role, term, vote and indexes. Each column is a log index or a folded range of indexes.
//! The `state` command, the HTML report and the viewer all display this table.

use peerscope_trace::model::{Ending, EventId, PeerId, PeerScope};

use crate::facts::Entry;

/// The peers of one Raft group just after an event, with their logs side by side. Names are not escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterState {
    /// The event.
    pub event: EventId,
    /// The test and the Raft group.
    pub scope: PeerScope,
    /// One row per peer, ordered by id.
    pub rows: Vec<Row>,
    /// Consecutive ranges of indexes that cover all logs.
    pub columns: Vec<Column>,
    /// The row of the leader that [`Row::next_index`] and [`Row::match_index`] belong to.
    pub leader: Option<usize>,
    /// The lowest index at which two logs hold different entries. A log that is only shorter does not diverge.
    pub divergence: Option<u64>,
    /// The indexes that the finding or event is about. Like the divergence, they are never folded.
    pub focus: Vec<u64>,
}

/// One peer. `None` means that the value has not been recorded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The peer.
    pub peer: PeerId,
    /// Its display name.
    pub name: String,
    /// `stopped`, `disconnected` or `partitioned`; `None` if it is none of these.
    pub fault: Option<&'static str>,
    /// The end of its process, if that is why it is stopped.
    pub ending: Option<Ending>,
    /// Whether events of it may be missing by then, so that its values are only the last that were read.
    pub is_uncertain: bool,
    /// Its role.
    pub role: Option<String>,
    /// `currentTerm`.
    pub term: Option<u64>,
    /// The id of the peer that it voted for in that term.
    pub vote: Option<String>,
    /// The index of its last entry.
    pub last_index: Option<u64>,
    /// The last index that its snapshot covers.
    pub snapshot: Option<u64>,
    /// `commitIndex`.
    pub commit: Option<u64>,
    /// `lastApplied`.
    pub applied: Option<u64>,
    /// The leader's `nextIndex` for this peer.
    pub next_index: Option<u64>,
    /// The leader's `matchIndex` for this peer.
    pub match_index: Option<u64>,
    /// What it last persisted.
    pub persisted: Option<Persisted>,
    /// The entries in focus that it has removed from the end of its log.
    pub removed: Vec<Entry>,
    /// One cell per column.
    pub cells: Vec<Cell>,
}

/// A peer's durable state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Persisted {
    /// `currentTerm`.
    pub term: Option<u64>,
    /// The id in `votedFor`.
    pub vote: Option<String>,
    /// The index of the last entry.
    pub last_index: Option<u64>,
    /// Whether one of these differs from the row's current term, vote or last index.
    pub is_stale: bool,
}

/// One log index, or a folded range of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Column {
    /// The first index.
    pub first: u64,
    /// The last index, inclusive.
    pub last: u64,
    /// The number of characters that fit its label and those of its cells, plus one for spacing.
    pub width: usize,
}

/// What a log holds in a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cell {
    /// The log ends before the column.
    Absent,
    /// The trace does not show it.
    Unknown,
    /// The snapshot that this event took or installed covers the column.
    Snapshot(EventId),
    /// The first and last entry in the column, which are the same unless it is folded.
    Entries(Entry, Entry),
}

impl ClusterState {
    /// Whether any row is uncertain.
    pub fn is_uncertain(&self) -> bool {
        self.rows.iter().any(|row| row.is_uncertain)
    }

    /// Whether the entries at the divergence have the same term, so that only their commands differ.
    pub fn diverges_within_term(&self) -> bool {
        self.columns.iter().position(|column| Some(column.first) == self.divergence).is_some_and(|column| {
            let terms = || self.rows.iter().filter_map(|row| row.cells[column].terms()[0]);
            terms().min() == terms().max()
        })
    }
}

impl Column {
    /// Whether it stands for several indexes.
    pub fn is_folded(&self) -> bool {
        self.first < self.last
    }

    /// Whether `index` is in its range.
    pub fn contains(&self, index: u64) -> bool {
        (self.first..=self.last).contains(&index)
    }

    /// `7`, or `8-120` if it is folded.
    pub fn label(&self) -> String {
        if self.is_folded() { format!("{}-{}", self.first, self.last) } else { self.first.to_string() }
    }
}

impl Cell {
    /// The term (`3`), the first and last term (`3-7`), `S` for a snapshot, `?` if unknown, or nothing.
    pub fn label(&self) -> String {
        match self {
            Cell::Absent => String::new(),
            Cell::Unknown => "?".into(),
            Cell::Snapshot(_) => "S".into(),
            Cell::Entries(..) => {
                let [first, last] = self.terms().map(|term| term.map_or("?".into(), |term| term.to_string()));
                if first == last { first } else { format!("{first}-{last}") }
            }
        }
    }

    /// The terms of the first and last entry.
    pub fn terms(&self) -> [Option<u64>; 2] {
        let Cell::Entries(first, last) = self else { return [None; 2] };
        [first, last].map(|entry| entry.term.map(|term| term.0))
    }

    /// The event that wrote the snapshot or the first entry.
    pub fn written(&self) -> Option<EventId> {
        match self {
            Cell::Absent | Cell::Unknown => None,
            Cell::Snapshot(event) => Some(*event),
            Cell::Entries(first, _) => Some(first.event),
        }
    }
}

impl Row {
    /// The headings of [`Row::fields`].
    pub const HEADINGS: [&str; 9] = ["peer", "role", "term", "vote", "commit", "applied", "next", "match", "persisted"];

    /// The term, or `-` for none. It is followed by `?` if the row is uncertain.
    pub fn shown_term(&self, term: Option<u64>) -> String {
        match (term, self.is_uncertain) {
            (Some(term), false) => term.to_string(),
            (Some(term), true) => format!("{term}?"),
            (None, false) => "-".into(),
            (None, true) => "?".into(),
        }
    }

    /// The values beside the log, with `-` for none. The last is `TERM/VOTE/LAST INDEX`, followed by `*` if it is
    /// stale.
    pub fn fields(&self) -> [String; 9] {
        fn text(value: &Option<impl ToString>) -> String {
            value.as_ref().map_or("-".into(), ToString::to_string)
        }
        let persisted = self.persisted.as_ref().map(|disk| {
            let stale = if disk.is_stale { "*" } else { "" };
            format!("{}/{}/{}{stale}", text(&disk.term), text(&disk.vote), text(&disk.last_index))
        });
        let term = self.shown_term(self.term);
        let [commit, applied, next, matched] =
            [&self.commit, &self.applied, &self.next_index, &self.match_index].map(text);
        [self.name.clone(), text(&self.role), term, text(&self.vote), commit, applied, next, matched, text(&persisted)]
    }
}
