//! Marks the events that a full trace still takes: each peer's role, failures, and the end of the process.
//!
//! The code that records such an event raises its thread's [`Urgency`] meanwhile. The recorder reads it only when it
//! needs more space, so that other events pay nothing.

use std::cell::Cell;

/// How much the event that a thread is recording matters. Each level may use more of the space beyond the size limit,
/// so a flood of one level leaves room for the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Urgency {
    Ordinary,
    /// A peer's start, stop or role. Without these, the last recorded leader would seem to lead forever.
    Role,
    /// A violated invariant. The program continues, and may violate it without end.
    Violation,
    /// A panic, or the end of a task or test that has failed.
    Failure,
    /// The end of the process.
    Exit,
}

thread_local! {
    static CURRENT: Cell<Urgency> = const { Cell::new(Urgency::Ordinary) };
}

impl Urgency {
    /// The urgency of this thread's events.
    pub(crate) fn current() -> Urgency {
        CURRENT.get()
    }

    /// Gives this thread's events at least this urgency, until the guard is dropped.
    #[inline]
    pub(crate) fn raise(self) -> Raised {
        Raised(cfg!(feature = "record").then(|| CURRENT.replace(self.max(CURRENT.get()))))
    }
}

/// A guard that restores the thread's previous urgency. It does nothing in a build that cannot record.
#[derive(Debug)]
#[must_use]
pub struct Raised(Option<Urgency>);

impl Drop for Raised {
    #[inline]
    fn drop(&mut self) {
        if let Some(before) = self.0 {
            CURRENT.set(before);
        }
    }
}

/// Marks this thread's events as a violated invariant, until the guard is dropped.
#[inline]
pub fn violation() -> Raised {
    Urgency::Violation.raise()
}
