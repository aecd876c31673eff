//! Records a Raft lab in Rust without a change to the student's files.
//!
//! `rewrite` edits a copy of the lab. That copy calls the crate in `runtime/`, which takes notes while the tests run.
//! `translate` then turns those notes into events.

pub(crate) mod rewrite;
pub(crate) mod translate;
