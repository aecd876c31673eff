//! Finds Raft and concurrency bugs in Peerscope traces, and reports each with the events that prove it.
//!
//! This crate provides the `peerscope` command, which is all that most users need. Use the library to check a trace in a
//! test, to add your own invariants, or to analyze events. The crate `peerscope` records the traces.
//!
//! # Example: a vote that was not persisted
//!
//! Peer 2 votes in term 3, restarts, and votes again in the same term. [`read::read`] loads a trace from files; this
//! one is inline.
//!
//! ```
//! use peerscope_analyzer::report::{self, Options, Style};
//! use peerscope_analyzer::testing::trace_from_jsonl;
//!
//! let trace = trace_from_jsonl(r#"
//!     {"ts":1000,"peer":2,"inc":0,"term":3,"kind":"vote","for":0,"src":"raft.rs:70"}
//!     {"ts":2000,"peer":2,"inc":1,"kind":"peer.start","how":"restarted"}
//!     {"ts":3000,"peer":2,"inc":1,"term":3,"kind":"vote","for":1,"src":"raft.rs:83"}
//!     {"ts":4000,"kind":"process.end","how":"exit 0"}
//! "#);
//! let options = Options::default();
//! let report = report::check(&trace, &[], &options);
//! assert!(report.fails(&options));
//!
//! let finding = report.findings.iter().find(|finding| finding.detector == "double-vote").unwrap();
//! assert_eq!(finding.title, "peer 2 votes for peer 0 and for peer 1 in term 3, across a restart");
//! report.write_text(&mut std::io::stdout(), Style::Plain)?;
//! # Ok::<(), std::io::Error>(())
//! ```
//!
//! The finding's witnesses point to `raft.rs:70` and `raft.rs:83`. To fix the bug, persist `votedFor` before replying,
//! and restore it after a restart.
//!
//! # Where to start
//!
//! | To | Use |
//! |---|---|
//! | Check every run of a Rust test | `checked()` in [`testing`], with the `testing` feature |
//! | Check trace files | [`read::read`], then [`report::check`] |
//! | Report violations of your own rules | [`report::custom`] |
//! | Iterate over events | [`model::Trace`] |
//! | Get a run as rows and columns | [`tables`], which reads [`Facts`] |
//! | Check a client history, with or without a trace | [`linearizability`] |
//!
//! These modules belong to Peerscope's inner crates. What the manual and its examples show of them is stable. Any release may
//! change the rest.
//!
//! # Terms
//!
//! - A **peer** is a node of the traced system, and an **incarnation** is its lifetime from one start to the next stop.
//! - A **task** is a thread, goroutine or async task.
//! - A **detector** checks for one kind of bug and reports **findings**. A **witness** is an event that supports one.
//! - A **coverage gap** is something that a detector could not check because the trace lacks the data.
//!
//! # Features
//!
//! - `cli` (default): the `peerscope` command, and `run_command`, which runs it inside another program. Disable it if you
//!   need only the library.
//! - `testing`: the `checked()` guard. It links the recorder.

#[cfg(feature = "cli")]
mod cli;
pub mod tables;
pub mod testing;

pub use peerscope_detect::facts::Facts;
pub use peerscope_detect::linearizability;
pub use peerscope_report::report;
pub use peerscope_trace::{model, read};

/// Runs the `peerscope` command line `args`, which starts with the program's name, and returns its exit status.
///
/// Commands take over signals and child processes, so call this once, from a process with no other threads.
#[cfg(feature = "cli")]
pub fn run_command(args: &[std::ffi::OsString]) -> u8 {
    cli::dispatch(args).status()
}
