//! Analyses of how the tasks of a traced program synchronize: which locks they hold, what they wait for, and which
//! tasks block each other. The detectors for deadlocks, hangs and lost wakeups are built on these.

pub(crate) mod conditions;
pub(crate) mod groups;
pub(crate) mod holders;
pub(crate) mod holds;
pub(crate) mod slow_waits;
pub(crate) mod sockets;
pub(crate) mod wait_graph;
pub(crate) mod waits;
