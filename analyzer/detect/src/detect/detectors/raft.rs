//! Detectors that check a recorded run against the rules of the Raft consensus protocol, and the code that they share.

#[cfg(test)]
mod advice_tests;
pub(crate) mod election;
pub(crate) mod elections;
mod indexes;
mod inferred_roles;
mod limits;
pub(crate) mod liveness;
pub(crate) mod message_replies;
mod origins;
pub(crate) mod protocol;
pub(crate) mod replication;
pub(crate) mod stalls;
pub(crate) mod state;
pub(crate) mod steps;
