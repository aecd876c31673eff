//! Chooses which run to try next in a search for failures. It reads no file and starts no process.
//!
//! [`search`] makes the [`plan`] of each run, which a recorder then executes. The first plans have only preemptions, which
//! change the [`order`] of tasks. Later plans have delays, which [`steering`] places, and faults of the [`network`].
//!
//! In the search of a suite, `shares` decides which test runs next, by its cost and by the `novelty` of its runs. Those runs
//! also have the `pauses` of a busy machine, and rules for all their [`choices`]. `explain` describes the one that decides,
//! and `margin` finds the limit of time that a pause has exceeded.
//!
//! When a run fails, [`fairness`] decides whether our own delays may be to blame. [`shrink`] then reduces the plan, and
//! [`schedule`] stores it.
//!
//! To confirm a fix, [`aim`] directs the search at a stored failure in source that has a [`change`]. [`evidence`] compares
//! how often the two versions fail.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`.

#![allow(missing_docs, reason = "an item is public only for the crates above this one")]

pub mod aim;
pub mod change;
pub mod choices;
mod clocks;
mod directed;
pub mod evidence;
pub mod explain;
pub mod fairness;
pub mod margin;
pub mod network;
pub mod novelty;
pub mod order;
pub mod pair;
pub mod pauses;
pub mod plan;
pub mod scenario;
pub mod schedule;
pub mod search;
pub mod shares;
pub mod shrink;
mod source;
pub mod steering;
mod test_code;
pub mod tuning;

pub use self::source::{Sources, code_at};
pub use self::test_code::{TestCode, is_test_code};

/// A trace of test `T`, from the fields of each event as JSON, for tests. Events are 10 ns apart.
pub fn trace_of(events: &[&str]) -> peerscope_trace::model::Trace {
    let lines = events.iter().zip(1..).map(|(fields, at)| format!("{{\"ts\":{},\"test\":\"T\",{fields}}}\n", at * 10));
    peerscope_trace::testing::trace_from_jsonl(&format!("{{\"peerscope\":1}}\n{}", String::from_iter(lines)))
}
