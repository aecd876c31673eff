//! Records waits, notifications and wakeups for all tracked condition variables, whichever library implements them.
//!
//! It counts the waiters and numbers the notifications, so that a wakeup can name the notification that caused it.
//!
//! The trace format requires this order of events: the wait (while the task still holds the lock), the lock's release,
//! the wakeup (once the task holds the lock again), and the lock's acquisition.

use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::vocabulary::Kind;

use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort};
use crate::tracking::lock::{Lock, Mode};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

/// The unit of the count of started notifications in [`Condition::notifies`].
const BEGUN: u64 = 1 << NOTIFYING_BITS;
/// The number of low bits, which count the notifications in progress.
const NOTIFYING_BITS: u32 = 20;

/// A condition variable in the trace.
#[derive(Debug)]
pub(crate) struct Condition {
    identity: Identity,
    /// The number of tasks that are waiting.
    waiting: AtomicU64,
    /// The number of notifications started, above [`NOTIFYING_BITS`] bits that count those still in progress.
    notifies: AtomicU64,
}

impl Condition {
    /// Creates a condition variable, with the caller's line as its origin.
    #[track_caller]
    pub(crate) const fn new(name: Name) -> Self {
        let identity = Identity::new(Sort::Condition, name);
        Condition { identity, waiting: AtomicU64::new(0), notifies: AtomicU64::new(0) }
    }

    /// Records that something outside the trace can end waits on it.
    pub(crate) fn mark_external(&self) {
        static NEW: Site = Site::extended(Kind::CondNew, &["cond", "name", "external"]);
        if let Some(seen) = Seen::at(self.identity.made_at()) {
            seen.record(&NEW, &(self.id(seen), self.identity.id_and_name(seen).1, true));
        }
    }

    /// Calls `wait` and records it. `wait` releases `lock`, which the task holds exclusively, and acquires it again.
    /// From its result, `ended` extracts whether the wait timed out and whether the lock is poisoned.
    pub(crate) fn wait<R>(
        &self,
        seen: Option<Seen>,
        lock: &Lock,
        wait: impl FnOnce() -> R,
        ended: impl FnOnce(&R) -> (bool, bool),
    ) -> R {
        provoke::delay(seen, Point::Sync);
        let waiting = self.waits(seen, lock);
        lock.let_go(Mode::Exclusive);
        let result = wait();
        let (timed_out, is_poisoned) = ended(&result);
        waiting.wakes(seen, timed_out);
        if let Some(seen) = seen {
            // Reacquiring the lock has no timeout, even if the wait had one.
            lock.taken(seen, Mode::Exclusive, is_poisoned, None);
        }
        result
    }

    /// Records that the task is about to release `lock` and block.
    fn waits<'a>(&'a self, seen: Option<Seen>, lock: &'a Lock) -> Waiting<'a> {
        static WAIT: Site = Site::primitive(Kind::CondWait, &["cond", "lock", "thread", "alone", "for"]);
        // Count the waiter even while recording is off, because recording may start later.
        self.waiting.fetch_add(1, Ordering::Relaxed);
        if let Some(seen) = seen {
            let (id, lock) = (self.id(seen), lock.id(seen));
            seen.record(&WAIT, &(id, lock, task::blocks(), task::is_alone(), task::limit()));
        }
        let notifies = self.notifies.load(Ordering::Relaxed);
        // A notification that is in progress may or may not wake this wait.
        let quiet = notifies.is_multiple_of(BEGUN);
        Waiting { condition: self, lock, notified_before: quiet.then_some(notifies / BEGUN) }
    }

    /// Records that one waiter, or all, are about to be notified. Drop the result once that is done.
    pub(crate) fn notifies(&self, seen: Option<Seen>, all: bool) -> Notifying<'_> {
        static NOTIFY: Site = Site::primitive(Kind::CondNotify, &["cond", "all", "waiters", "seq"]);
        provoke::delay(seen, Point::Sync);
        let seq = self.notifies.fetch_add(BEGUN + 1, Ordering::Relaxed) / BEGUN + 1;
        if let Some(seen) = seen {
            let waiters = self.waiting.load(Ordering::Relaxed);
            seen.record(&NOTIFY, &(self.id(seen), all, waiters, seq));
        }
        Notifying { condition: self }
    }

    fn id(&self, seen: Seen) -> u64 {
        self.identity.id(seen, |made, id, name| {
            static NEW: Site = Site::primitive(Kind::CondNew, &["cond", "name"]);
            made.record(&NEW, &(id, name));
        })
    }
}

/// A guard that counts a task as waiting until it is dropped.
#[derive(Debug)]
struct Waiting<'a> {
    condition: &'a Condition,
    lock: &'a Lock,
    /// The number of notifications before the wait, unless one was in progress.
    notified_before: Option<u64>,
}

impl Waiting<'_> {
    /// Records the wakeup, once the task holds the lock again. The event names the notification that caused it only if
    /// exactly one has happened since the wait began.
    fn wakes(self, seen: Option<Seen>, timed_out: bool) {
        static WAKE: Site = Site::primitive(Kind::CondWake, &["cond", "lock"]);
        static WOKEN_BY: Site = Site::primitive(Kind::CondWake, &["cond", "lock", "seq"]);
        static TIMEOUT: Site = Site::primitive(Kind::CondWake, &["cond", "lock"]).with(&[("outcome", "timeout")]);
        let Some(seen) = seen else { return };
        let (id, lock) = (self.condition.id(seen), self.lock.id(seen));
        let notified = self.condition.notifies.load(Ordering::Relaxed) / BEGUN;
        match self.notified_before {
            _ if timed_out => seen.record(&TIMEOUT, &(id, lock)),
            Some(before) if notified == before + 1 => seen.record(&WOKEN_BY, &(id, lock, notified)),
            _ => seen.record(&WAKE, &(id, lock)),
        }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.condition.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}

/// A guard that counts a notification as in progress.
#[derive(Debug)]
pub(crate) struct Notifying<'a> {
    condition: &'a Condition,
}

impl Drop for Notifying<'_> {
    fn drop(&mut self) {
        self.condition.notifies.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_that_begins_during_a_notification_is_not_linked_to_a_later_one() {
        let (condition, lock) = (Condition::new(Name::Given("condition")), Lock::mutex(Name::Given("lock")));
        let early = condition.notifies(None, false);
        assert_eq!(condition.waits(None, &lock).notified_before, None, "it may or may not wake this wait");
        drop(early);
        assert_eq!(condition.waits(None, &lock).notified_before, Some(1));
        let (one, other) = (condition.notifies(None, false), condition.notifies(None, true));
        drop(one);
        assert_eq!(condition.waits(None, &lock).notified_before, None);
        drop(other);
        assert_eq!(condition.waits(None, &lock).notified_before, Some(3));
        assert_eq!(condition.waiting.load(Ordering::Relaxed), 0, "no waiter is left");
    }
}
