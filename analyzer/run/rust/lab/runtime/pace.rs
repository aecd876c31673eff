//! Slows down a sender that retries without a pause, and stops a storm of requests.
//!
//! A simulated network answers within microseconds, so such a loop would use most of the time of a search.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use crate::notes::{lock, note, now};
use crate::protocol::Kind;

/// A request that repeats the previous one within this time is a retry.
const RETRY_NS: u64 = 2_000_000;
const FREE_RETRIES: u32 = 3;
const LATENCY: Duration = Duration::from_millis(4);
/// A loop may try this many servers before it returns to the first.
const LONGEST_ROUND: u64 = 8;

/// A correct Raft of the labs needs a few hundred requests in this time, and a loop of retries is slowed down to 250.
const STORM_NS: u64 = 1_000_000_000;
const STORM_REQUESTS: usize = 3_000;

#[derive(Default)]
pub(crate) struct Retries {
    request: String,
    sent_at: u64,
    count: u32,
}

impl Retries {
    /// Returns how long this request takes to arrive.
    pub(crate) fn latency(&mut self, request: &str) -> Option<Duration> {
        let own_wait = if self.count > FREE_RETRIES { LONGEST_ROUND * LATENCY.as_nanos() as u64 } else { 0 };
        let is_retry = self.request == request && now() - self.sent_at < RETRY_NS + own_wait;
        self.count = if is_retry { self.count + 1 } else { 0 };
        self.sent_at = now();
        request.clone_into(&mut self.request);
        (self.count > FREE_RETRIES).then_some(LATENCY)
    }
}

/// Since when the requests of the peers are counted, and their number by site.
static REQUESTS: Mutex<(u64, BTreeMap<String, usize>)> = Mutex::new((0, BTreeMap::new()));

pub(crate) fn progress() {
    *lock(&REQUESTS) = (now(), BTreeMap::new());
}

/// Counts a request of a peer, and ends the process in a storm.
pub(crate) fn count(site: &str) {
    let mut requests = lock(&REQUESTS);
    if now() - requests.0 > STORM_NS {
        *requests = (now(), BTreeMap::new());
    }
    let ms = (now() - requests.0) / 1_000_000;
    let count = requests.1.entry(site.into()).or_default();
    *count += 1;
    if *count == STORM_REQUESTS {
        let why =
            format!("stopped for too many RPCs: this line sent {count} requests in {ms} ms, and no entry was applied");
        note(Kind::Storm, &[], &[site, &why]);
        std::process::exit(101);
    }
}
