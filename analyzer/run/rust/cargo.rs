//! Simulates Rust programs: builds a Cargo command with the scheduler of `analyzer/run/rust/scheduler`, and runs its binaries.
//!
//! Tests share a process if they do under the user's command. A test of a lab, or one with nodes, gets its own.
//! `analyzer/run/design/rust-simulator.md` explains the design.

mod build_directory;
pub mod command;
pub mod copies;
pub(super) mod event;
mod events;
pub mod executions;
mod functions;
mod gaps;
mod lock_class;
mod nextest;
mod output;
pub mod probe;
pub mod process;
mod rustflags;
mod source;
pub mod suite;
mod symbols;
pub mod template;
mod toolchain;
mod unused;
pub(super) mod value;
mod workspace;

use peerscope_scheduler::protocol;
