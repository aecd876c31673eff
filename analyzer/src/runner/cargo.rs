//! Simulates Rust programs: builds a Cargo command with the scheduler of `analyzer/scheduler`, and runs its binaries.
//!
//! Each test gets a process of its own, so it runs alone as it does in its suite, and a hang or a refusal affects no
//! other. `docs/design/rust-simulator.md` explains the design.

mod build_directory;
pub(crate) mod command;
pub(crate) mod copies;
mod event;
mod events;
pub(crate) mod executions;
mod functions;
mod gaps;
mod lab;
mod nextest;
mod output;
pub(crate) mod probe;
pub(crate) mod process;
#[path = "../../scheduler/protocol.rs"]
#[rustfmt::skip]
mod protocol;
mod rustflags;
mod source;
pub(crate) mod suite;
mod symbols;
pub(crate) mod template;
mod toolchain;
mod unused;
mod workspace;
