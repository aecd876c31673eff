//! Chooses the runs of `--provoke`. Plain data in and out: it reads no file and starts no process.
//!
//! [`search`] makes the [`plan`] of each run: first with preemptions, which change only the [`order`] of tasks, and then
//! with delays, which [`steering`] places, and faults of the [`network`]. A recorder executes the plan. [`fairness`] decides whether a failure that
//! needs a delay is the program's, [`shrink`] reduces the plan, and [`schedule`] stores it.

mod clocks;
mod directed;
pub mod fairness;
pub mod network;
pub mod order;
pub mod plan;
pub mod schedule;
pub mod search;
pub mod shrink;
pub mod steering;

/// A trace of test `T`, from the fields of each event as JSON. Events are 10 ns apart.
#[cfg(test)]
fn trace_of(events: &[&str]) -> crate::model::Trace {
    let lines = events.iter().zip(1..).map(|(fields, at)| format!("{{\"ts\":{},\"test\":\"T\",{fields}}}\n", at * 10));
    crate::testing::trace_from_jsonl(&format!("{{\"peerscope\":1}}\n{}", String::from_iter(lines)))
}
