//! Recovers the user's source line for a `parking_lot` lock operation when `#[track_caller]` points into `lock_api`.
//!
//! That happens in two cases. A re-entrant mutex does not forward its caller, so our wrapper stores the line in a
//! thread-local. A guard that unlocks temporarily, as in `MutexGuard::unlocked`, is relocked by `lock_api` itself, so
//! the line of the original acquisition is used.

use std::cell::Cell;
use std::panic::Location;

use crate::tracking::lock::Lock;

/// The number of recently released locks that a thread remembers.
const REMEMBERED: usize = 8;

type Line = &'static Location<'static>;

thread_local! {
    // These have no destructors, so they stay usable while the thread is being torn down.
    static CALLER: Cell<Option<Line>> = const { Cell::new(None) };
    /// The released locks with the lines that had acquired them, most recent first.
    static RELEASED: [Cell<(*const Lock, Option<Line>)>; REMEMBERED] =
        const { [const { Cell::new((std::ptr::null(), None)) }; REMEMBERED] };
}

/// While this guard lives, the thread's operations through `lock_api` are attributed to the line that created it.
#[derive(Debug)]
pub(in super::super) struct CallerLine {
    before: Option<Line>,
}

impl CallerLine {
    /// Stores the caller's line.
    #[inline]
    #[track_caller]
    pub(in super::super) fn here() -> Self {
        CallerLine { before: CALLER.replace(Some(Location::caller())) }
    }
}

impl Drop for CallerLine {
    #[inline]
    fn drop(&mut self) {
        CALLER.set(self.before);
    }
}

/// Returns `line`, or the user's line if `line` is inside `lock_api`.
pub(super) fn of_the_program(line: Line, lock: &Lock) -> Line {
    let file = line.file();
    // The files of `lock_api` that take locks: `mutex.rs`, `remutex.rs`, `rwlock.rs`.
    let may_be = file.ends_with("mutex.rs") || file.ends_with("rwlock.rs");
    if may_be && file.contains("lock_api") { user_line(line, lock) } else { line }
}

#[cold]
fn user_line(line: Line, lock: &Lock) -> Line {
    let is_this = |place: &(*const Lock, _)| std::ptr::eq(place.0, lock);
    let released = || RELEASED.with(|places| places.iter().map(Cell::get).find(is_this));
    CALLER.get().or_else(|| released()?.1).unwrap_or(line)
}

/// Remembers that the thread is releasing `lock`, possibly only temporarily, and that `line` had acquired it.
#[cold]
#[inline(never)]
pub(super) fn remember(lock: &Lock, line: Line) {
    RELEASED.with(|places| {
        // Move this lock to the front, and shift the others back as far as its old position.
        let mut latest = (std::ptr::from_ref(lock), Some(line));
        for place in places {
            latest = place.replace(latest);
            if std::ptr::eq(latest.0, lock) {
                break;
            }
        }
    });
}
