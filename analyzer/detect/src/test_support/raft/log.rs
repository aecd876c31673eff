//! The data of a peer in the simulated Raft cluster that tests use: its log entries, snapshot and membership, and the
//! key/value store to which entries are applied.

use std::collections::{BTreeMap, BTreeSet};

/// The voters of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Config {
    pub(super) voters: BTreeSet<usize>,
    /// During a membership change, the new voters.
    pub(super) joint: Option<BTreeSet<usize>>,
}

impl Config {
    /// Whether the voters for which `agrees` is true form a quorum. A majority may be short by `spared` voters.
    pub(super) fn agree(&self, spared: usize, agrees: impl Fn(usize) -> bool) -> bool {
        let majority = |voters: &BTreeSet<usize>| {
            (voters.iter().filter(|voter| agrees(**voter)).count() + spared) * 2 > voters.len()
        };
        majority(&self.voters) && self.joint.as_ref().is_none_or(majority)
    }

    /// All old and new voters.
    pub(super) fn members(&self) -> BTreeSet<usize> {
        self.voters.iter().chain(self.joint.iter().flatten()).copied().collect()
    }
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Request {
    pub(super) client: usize,
    /// The client's request number, which a retry keeps.
    pub(super) number: u64,
    pub(super) key: usize,
    pub(super) what: What,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum What {
    Get,
    Put(String),
    Append(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Content {
    /// The no-op entry with which a new leader begins its term.
    Nothing,
    Request(Request),
    Config(Config),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Entry {
    pub(super) term: u64,
    pub(super) content: Content,
}

impl Entry {
    /// The digest of its content in the trace.
    pub(super) fn digest(&self) -> String {
        match &self.content {
            Content::Nothing => format!("begin {}", self.term),
            Content::Request(request) => format!("{}.{}", request.client, request.number),
            Content::Config(config) => format!("{:?} {:?}", config.voters, config.joint),
        }
    }
}

/// The key/value state machine. It keeps the last response to each client, so that a retry is not executed again.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Store {
    texts: BTreeMap<usize, String>,
    sessions: BTreeMap<usize, (u64, String)>,
}

impl Store {
    /// Applies the entry. Returns `false` if it is a duplicate or not a client request.
    pub(super) fn apply(&mut self, entry: &Entry) -> bool {
        let Content::Request(request) = &entry.content else { return false };
        if self.sessions.get(&request.client).is_some_and(|(last, _)| *last >= request.number) {
            return false;
        }
        let text = self.texts.entry(request.key).or_default();
        let answer = match &request.what {
            What::Get => text.clone(),
            What::Put(value) => {
                text.clone_from(value);
                String::new()
            }
            What::Append(value) => {
                text.push_str(value);
                String::new()
            }
        };
        self.sessions.insert(request.client, (request.number, answer));
        true
    }

    /// The response to a request that has been executed.
    pub(super) fn answer(&self, request: &Request) -> Option<&str> {
        let (number, answer) = self.sessions.get(&request.client)?;
        (*number == request.number).then_some(answer)
    }

    pub(super) fn read(&self, key: usize) -> String {
        self.texts.get(&key).cloned().unwrap_or_default()
    }
}

/// The state after all entries up to an index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Snapshot {
    pub(super) index: u64,
    pub(super) term: u64,
    pub(super) config: Config,
    pub(super) store: Store,
}

/// A snapshot and the entries after it. Log indexes start at 1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Log {
    pub(super) snapshot: Snapshot,
    pub(super) entries: Vec<Entry>,
}

impl Log {
    pub(super) fn last(&self) -> u64 {
        self.snapshot.index + self.entries.len() as u64
    }

    pub(super) fn entry(&self, index: u64) -> Option<&Entry> {
        self.entries.get(index.checked_sub(self.snapshot.index + 1)? as usize)
    }

    pub(super) fn term(&self, index: u64) -> Option<u64> {
        if index == self.snapshot.index { Some(self.snapshot.term) } else { Some(self.entry(index)?.term) }
    }

    /// The term and index of the last entry. The log with the greater pair is more up to date.
    pub(super) fn end(&self) -> (u64, u64) {
        (self.term(self.last()).unwrap_or(0), self.last())
    }

    /// The membership in force: the last in the log, committed or not.
    pub(super) fn config(&self) -> &Config {
        let configs = self.entries.iter().rev().filter_map(|entry| match &entry.content {
            Content::Config(config) => Some(config),
            _ => None,
        });
        configs.into_iter().next().unwrap_or(&self.snapshot.config)
    }

    /// Removes the entry at `from` and all later ones.
    pub(super) fn truncate(&mut self, from: u64) {
        self.entries.truncate((from - self.snapshot.index - 1) as usize);
    }

    /// Replaces the entries up to the snapshot's index with the snapshot.
    pub(super) fn compact(&mut self, snapshot: Snapshot) {
        let gone = (snapshot.index - self.snapshot.index).min(self.entries.len() as u64);
        self.entries.drain(..gone as usize);
        self.snapshot = snapshot;
    }
}
