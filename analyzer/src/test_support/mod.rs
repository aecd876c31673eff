//! Helpers for the analyzer's unit tests and property tests.
//!
//! They include an interpreter of random concurrent programs and a simulated Raft cluster with optional bugs. Both
//! produce a trace together with the true answer, against which the bug detectors are checked.

pub(crate) mod fixture;
pub(crate) mod program;
pub(crate) mod raft;
pub(crate) mod script;

use proptest::test_runner::{Config as ProptestConfig, RngSeed};

/// The configuration of every property test. `PROPTEST_RNG_SEED` selects another seed.
pub(crate) fn seeded() -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}

/// Whether seeded campaigns run at their full size, as in `.ci/long`.
pub(crate) fn is_thorough() -> bool {
    std::env::var_os("PEERSCOPE_TEST_THOROUGH").is_some()
}

/// The number of cases of a campaign whose full size is `full`. `PROPTEST_CASES` overrides it.
pub(crate) fn campaign_size(full: u32) -> u32 {
    let requested = std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok());
    requested.unwrap_or(if is_thorough() { full } else { full.div_ceil(10) })
}
