//! Fixtures for the tests of detectors, in this crate and in those above it.

#[doc(hidden)]
pub mod hangs;
#[doc(hidden)]
pub mod verdict;

pub(crate) use peerscope_trace::testing::*;
