//! Queries over a loaded trace: search, causal past, wait-for graph and statistics.

pub(crate) mod durations;
pub(crate) mod filter;
pub mod found;
pub mod past;
pub mod search;
pub(crate) mod statements;
pub mod waiting;

pub use peerscope_report::statistics;
