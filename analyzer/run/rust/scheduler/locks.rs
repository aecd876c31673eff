//! Infers who holds which lock from atomic operations, without knowing how a lock works.
//!
//! The first atomic operation of a call such as `Mutex::lock` is on the lock itself, and a thread that has left the call
//! holds the lock. Any other call that lowers the value of a held lock releases it. A wrong guess must lose a hold and
//! never add one, because a hold can be reported as part of a deadlock.

#![forbid(unsafe_code)]

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::protocol::Operation;
use crate::queue::ThreadId;
use crate::stack::Site;

/// A call in which a thread acquires a lock. Waiting on a condition variable is one too.
pub(crate) struct Call {
    /// Its first step.
    pub(crate) site: Site,
    /// For a condition variable, the lock that the call has released.
    pub(crate) lock: Option<usize>,
    pub(crate) has_written: bool,
    pub(crate) has_timed_out: bool,
}

impl Call {
    /// The call that begins with a step at `site`, which accesses `address` if it is an atomic operation.
    pub(crate) fn begin(site: Site, address: Option<usize>) -> Option<Call> {
        let lock = match site.place.operation {
            _ if site.place.line == 0 || site.place.is_tracked => return None,
            Operation::Lock | Operation::TryLock | Operation::Read | Operation::TryRead => Some(address?),
            Operation::Wait => None,
            _ => return None,
        };
        Some(Call { site, lock, has_written: false, has_timed_out: false })
    }

    /// Whether a step at `site` is part of this call. Reaching the first step again begins the next call of a loop.
    pub(crate) fn includes(&self, site: &Site) -> bool {
        let (own, other) = (self.site.place, site.place);
        (own.line, own.column, own.operation) == (other.line, other.column, other.operation)
            && self.site.path != site.path
    }

    pub(crate) fn is_shared(&self) -> bool {
        matches!(self.site.place.operation, Operation::Read | Operation::TryRead)
    }

    /// The lock, if blocking in this call means waiting for it.
    pub(crate) fn awaited(&self) -> Option<usize> {
        self.lock.filter(|_| self.site.place.operation != Operation::Wait)
    }

    pub(crate) fn has_failed(&self) -> bool {
        let may_fail = matches!(self.site.place.operation, Operation::TryLock | Operation::TryRead);
        may_fail && (self.has_timed_out || !self.has_written)
    }
}

/// Whether a step at `site` may order its thread after another in a way that the records of locks do not show.
pub(crate) fn may_synchronize(site: &Site) -> bool {
    match site.place.operation {
        Operation::Lock | Operation::TryLock | Operation::Read | Operation::TryRead => false,
        // A drop releases a guard or a reference. Without a line of the user's, `std` is starting or ending the thread.
        Operation::Plain => site.place.line != 0 && !site.place.is_drop,
        _ => true,
    }
}

#[derive(Clone, Copy)]
pub(crate) struct Hold {
    pub(crate) thread: ThreadId,
    pub(crate) is_shared: bool,
    pub(crate) site: Site,
}

/// The holds of each lock that has any, by its address.
#[derive(Default)]
pub(crate) struct Holds(BTreeMap<usize, Vec<Hold>>);

impl Holds {
    pub(crate) fn of(&self, lock: usize) -> &[Hold] {
        self.0.get(&lock).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn all(&self) -> Vec<(usize, Hold)> {
        self.0.iter().flat_map(|(lock, holds)| holds.iter().map(|hold| (*lock, *hold))).collect()
    }

    /// Returns the holds that this one contradicts. Their release was missed, or their lock is gone.
    pub(crate) fn acquire(&mut self, lock: usize, new: Hold) -> Vec<Hold> {
        let holds = self.0.entry(lock).or_default();
        let is_compatible = holds.first().is_none_or(|old| old.is_shared && new.is_shared);
        let stale = if is_compatible { Vec::new() } else { core::mem::take(holds) };
        holds.push(new);
        stale
    }

    /// Ends the hold of `thread`, or else another, because a guard can be sent. Returns whose it was.
    pub(crate) fn release(&mut self, lock: usize, thread: ThreadId) -> Option<ThreadId> {
        let holds = self.0.get_mut(&lock)?;
        let hold = holds.remove(holds.iter().position(|hold| hold.thread == thread).unwrap_or(0));
        if holds.is_empty() {
            self.0.remove(&lock);
        }
        Some(hold.thread)
    }
}
