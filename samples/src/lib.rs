//! Programs with known bugs, and their fixed variants. Many come from "the lecture": lecture 5 of MIT 6.824 (Spring 2020),
//! "Go, Threads, and Raft".
//!
//! This crate is the `peerscope-samples` command and has no supported library interface. To record your own program, use
//! [`peerscope`]; to check a trace, use `peerscope_analyzer`.
//!
//! # Example: two leaders in one term
//!
//! ```text
//! peerscope-samples run raft-stale-votes -o votes.pscope
//! peerscope check votes.pscope
//! ```
//!
//! The report gives `stale-reply-acted-on` as the root cause: a candidate counts a vote from term 1 in term 2. The fix is
//! to drop a reply unless the term is still that of the request. `peerscope-samples list` shows all samples.
//!
//! # Source layout
//!
//! - `lab`: a Raft lab with a simulated network and a tester.
//! - `programs`: one module per sample.
//! - `registry`: all samples, with their variants and expected findings.
//! - `kernels` (feature `kernels`): a regression suite of published concurrency bugs.
//! - `asleep`: detects blocked threads, to force an interleaving or end a hang.

#![allow(missing_docs, reason = "an item is public only for the command and its tests")]

pub mod asleep;
#[cfg(feature = "kernels")]
pub mod kernels;
pub mod lab;
pub mod programs;
pub mod registry;

/// Runs the Rust examples of the documentation.
#[cfg(doctest)]
mod guides {
    #[doc = include_str!("../../trace-macros/README.md")]
    mod recorder {}
    #[doc = include_str!("../../docs/guide/hangs.md")]
    mod hangs {}
    #[doc = include_str!("../../docs/guide/own-protocol.md")]
    mod own_protocol {}
    #[doc = include_str!("../../docs/guide/nodes.md")]
    mod nodes {}
    #[doc = include_str!("../../docs/reference/raft.md")]
    mod raft_rules {}
    #[doc = include_str!("../../docs/guide/rust.md")]
    mod rust {}
    #[doc = include_str!("../../trace-macros/ADAPTERS.md")]
    mod rust_adapters {}
    #[doc = include_str!("../../docs/guide/reports.md")]
    mod reports {}
}
