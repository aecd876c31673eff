//! Generates ids for RPCs and messages, by which the analyzer matches a send to its receive.
//!
//! An id must be unique across all processes of a run, so it combines a random per-process prefix with a counter.

use std::collections::hash_map::RandomState;
use std::fmt;
use std::hash::{BuildHasher, Hasher as _};
use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::varint::Sink;

use crate::recording::arg::{Arg, Layout, RpcId};
use crate::recording::globals::RPC_PREFIX;

/// The id of an RPC or a message, to be sent with it.
///
/// The last nine decimal digits are a per-process counter that starts at 1. The leading digits are random for each
/// process, because a run can span several.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Id(u64);

/// The number of ids per process. Further ids overlap with the next prefix.
const OF_A_PROCESS: u64 = 1_000_000_000;
/// The exclusive upper bound of the random prefix, which is at least 1.
const PROCESSES: u64 = 1_000_000;

impl Id {
    /// Allocates an id.
    #[expect(clippy::new_without_default, reason = "each is another")]
    pub fn new() -> Self {
        static NEXT: AtomicU64 = AtomicU64::new(1);
        let process = match RPC_PREFIX.load(Ordering::Relaxed) {
            0 => {
                let drawn = 1 + RandomState::new().build_hasher().finish() % (PROCESSES - 1);
                // If another thread has set the prefix first, use its value.
                RPC_PREFIX.compare_exchange(0, drawn, Ordering::Relaxed, Ordering::Relaxed).err().unwrap_or(drawn)
            }
            known => known,
        };
        Id(process * OF_A_PROCESS + NEXT.fetch_add(1, Ordering::Relaxed))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

/// Restores an id that was received in a message.
impl From<u64> for Id {
    fn from(number: u64) -> Self {
        Id(number)
    }
}

impl From<Id> for u64 {
    fn from(id: Id) -> Self {
        id.0
    }
}

impl From<Id> for RpcId {
    fn from(id: Id) -> Self {
        RpcId::Number(id.0)
    }
}

impl From<&Id> for RpcId {
    fn from(id: &Id) -> Self {
        RpcId::Number(id.0)
    }
}

impl crate::recording::arg::Sealed for Id {}

impl Arg for Id {
    const LAYOUT: Layout = Layout::U64;
    fn max_len(&self) -> usize {
        self.0.max_len()
    }
    fn put(&self, sink: &mut impl Sink) {
        self.0.put(sink);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_count_up_and_share_the_process_prefix() {
        let (one, other) = (u64::from(Id::new()), u64::from(Id::new()));
        assert!(one < other && one / OF_A_PROCESS == other / OF_A_PROCESS);
        assert!((1..PROCESSES).contains(&(one / OF_A_PROCESS)));
    }
}
