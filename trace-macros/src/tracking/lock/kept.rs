//! Holds that no guard carries: how locks are taken and let go whose guards stay with their thread.
//!
//! What stands here in the program's own code (`#[inline(always)]`) is a branch around all else: a lock is taken at thousands of
//! places, most of the time with nobody looking. What lies behind the branch is a function by itself.

use std::panic::Location;

use super::shared_holds::{self, Place};
use super::{Lock, Mode};
use crate::recording::context::task;
use crate::recording::recorder::{Hold, may_record};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

type Line = &'static Location<'static>;

impl Lock {
    /// Takes the lock by `wait`, which may give it up after a time; if it is recorded, by `attempt` if that is possible at
    /// once, so that a wait is recorded only where there is one. A lock that `is_poisoned` is held all the same. `line` is asked
    /// for the line of the program that takes it.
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

    /// Takes the lock by `attempt` or not at all.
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

    /// As [`Lock::taken`], in the usual case: exclusively, not poisoned, by a task that would have waited for ever.
    #[inline(never)]
    fn taken_alone(&self, seen: Seen) {
        if let Some(hold) = self.begin(seen, Mode::Exclusive, None, None) {
            self.kept.put(hold);
        }
    }

    /// The task has the lock by now, for which it would have waited so many ns; `None` = for ever.
    #[inline(never)]
    pub(crate) fn taken(&self, seen: Seen, mode: Mode, is_poisoned: bool, limit: Option<u64>) {
        let hold = if mode == Mode::Shared && !shared_holds::has_room() {
            // A hold that could not be kept would never end in the trace. That it is missing, its number shows as well.
            self.count(mode);
            seen.recorder.lose();
            None
        } else {
            self.begin(seen, mode, is_poisoned.then_some("poisoned"), limit)
        };
        self.keep(hold, mode);
    }

    /// The task lets the lock go: to be said before it is free. Gives the line that took it, if that was recorded.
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

    /// The hold goes on in another mode: to be said while the task has the lock in the stronger of both.
    pub(crate) fn goes_on(&self, seen: Option<Seen>, (from, to): (Mode, Mode)) {
        // What was not recorded so far does not exist for the reader, and cannot change.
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

    /// Whether the task may have a hold that is kept.
    #[inline(always)]
    pub(crate) fn is_kept(&self, mode: Mode) -> bool {
        match mode {
            Mode::Shared => shared_holds::are_any(),
            _ => !self.kept.is_empty(),
        }
    }

    /// The task's hold, which is kept no more; none if its begin was not recorded.
    #[inline]
    fn kept(&self, mode: Mode) -> Option<Hold> {
        match mode {
            Mode::Shared => shared_holds::take(shared_holds::youngest(self)),
            _ => self.kept.take(),
        }
    }
}

/// The part of a guard that records the release when it is dropped, of a lock that the task has alone. In a wrapper it must stand
/// before the original's guard: fields are dropped in the order of their declaration, and the release is recorded before the
/// lock is free.
#[derive(Debug)]
pub(crate) struct Alone<'a>(&'a Lock);

impl<'a> Alone<'a> {
    /// The task has just taken `lock`.
    #[inline(always)]
    pub(crate) fn new(lock: &'a Lock) -> Self {
        Alone(lock)
    }

    /// What is held: from now on somebody else says when it is let go.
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

/// As [`Alone`], of a lock that the task shares with others.
#[derive(Debug)]
pub(crate) struct Together<'a> {
    lock: &'a Lock,
    place: Place,
}

impl<'a> Together<'a> {
    /// The task has just taken `lock`.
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
