//! Records the release of a lock whose guard can move to another thread, such as the guard of an async mutex.
//!
//! The data about the acquisition is stored in the guard itself ([`Held`]), so it is available wherever the guard is
//! dropped.

use super::{Lock, Mode};
use crate::recording::context::task;
use crate::recording::recorder::Hold;
use crate::tracking::seen::Seen;

impl Lock {
    /// Records that the task has acquired the lock. An `outcome` of `None` means success.
    #[inline(never)]
    pub(crate) fn acquired(&self, seen: Option<Seen>, mode: Mode, outcome: Option<&str>) -> Held<'_> {
        Held { lock: self, mode, hold: seen.and_then(|seen| self.begin(seen, mode, outcome, task::limit())) }
    }

    #[inline(never)]
    fn end_held(&self, hold: Hold, mode: Mode) {
        self.end(hold, mode);
    }
}

/// The part of a guard that records the release on drop. A wrapper must declare it before the original guard. Fields
/// are dropped in declaration order, and the release must be recorded before the lock is free.
#[derive(Debug)]
pub(crate) struct Held<'a> {
    lock: &'a Lock,
    mode: Mode,
    /// `None` if the acquisition was not recorded.
    hold: Option<Hold>,
}

impl<'a> Held<'a> {
    /// Records a downgrade to a shared hold, with a new sequence number. Call it while the lock is still held
    /// exclusively.
    #[cfg_attr(not(feature = "tokio"), allow(dead_code, reason = "no guard of a read-write lock carries its hold"))]
    pub(crate) fn downgrade(mut self, seen: Option<Seen>) -> Held<'a> {
        // If the acquisition was not recorded, the downgrade is not recorded either.
        let hold = self.hold.take().zip(seen);
        let hold = hold.map(|(hold, seen)| self.lock.change(hold, seen, (self.mode, Mode::Shared)));
        Held { lock: self.lock, mode: Mode::Shared, hold }
    }
}

impl Drop for Held<'_> {
    #[inline]
    fn drop(&mut self) {
        if let Some(hold) = self.hold {
            self.lock.end_held(hold, self.mode);
        }
    }
}
