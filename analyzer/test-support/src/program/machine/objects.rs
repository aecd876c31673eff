//! The state of the locks, condition variables, channels, wait groups and semaphores in the interpreter of generated
//! test programs.
//!
//! Besides its current value, an object may keep the events that used it, from which happens-before edges are derived.

use std::collections::VecDeque;

#[derive(Clone, Default)]
pub(super) struct Lock {
    pub(super) grants: u64,
    pub(super) readers: usize,
    pub(super) writer: bool,
    /// The release by the last writer, and those by the readers since.
    pub(super) written: Option<usize>,
    pub(super) read: Vec<usize>,
}

#[derive(Clone, Default)]
pub(super) struct Condition {
    /// The events of all notifies.
    pub(super) notifies: Vec<usize>,
    pub(super) waiters: VecDeque<usize>,
}

#[derive(Clone, Default)]
pub(super) struct Channel {
    /// Values that were sent in all, and that were received.
    pub(super) sent: u64,
    pub(super) received: u64,
    pub(super) closed: bool,
    /// By value: the last event of its sender before it was sent, and the end of its receive.
    pub(super) sent_after: Vec<Option<usize>>,
    pub(super) received_at: Vec<usize>,
    pub(super) closed_at: Option<usize>,
}

#[derive(Clone, Default)]
pub(super) struct Group {
    pub(super) count: u64,
    pub(super) zeros: u64,
    pub(super) changes: u64,
    pub(super) done: Vec<usize>,
}

/// One permit to begin with.
#[derive(Clone, Copy)]
pub(super) struct Semaphore {
    pub(super) permits: usize,
}

impl Default for Semaphore {
    fn default() -> Self {
        Semaphore { permits: 1 }
    }
}
