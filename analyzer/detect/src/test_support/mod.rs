//! Helpers for the analyzer's unit tests and property tests.
//!
//! They include an interpreter of random concurrent programs and a simulated Raft cluster with optional bugs. Both
//! produce a trace together with the true answer, against which the bug detectors are checked.

pub(crate) mod fixture;
pub(crate) mod raft;
pub(crate) mod script;

pub(crate) use peerscope_test_support::{campaign_size, is_thorough, program, seeded};
