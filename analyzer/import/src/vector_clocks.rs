//! Finds the entries of logs with vector clocks, and the order and the messages that the clocks show.

pub(crate) mod entries;
pub(crate) mod graph;
mod layout;
pub(crate) mod logs;
mod runs;

pub use self::logs::ClockLogs;
