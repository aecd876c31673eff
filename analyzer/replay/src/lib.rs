//! Answers the questions about a replay: `print`, `lines`, `follow` and `why`.
//!
//! This crate is internal, and any release may change it.

pub mod answers;
pub mod executions;
pub mod forwards;
pub mod values;
