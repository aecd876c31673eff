//! Derives facts from a Peerscope trace, detects bugs in them, and links each failure to its causes.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`.

pub mod counts;
pub mod course;
pub mod describe;
pub mod detect;
pub mod diagnose;
pub mod facts;
pub mod finding;
pub mod kinds;
pub mod linearizability;
pub mod nodes;
pub mod recorded;
pub(crate) mod reorder;
#[cfg(test)]
mod test_support;
pub mod testing;
