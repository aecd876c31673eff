//! Searches tests for failures, and compares two versions of them. It parses no command line and prints nothing.
//!
//! Start with [`search`], which shows a whole search from top to bottom. [`confirm`] and [`soak`] are the other commands.
//!
//! - `campaign` is the only loop that runs tests. It asks a strategy for each run: the search of a `suite`, a `series` of
//!   runs of a whole command, or a soak.
//! - The `provoker` executes the plan of one run, and examines a new failure with each `experiment` that applies.
//! - The `ledger` keeps the clearest run of each failure, and `judge` decides what all runs have shown.
//! - [`results`] writes that in each format.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`.

#![allow(missing_docs, reason = "an item is public only for the crates above this one")]

pub mod bugs;
pub mod campaign;
pub mod causes;
pub mod compare;
pub mod confirm;
mod experiment;
#[cfg(test)]
mod fake;
pub mod identity;
mod job;
pub mod judge;
mod ledger;
mod profile;
mod provoker;
pub mod rerun;
pub mod results;
pub mod saved;
pub mod schedules;
pub mod search;
pub mod series;
pub mod soak;
pub mod suite;
#[cfg(test)]
mod tests;
mod verdict;
pub mod versions;

pub use self::provoker::Provoker;
pub use self::verdict::{Provocation, Verdict};
