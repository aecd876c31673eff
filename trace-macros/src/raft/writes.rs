//! The lines at which this thread has written each part of a Raft's state since it last recorded that state.
//!
//! This uses no lock and no atomic variable, because those are scheduling points in a simulation.

use std::cell::RefCell;
use std::panic::Location;

pub(super) type Line = Option<&'static Location<'static>>;

#[derive(Default)]
pub(super) struct Writes {
    pub(super) term: Line,
    pub(super) role: Line,
    pub(super) vote: Line,
    pub(super) first_of_log: Line,
    pub(super) last_of_log: Line,
    pub(super) snapshot: Line,
    pub(super) commit: Line,
    pub(super) applied: Line,
    pub(super) next: Line,
    pub(super) matched: Line,
}

thread_local! {
    static WRITES: RefCell<Writes> = RefCell::default();
}

pub(super) fn note(keys: &str, line: &'static Location<'static>) {
    WRITES.with_borrow_mut(|writes| {
        for key in keys.split(' ') {
            let latest = match key {
                "term" => &mut writes.term,
                "role" => &mut writes.role,
                "vote" => &mut writes.vote,
                "log" => &mut writes.last_of_log,
                "snapshot" | "first_index" => &mut writes.snapshot,
                "commit" => &mut writes.commit,
                "applied" => &mut writes.applied,
                "next" => &mut writes.next,
                "matched" => &mut writes.matched,
                _ => continue,
            };
            *latest = Some(line);
        }
        writes.first_of_log = writes.first_of_log.or(writes.last_of_log);
    });
}

pub(super) fn take() -> Writes {
    WRITES.take()
}
