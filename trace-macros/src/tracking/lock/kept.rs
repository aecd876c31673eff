//! Records acquisitions and releases of blocking locks, whose guards stay on their thread.
//!
//! The data about an acquisition (the *hold*) is not in the guard. It is stored in the lock or, for a shared hold, in a
//! thread-local table.
//!
//! Only the check whether recording is on is inlined into the program. A program acquires locks in thousands of places,
//! usually with recording off, so everything after that check is a separate function.

use std::panic::Location;

use super::shared_holds::{self, Place};
use super::{Lock, Mode};
use crate::recording::context::task;
use crate::recording::recorder::{Hold, may_record};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

type Line = &'static Location<'static>;

impl Lock {
    /// Acquires the lock by calling `wait`, which may time out. When recording, it first tries the non-blocking
    /// `attempt`, so that a wait is recorded only under contention. A lock that `is_poisoned` is still held. `line`
    /// returns the caller's source line.
    #[inline(always)]
    pub(crate) fn take<G, E>(
        &self,
        mode: Mode,
        line: impl FnOnce() -> Line,
        attempt: impl FnOnce() -> Option<G>,
        wait: impl FnOnce() -> Result<G, E>,
        is_poisoned: impl FnOnce() -> bool,
    ) -> Result<G, E> {
        if may_record() { self.take_seen(mode, line, attempt, wait, is_poisoned) } else { wait() }
    }

    #[cold]
    #[inline(never)]
    fn take_seen<G, E>(
        &self,
        mode: Mode,
        line: impl FnOnce() -> Line,
        attempt: impl FnOnce() -> Option<G>,
        wait: impl FnOnce() -> Result<G, E>,
        is_poisoned: impl FnOnce() -> bool,
    ) -> Result<G, E> {
        let Some(seen) = Seen::at(line()) else { return wait() };
        provoke::delay(Some(seen), Point::Lock);
        let taken = match attempt() {
            Some(taken) => Ok(taken),
            None => {
                self.waits(seen, mode);
                wait()
            }
        };
        match (&taken, is_poisoned(), task::limit()) {
            (Ok(_), false, None) if mode == Mode::Exclusive => self.taken_alone(seen),
            (Ok(_), is_poisoned, limit) => self.taken(seen, mode, is_poisoned, limit),
            (Err(_), ..) => self.refused(seen, mode, "timeout"),
        }
        taken
    }

    /// Tries to acquire the lock without blocking, by calling `attempt`, and records the result.
    #[inline]
    pub(crate) fn try_take<G>(
        &self,
        seen: Option<Seen>,
        mode: Mode,
        attempt: impl FnOnce() -> Option<G>,
        is_poisoned: impl FnOnce() -> bool,
    ) -> Option<G> {
        provoke::delay(seen, Point::Lock);
        let taken = attempt();
        match (&taken, seen) {
            (_, None) => {}
            (Some(_), Some(seen)) => self.taken(seen, mode, is_poisoned(), Some(0)),
            (None, Some(seen)) => self.refused(seen, mode, "busy"),
        }
        taken
    }

    /// As [`Lock::taken`], for the usual case: exclusive, not poisoned and without a timeout.
    #[inline(never)]
    fn taken_alone(&self, seen: Seen) {
        if let Some(hold) = self.begin(seen, Mode::Exclusive, None, None) {
            self.kept.put(hold);
        }
    }

    /// Records that the task has acquired the lock. `limit` is the timeout of the attempt in ns, if it had one.
    #[inline(never)]
    pub(crate) fn taken(&self, seen: Seen, mode: Mode, is_poisoned: bool, limit: Option<u64>) {
        let hold = if mode == Mode::Shared && !shared_holds::has_room() {
            // A hold that cannot be stored would never be released in the trace, so count it as lost. The gap in the
            // sequence numbers shows that too.
            self.count(mode);
            seen.recorder.lose();
            None
        } else {
            self.begin(seen, mode, is_poisoned.then_some("poisoned"), limit)
        };
        self.keep(hold, mode);
    }

    /// Records the release; call it before unlocking. Returns the line of the acquisition, if that was recorded.
    #[inline(always)]
    pub(crate) fn let_go(&self, mode: Mode) -> Option<Line> {
        match mode {
            _ if !self.is_kept(mode) => None,
            Mode::Exclusive => self.end_exclusive(),
            _ => self.end_kept(mode, None),
        }
    }

    /// As [`Lock::end_kept`], specialized for the most common mode.
    #[cold]
    #[inline(never)]
    fn end_exclusive(&self) -> Option<Line> {
        let hold = self.kept.take()?;
        self.end(hold, Mode::Exclusive);
        Some(hold.caller)
    }

    #[cold]
    #[inline(never)]
    fn end_kept(&self, mode: Mode, place: Option<Place>) -> Option<Line> {
        let hold = match place {
            None => self.kept(mode),
            Some(place) => shared_holds::take(place),
        }?;
        self.end(hold, mode);
        Some(hold.caller)
    }

    /// Records an upgrade or downgrade. Call it while the lock is held in the stronger of the two modes.
    pub(crate) fn change_mode(&self, seen: Option<Seen>, (from, to): (Mode, Mode)) {
        // If the acquisition was not recorded, the change is not recorded either.
        let hold = self.kept(from).zip(seen).and_then(|(hold, seen)| {
            if to == Mode::Shared && !shared_holds::has_room() {
                self.end(hold, from);
                return None;
            }
            Some(self.change(hold, seen, (from, to)))
        });
        self.keep(hold, to);
    }

    fn keep(&self, hold: Option<Hold>, mode: Mode) {
        match (mode, hold) {
            (Mode::Shared, hold) => shared_holds::keep(self, hold),
            (_, Some(hold)) => self.kept.put(hold),
            (_, None) => {}
        }
    }

    /// Whether a hold in this mode may be stored for the task.
    #[inline(always)]
    pub(crate) fn is_kept(&self, mode: Mode) -> bool {
        match mode {
            Mode::Shared => shared_holds::are_any(),
            _ => !self.kept.is_empty(),
        }
    }

    /// Removes and returns the task's stored hold. There is none if the acquisition was not recorded.
    #[inline]
    fn kept(&self, mode: Mode) -> Option<Hold> {
        match mode {
            Mode::Shared => shared_holds::take(shared_holds::youngest(self)),
            _ => self.kept.take(),
        }
    }
}

/// The part of an exclusive guard that records the release on drop. A wrapper must declare it before the original
/// guard. Fields are dropped in declaration order, and the release must be recorded before the lock is free.
#[derive(Debug)]
pub(crate) struct Alone<'a>(&'a Lock);

impl<'a> Alone<'a> {
    /// Creates the guard part for `lock`, which the task has just acquired exclusively.
    #[inline(always)]
    pub(crate) fn new(lock: &'a Lock) -> Self {
        Alone(lock)
    }

    /// Returns the lock without recording a release, which becomes the caller's responsibility.
    pub(crate) fn into_lock(self) -> &'a Lock {
        let lock = self.0;
        std::mem::forget(self);
        lock
    }
}

impl Drop for Alone<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        self.0.let_go(Mode::Exclusive);
    }
}

/// As [`Alone`], for a shared (read) guard.
#[derive(Debug)]
pub(crate) struct Together<'a> {
    lock: &'a Lock,
    place: Place,
}

impl<'a> Together<'a> {
    /// Creates the guard part for `lock`, which the task has just acquired in shared mode.
    #[inline(always)]
    pub(crate) fn new(lock: &'a Lock) -> Self {
        Together { lock, place: shared_holds::latest() }
    }
}

impl Drop for Together<'_> {
    #[inline(always)]
    fn drop(&mut self) {
        if self.place != Place::NONE {
            self.lock.end_kept(Mode::Shared, Some(self.place));
        }
    }
}
