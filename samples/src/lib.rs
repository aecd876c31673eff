//! Programs with known bugs, and their fixed variants. Many come from "the lecture": lecture 5 of MIT 6.824 (Spring 2020),
//! "Go, Threads, and Raft".
//!
//! - [`lab`]: a Raft lab with a simulated network and a tester.
//! - [`programs`]: one module per sample.
//! - [`registry`]: all samples, with their variants and expected findings.
//! - `kernels` (feature `kernels`): a regression suite of published concurrency bugs.
//! - [`asleep`]: detects blocked threads, to force an interleaving or end a hang.

pub mod asleep;
#[cfg(feature = "kernels")]
pub mod kernels;
pub mod lab;
pub mod programs;
pub mod registry;

/// Runs the Rust examples of the documentation.
#[cfg(doctest)]
mod guides {
    #[doc = include_str!("../../README.md")]
    mod readme {}
    #[doc = include_str!("../../trace-macros/README.md")]
    mod recorder {}
    #[doc = include_str!("../../docs/guide/hangs.md")]
    mod hangs {}
    #[doc = include_str!("../../docs/guide/rust.md")]
    mod rust {}
    #[doc = include_str!("../../docs/guide/raft.md")]
    mod raft {}
    #[doc = include_str!("../../docs/guide/rust-labs.md")]
    mod rust_labs {}
    #[doc = include_str!("../../docs/guide/reports.md")]
    mod reports {}
}
