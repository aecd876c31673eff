//! Queries over a loaded trace: search, causal past and statistics.

pub(crate) mod durations;
pub(crate) mod filter;
pub mod found;
pub(crate) mod likeness;
pub mod past;
pub mod search;
pub(crate) mod statements;

pub use peerscope_report::statistics;
