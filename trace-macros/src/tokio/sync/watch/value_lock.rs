//! Records the read-write lock that tokio keeps around the value of a watch channel.
//!
//! Tokio offers no non-blocking access to that lock. So this module counts its readers and writers, to decide whether
//! an acquisition may have to wait.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};

use crate::tracking::identity::Name;
use crate::tracking::lock::{Held, Lock, Mode};
use crate::tracking::seen::Seen;

/// On Linux, both std's lock and parking_lot's queue readers after a waiting writer.
const POLICY: &str = if cfg!(target_os = "linux") { "writer-first" } else { "unknown" };

/// The lock of one channel, shared by all its ends.
#[derive(Clone)]
pub(super) struct ValueLock(Arc<State>);

struct State {
    lock: AssertUnwindSafe<Lock>,
    /// The tasks that hold the lock or are acquiring it.
    readers: AtomicUsize,
    writers: AtomicUsize,
}

impl ValueLock {
    #[track_caller]
    pub(super) fn new<T>(name: Name) -> Self {
        let lock = AssertUnwindSafe(Lock::read_write(name, POLICY).protecting::<T>());
        ValueLock(Arc::new(State { lock, readers: AtomicUsize::new(0), writers: AtomicUsize::new(0) }))
    }

    /// Called right before tokio acquires the lock.
    pub(super) fn request(&self, seen: Option<Seen>, mode: Mode) -> Request<'_> {
        let request = self.enter(seen, mode);
        if let Some(seen) = seen {
            let writers = self.0.writers.load(SeqCst);
            let is_busy =
                if mode == Mode::Shared { writers > 0 } else { writers > 1 || self.0.readers.load(SeqCst) > 0 };
            if is_busy {
                self.0.lock.waits(seen, mode);
            }
        }
        request
    }

    /// As [`ValueLock::request`], for a lock that tokio has already acquired.
    pub(super) fn enter(&self, seen: Option<Seen>, mode: Mode) -> Request<'_> {
        let users = seen.map(|_| if mode == Mode::Shared { &self.0.readers } else { &self.0.writers });
        if let Some(users) = users {
            users.fetch_add(1, SeqCst);
        }
        Request { lock: &self.0.lock, seen, mode, users }
    }
}

/// One counted user of the lock.
pub(super) struct Request<'a> {
    lock: &'a Lock,
    seen: Option<Seen>,
    mode: Mode,
    users: Option<&'a AtomicUsize>,
}

impl<'a> Request<'a> {
    /// Records the acquisition. The result must be dropped before tokio releases the lock.
    pub(super) fn granted(&self) -> Held<'a> {
        self.lock.acquired(self.seen, self.mode, None)
    }
}

impl Drop for Request<'_> {
    fn drop(&mut self) {
        if let Some(users) = self.users {
            users.fetch_sub(1, SeqCst);
        }
    }
}
