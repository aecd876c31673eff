//! A solved Raft lab and key/value lab, with the interface of the talent-plan course.

pub mod kvraft;
pub mod proto;
pub mod raft;
