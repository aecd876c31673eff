//! Records semaphore events (waits, acquisitions and releases of permits) for the tracked tokio `Semaphore`, and for
//! `Notify`, which the trace models as a semaphore.

use std::panic::Location;

use peerscope_format::vocabulary::Kind;

use super::super::wait::Wait;
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort};
use crate::tracking::seen::Seen;

/// The recording state of a semaphore.
#[derive(Debug)]
pub(super) struct Permits {
    identity: Identity,
    /// The initial number of permits.
    first: usize,
}

impl Permits {
    /// Creates the state, with the caller's line as the semaphore's origin.
    #[track_caller]
    pub(super) const fn new(name: Name, first: usize) -> Self {
        Permits { identity: Identity::new(Sort::Semaphore, name), first }
    }

    fn id(&self, seen: Seen) -> u64 {
        self.identity.id(seen, |made, id, name| {
            static NEW: Site = Site::primitive(Kind::SemNew, &["sem", "name", "permits"]);
            made.record(&NEW, &(id, name, self.first as i64));
        })
    }

    /// Records that something outside the trace can end waits on it.
    pub(super) fn mark_external(&self) {
        static NEW: Site = Site::extended(Kind::SemNew, &["sem", "name", "external"]);
        if let Some(seen) = Seen::at(self.identity.made_at()) {
            seen.record(&NEW, &(self.id(seen), self.identity.id_and_name(seen).1, true));
        }
    }

    /// Records that the task is about to wait for `n` permits.
    #[cold]
    pub(super) fn waits(&self, seen: Seen, n: usize) {
        static WAIT: Site = Site::primitive(Kind::SemWait, &["sem", "n"]);
        seen.record(&WAIT, &(self.id(seen), n as i64));
    }

    /// Records that the task has acquired `n` permits. Returns whether the filter accepted the event.
    #[inline]
    pub(super) fn acquired(&self, seen: Seen, n: usize) -> bool {
        static ACQUIRE: Site = Site::primitive(Kind::SemAcquire, &["sem", "n"]);
        seen.record(&ACQUIRE, &(self.id(seen), n as i64));
        seen.was_recorded(&ACQUIRE)
    }

    /// Records a failed acquisition. `outcome` is `closed`, `busy` or `cancelled`.
    #[cold]
    pub(super) fn refused(&self, seen: Seen, n: usize, outcome: &str) {
        static REFUSED: Site = Site::primitive(Kind::SemAcquire, &["sem", "n", "outcome"]);
        seen.record(&REFUSED, &(self.id(seen), n as i64, outcome));
    }

    /// Records that `n` new permits are added.
    #[inline]
    pub(super) fn released(&self, seen: Seen, n: usize) {
        seen.record(&RELEASE, &(self.id(seen), n as i64));
    }

    /// Records the release of `n` permits whose acquisition was recorded.
    #[inline]
    fn given_back(&self, seen: Seen, n: usize) {
        seen.record_end(&RELEASE, &(self.id(seen), n as i64));
    }
}

static RELEASE: Site = Site::primitive(Kind::SemRelease, &["sem", "n"]);

/// An acquisition of permits that is in progress.
pub(super) struct Taking<'a> {
    pub(super) permits: &'a Permits,
    pub(super) n: usize,
}

impl Wait for Taking<'_> {
    fn begins(&mut self, seen: Seen) {
        self.permits.waits(seen, self.n);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.permits.refused(seen, self.n, "cancelled");
    }
}

/// The part of a permit that records the release on drop. A wrapper must declare it before the original permit.
#[derive(Debug)]
pub(super) struct Taken<'a> {
    permits: &'a Permits,
    n: usize,
    /// The line that acquired it, if that was recorded.
    caller: Option<&'static Location<'static>>,
}

impl<'a> Taken<'a> {
    /// Creates the state for `n` permits that were just acquired.
    #[inline]
    pub(super) fn new(permits: &'a Permits, n: usize, seen: Option<Seen>) -> Self {
        let seen = seen.filter(|seen| permits.acquired(*seen, n));
        Taken { permits, n, caller: seen.map(|seen| seen.caller) }
    }

    /// Forgets the permits. This is recorded as a release of 0 permits.
    pub(super) fn forget(mut self) {
        if let Some(seen) = self.caller.and_then(Seen::at) {
            self.permits.given_back(seen, 0);
        }
        self.n = 0;
    }

    /// Adds the permits of `other`, so that all are released together.
    pub(super) fn merge(&mut self, mut other: Self) {
        self.n += std::mem::take(&mut other.n);
    }

    /// Splits off `n` of the permits.
    pub(super) fn split(&mut self, n: usize) -> Self {
        self.n -= n;
        Taken { permits: self.permits, n, caller: self.caller }
    }
}

impl Drop for Taken<'_> {
    #[inline]
    fn drop(&mut self) {
        if let Some(seen) = self.caller.and_then(Seen::at)
            && self.n > 0
        {
            self.permits.given_back(seen, self.n);
        }
    }
}
