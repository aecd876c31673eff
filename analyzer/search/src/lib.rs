//! Searches tests for failures, and compares two versions of them. It parses no command line and prints nothing.
//!
//! A [`campaign`] is the only loop that runs tests. It asks a strategy for each run: the search of a [`suite`], a
//! [`series`] of runs of a whole command, or the runs of a soak. The tests are behind the trait `Target` of the runner,
//! and the plans come from `explore`. The [`judge`] decides what the runs have shown, and reads in the [`account`]
//! what they have not checked.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`, which re-exports the stable parts.

#![allow(missing_docs, reason = "an item is public only for the crates above this one")]

pub mod bugs;
pub mod campaign;
pub mod causes;
pub mod compare;
mod experiment;
pub mod fake;
pub mod identity;
mod job;
pub mod judge;
mod profile;
mod provoker;
pub mod rerun;
pub mod saved;
pub mod schedules;
pub mod series;
pub mod suite;
#[cfg(test)]
mod tests;
mod verdict;

use peerscope_detect::{course, detect, nodes};
use peerscope_format::vocabulary;
use peerscope_report::{report, settings};
#[cfg(test)]
use peerscope_test_support as test_support;
#[cfg(test)]
use peerscope_trace::testing;
use peerscope_trace::{model, parallel, read};

pub use self::provoker::Provoker;
pub use self::verdict::{Provocation, Verdict};
