//! Queries over a loaded trace: search, causal past, wait-for graph and statistics.

pub mod found;
pub mod past;
pub mod query;
pub mod search;
pub mod statistics;
pub mod waiting;
