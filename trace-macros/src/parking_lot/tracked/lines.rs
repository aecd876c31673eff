//! Which line of the program took a lock, where `lock_api` does not hand it on: a re-entrant mutex says none, and what a guard
//! takes again after having let go for a while is taken by `lock_api` itself.

use std::cell::Cell;
use std::panic::Location;

use crate::tracking::lock::Lock;

/// So many locks that it let go does a thread remember: the latest.
const REMEMBERED: usize = 8;

type Line = &'static Location<'static>;

thread_local! {
    // No destructors, so that they can be used until the thread's very last moment.
    static SAID: Cell<Option<Line>> = const { Cell::new(None) };
    /// The latest first.
    static LET_GO: [Cell<(*const Lock, Option<Line>)>; REMEMBERED] =
        const { [const { Cell::new((std::ptr::null(), None)) }; REMEMBERED] };
}

/// While this is there, what the thread does through `lock_api` is done by the line that made it.
#[derive(Debug)]
pub(in super::super) struct Said {
    before: Option<Line>,
}

impl Said {
    /// The caller says its line.
    #[inline]
    #[track_caller]
    pub(in super::super) fn here() -> Self {
        Said { before: SAID.replace(Some(Location::caller())) }
    }
}

impl Drop for Said {
    #[inline]
    fn drop(&mut self) {
        SAID.set(self.before);
    }
}

/// The line of the program behind `line`, which may be one of `lock_api`.
pub(super) fn of_the_program(line: Line, lock: &Lock) -> Line {
    let file = line.file();
    // The files of `lock_api` that take locks: `mutex.rs`, `remutex.rs`, `rwlock.rs`.
    let may_be = file.ends_with("mutex.rs") || file.ends_with("rwlock.rs");
    if may_be && file.contains("lock_api") { behind(line, lock) } else { line }
}

#[cold]
fn behind(line: Line, lock: &Lock) -> Line {
    let is_this = |place: &(*const Lock, _)| std::ptr::eq(place.0, lock);
    let let_go = || LET_GO.with(|places| places.iter().map(Cell::get).find(is_this));
    SAID.get().or_else(|| let_go()?.1).unwrap_or(line)
}

/// The thread lets go what `line` took; perhaps only for a while.
#[cold]
#[inline(never)]
pub(super) fn remember(lock: &Lock, line: Line) {
    LET_GO.with(|places| {
        // The others move back, as far as to where this one stood.
        let mut latest = (std::ptr::from_ref(lock), Some(line));
        for place in places {
            latest = place.replace(latest);
            if std::ptr::eq(latest.0, lock) {
                break;
            }
        }
    });
}
