//! Analyzes Peerscope traces. Reports violated invariants and blocked tasks, each with the events that show it.
//!
//! ```text
//! files --read--> Trace (model) --> Facts (each computed once) --> detectors --> findings --> report
//! ```
//!
//! - [`read`]: merges trace files into one [`model::Trace`] and reports damaged input as [`read::Problem`]s.
//! - [`model`]: the ordered events of a run, with tables of peers, tasks and locks.
//! - [`order`](mod@order): the happens-before relation.
//! - [`facts`]: analyses that detectors share, such as lock holds, waits, roles, RPCs and coverage.
//! - [`cluster`]: the roles, indexes and logs of a Raft cluster at any event.
//! - [`detect`]: detectors, their findings and root cause analysis.
//! - [`diff`]: what failing runs do that passing runs do not.
//! - [`linearizability`]: a linearizability checker that also works without traces.
//! - [`report`]: text and JSON output. Start with [`report::check`].
//! - [`tables`]: a run as typed rows and columns, for scripts.
//! - [`query`], [`statistics`]: event filters and duration statistics, shared with the viewer.
//! - [`settings`]: project configuration from `peerscope.toml`.
//! - [`testing`]: trace fixtures, and a guard that runs the detectors on a test.
//! - [`vocabulary`], [`value`]: event kinds and field values.

// `cli` is also a module of the binary, so it refers to this library by name.
#[cfg(feature = "embedded-cli")]
extern crate self as peerscope_analyzer;

#[cfg(feature = "embedded-cli")]
mod cli;
pub mod cluster;
mod describe;
pub mod detect;
mod diagnose;
pub mod diff;
#[doc(hidden)]
pub mod explore;
pub mod facts;
pub mod html;
pub mod linearizability;
pub mod model;
pub mod order;
mod parallel;
pub mod read;
pub(crate) mod reorder;
pub mod report;
pub mod settings;
pub mod statistics;
pub mod tables;
#[cfg(test)]
mod test_support;
pub mod testing;
mod text;
#[doc(hidden)]
pub mod words;

pub use self::words::query;

// Kinds of events, and a typed body of each ([`model::Event::body`]): part of what the model says.
pub use peerscope_format::vocabulary;

/// Field values, and untyped access to the fields of an event ([`model::Event::record`]).
pub mod value {
    pub use peerscope_format::shape::{Record, Slot};
    pub use peerscope_format::value::{
        Entries, Entry, FieldType, FromValue, Id, IdSets, Ids, ListRef, LogIndex, MapRef, Term, Value, ValueRef,
    };
}

/// Runs the `peerscope` command line `args`, which starts with the program's name, and returns its exit status.
///
/// Commands take over signals and child processes, so call this once, from a process with no other threads.
#[cfg(feature = "embedded-cli")]
pub fn run_command(args: &[std::ffi::OsString]) -> u8 {
    cli::dispatch(args).status()
}
