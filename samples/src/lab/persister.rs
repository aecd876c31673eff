//! The simulated disk of a peer in the Raft lab. It holds Raft's persistent state, which survives a crash of the peer.

use super::rpc::{Entry, Snapshot};
use std::sync::Mutex;

/// The state that the paper's Figure 2 calls persistent.
#[derive(Clone, Debug, Default)]
pub struct Durable {
    /// The latest term that the peer has seen.
    pub current_term: u64,
    /// The candidate that got the peer's vote in that term.
    pub voted_for: Option<usize>,
    /// The snapshot that replaces the start of the log.
    pub snapshot: Snapshot,
    /// The log entries after the snapshot.
    pub entries: Vec<Entry>,
}

/// One peer's disk. The cluster keeps it while the peer is down.
#[derive(Debug, Default)]
pub struct Persister {
    disk: Mutex<Durable>,
}

impl Persister {
    /// Replaces what is on the disk.
    pub fn save(&self, durable: Durable) {
        *self.disk.lock().unwrap() = durable;
    }

    /// Returns the state on the disk, which is empty for a new peer.
    pub fn load(&self) -> Durable {
        self.disk.lock().unwrap().clone()
    }
}
