//! The Raft detectors, and what their families share.

pub(crate) mod election;
pub(crate) mod elections;
mod indexes;
mod limits;
pub(crate) mod liveness;
pub(crate) mod message_replies;
pub(crate) mod protocol;
pub(crate) mod replication;
pub(crate) mod stalls;
pub(crate) mod state;
pub(crate) mod steps;
