//! A tiny language of concurrent programs, with an interpreter, for property tests of the analyzer.
//!
//! A program's tasks share locks, condition variables, channels, semaphores, wait groups and variables, and call each
//! other by RPC. The interpreter runs a program under any schedule and writes the trace that it would record. It also
//! knows which tasks are really blocked, so tests can compare the analyzer's verdict with the truth.

mod machine;
mod random;

pub use self::machine::{Run, run, run_by, run_scheduled};
pub use self::random::{
    cases, correct_programs, crossing_programs, nesting_programs, programs, schedules, sharing_programs,
    talking_programs,
};

/// One operation of a task. An invalid operation, such as releasing a lock that is not held, is skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Op {
    /// Acquires a lock, in shared or exclusive mode.
    Lock { lock: usize, shared: bool },
    /// Releases it.
    Unlock { lock: usize },
    /// Tries to acquire a lock exclusively, with a timeout.
    TryLock { lock: usize },
    /// Waits on a condition variable, with a timeout if `limit` is set. The task must hold `lock` exclusively, and
    /// releases it while it waits.
    Wait { condition: usize, lock: usize, limit: bool },
    /// Wakes one waiting task, or all of them.
    Notify { condition: usize, all: bool },
    /// Sends a value.
    Send { channel: usize },
    /// Receives one.
    Receive { channel: usize },
    /// Receives from the first channel that is ready. With `timer`, the wait can also time out.
    Select { timer: bool },
    /// Closes a channel.
    Close { channel: usize },
    /// Increments a wait group.
    Add { group: usize },
    /// Decrements a wait group.
    Done { group: usize },
    /// Waits until a wait group reaches zero.
    Await { group: usize },
    /// Takes a permit of a semaphore, which has one to begin with.
    Take { semaphore: usize },
    /// Adds a permit to a semaphore.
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

/// The operations of one task, and its peer. The task releases any locks that it still holds when it ends.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Code {
    pub peer: Option<usize>,
    pub ops: Vec<Op>,
}

/// A program. Only its first task runs at the start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Program {
    pub tasks: Vec<Code>,
    /// By channel: its capacity; `None` if it is unbounded.
    pub capacities: Vec<Option<usize>>,
    /// By lock: whether new readers queue after a waiting writer.
    pub queues: Vec<bool>,
}
