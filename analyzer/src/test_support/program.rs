//! Programs of tasks that share locks, condition variables, channels, semaphores, wait groups and variables, and that call each other
//! across peers; and a machine that runs them under any schedule and writes the trace that such a program records.
//!
//! The machine knows what a trace can only suggest: who can go on. Tests hold the analyzer to it.

mod machine;
mod random;

pub(crate) use self::machine::{Run, run, run_by, run_scheduled};
pub(crate) use self::random::{
    cases, correct_programs, crossing_programs, nesting_programs, programs, schedules, sharing_programs,
    talking_programs,
};

/// One operation of a task. What makes no sense (to release a lock that is not held, to end a group twice) is passed over.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Op {
    /// Takes a lock, beside other readers or alone.
    Lock { lock: usize, shared: bool },
    /// Releases it.
    Unlock { lock: usize },
    /// Asks for a lock, alone, and gives up if it does not come in time.
    TryLock { lock: usize },
    /// Waits for a notify, no longer than for some time if there is a `limit`; the lock, which it must hold alone, is free
    /// meanwhile.
    Wait { condition: usize, lock: usize, limit: bool },
    /// Wakes one who waits, or all.
    Notify { condition: usize, all: bool },
    /// Sends a value.
    Send { channel: usize },
    /// Receives one.
    Receive { channel: usize },
    /// Receives from whichever channel has something first, or goes on without when its `timer` fires.
    Select { timer: bool },
    /// Lets nobody send any more.
    Close { channel: usize },
    /// There is one more to wait for.
    Add { group: usize },
    /// One of those is done.
    Done { group: usize },
    /// Waits until all are done.
    Await { group: usize },
    /// Takes a permit of a semaphore, which has one to begin with.
    Take { semaphore: usize },
    /// Gives it one more.
    Give { semaphore: usize },
    /// Starts a task that has not been started.
    Spawn { task: usize },
    /// Waits for the end of a task that has been started.
    Join { task: usize },
    /// Calls another peer, where a task that has not been started handles the request, and waits for the answer.
    Call { handler: usize },
    /// Reads a shared variable.
    Read { variable: usize },
    /// Writes it.
    Write { variable: usize },
}

/// What one task does, and for which peer. It releases at its end what it still holds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Code {
    pub(crate) peer: Option<usize>,
    pub(crate) ops: Vec<Op>,
}

/// A program; its first task is there from the start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Program {
    pub(crate) tasks: Vec<Code>,
    /// By channel: how many values it keeps; `None` = any number.
    pub(crate) capacities: Vec<Option<usize>>,
    /// By lock: whether readers wait behind a writer that waits.
    pub(crate) queues: Vec<bool>,
}
