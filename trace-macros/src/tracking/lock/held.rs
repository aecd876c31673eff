//! Holds that their guards carry along, to whatever thread.

use super::{Lock, Mode};
use crate::recording::context::task;
use crate::recording::recorder::Hold;
use crate::tracking::seen::Seen;

impl Lock {
    /// The task holds the lock now; `outcome` as in the vocabulary, `None` = ok.
    #[inline(never)]
    pub(crate) fn acquired(&self, seen: Option<Seen>, mode: Mode, outcome: Option<&str>) -> Held<'_> {
        Held { lock: self, mode, hold: seen.and_then(|seen| self.begin(seen, mode, outcome, task::limit())) }
    }

    #[inline(never)]
    fn end_held(&self, hold: Hold, mode: Mode) {
        self.end(hold, mode);
    }
}

/// The part of a guard that records the release when it is dropped. In a wrapper it must stand before the original's guard:
/// fields are dropped in the order of their declaration, and the release is recorded before the lock is free.
#[derive(Debug)]
pub(crate) struct Held<'a> {
    lock: &'a Lock,
    mode: Mode,
    /// `None` if its begin was not recorded.
    hold: Option<Hold>,
}

impl<'a> Held<'a> {
    /// The exclusive hold becomes a shared one, of a number of its own: to be said while it still excludes others.
    #[cfg_attr(not(feature = "tokio"), allow(dead_code, reason = "no guard of a read-write lock carries its hold"))]
    pub(crate) fn downgrade(mut self, seen: Option<Seen>) -> Held<'a> {
        // What was not recorded so far does not exist for the reader, and cannot change.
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
