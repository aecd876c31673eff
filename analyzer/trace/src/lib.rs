//! Reads Peerscope traces, stores their events, and answers happens-before queries.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`.

pub mod model;
pub mod order;
pub mod parallel;
pub mod read;
pub mod testing;
pub mod text;

pub use peerscope_format::vocabulary;

/// Field values. The viewer takes them from here.
pub mod value {
    pub use peerscope_format::shape::{Record, Slot};
    pub use peerscope_format::value::*;
}
