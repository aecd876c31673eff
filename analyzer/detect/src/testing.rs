//! Fixtures for the tests of detectors, in this crate and in those above it.

pub mod hangs;
pub mod verdict;

pub(crate) use peerscope_trace::testing::*;
