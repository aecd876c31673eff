//! Simulators for unit tests: random concurrent programs, and a small Raft with planted bugs.

pub(crate) mod program;
pub(crate) mod raft;
pub(crate) mod script;
