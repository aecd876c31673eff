//! State that a Raft peer's state tracker, which records changes, shares with its RPC transport.
//!
//! The transport learns whether the peer's state is locked and may have unrecorded changes, so that it can delay a
//! request until those are recorded. The tracker learns which requests have arrived, so that it can recognize a
//! repeated vote and recheck the log entries that an AppendEntries may have written.

use std::collections::{BTreeMap, VecDeque};
use std::ops::RangeInclusive;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use crate::recording::context::peer::{Peer, PeerId};

/// The activity of each incarnation, by scope number.
static ALL: Mutex<BTreeMap<u64, Weak<Activity>>> = Mutex::new(BTreeMap::new());

/// This bounds memory use. It is far more than the number of terms whose requests can wait for the lock at once.
const REMEMBERED_REQUESTS: usize = 256;

#[derive(Debug, Default)]
pub(super) struct Activity {
    /// Odd while the state is locked, and so may have unrecorded changes.
    change: AtomicU64,
    /// The sender and term of recent requests, newest first. `None` unless a transport reports them.
    requests: Mutex<Option<VecDeque<(PeerId, u64)>>>,
    /// The indexes that AppendEntries requests may have written, each with its RPC until the handler returns.
    appends: Mutex<VecDeque<(Option<u64>, RangeInclusive<u64>)>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Activity {
    pub(super) fn register(peer: &Peer) -> Arc<Self> {
        let (activity, mut all) = (Arc::default(), lock(&ALL));
        all.retain(|_, other| other.strong_count() > 0);
        all.insert(peer.scope().number(), Arc::downgrade(&activity));
        activity
    }

    pub(super) fn of(peer: &Peer) -> Option<Arc<Self>> {
        lock(&ALL).get(&peer.scope().number())?.upgrade()
    }

    pub(super) fn begin_change(&self) {
        self.change.fetch_or(1, SeqCst);
    }

    pub(super) fn end_change(&self) {
        self.change.store(self.change.load(SeqCst).next_multiple_of(2), SeqCst);
    }

    /// Identifies the change in progress.
    pub(super) fn change(&self) -> Option<u64> {
        Some(self.change.load(SeqCst)).filter(|change| change % 2 == 1)
    }

    pub(super) fn add_request(&self, from: PeerId, term: u64) {
        if self.has_request(&from, term) != Some(true) {
            let mut requests = lock(&self.requests);
            let requests = requests.get_or_insert_default();
            requests.push_front((from, term));
            requests.truncate(REMEMBERED_REQUESTS);
        }
    }

    /// Notes a request that carries `count` entries after `prev_index`, if it has any.
    pub(super) fn begin_append(&self, rpc: u64, prev_index: Option<u64>, count: Option<u64>) {
        let (Some(prev), Some(count @ 1..)) = (prev_index, count) else { return };
        let indexes = prev.saturating_add(1)..=prev.saturating_add(count);
        let mut appends = lock(&self.appends);
        appends.push_front((Some(rpc), indexes));
        appends.truncate(REMEMBERED_REQUESTS);
    }

    pub(super) fn end_append(&self, rpc: u64) {
        lock(&self.appends).iter_mut().for_each(|(open, _)| _ = open.take_if(|open| *open == rpc));
    }

    /// The indexes that requests may have written since the previous call.
    pub(super) fn take_appends(&self) -> Vec<RangeInclusive<u64>> {
        let mut appends = lock(&self.appends);
        let indexes = appends.iter().map(|(_, indexes)| indexes.clone()).collect();
        appends.retain(|(open, _)| open.is_some());
        indexes
    }

    pub(super) fn has_request(&self, from: &PeerId, term: u64) -> Option<bool> {
        Some(lock(&self.requests).as_ref()?.iter().any(|other| other.1 == term && other.0.as_id() == from.as_id()))
    }
}
