//! What the unit tests of the analyzer's crates share: seeds, random concurrent programs and small native files.

#![allow(missing_docs, reason = "only tests use this crate")]

pub mod images;
pub mod program;

use proptest::test_runner::{Config as ProptestConfig, RngSeed};

/// The configuration of every property test. `PROPTEST_RNG_SEED` selects another seed.
pub fn seeded() -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}

/// Whether seeded campaigns run at their full size, as in `.ci/long`.
pub fn is_thorough() -> bool {
    std::env::var_os("PEERSCOPE_TEST_THOROUGH").is_some()
}

/// The number of cases of a campaign whose full size is `full`. `PROPTEST_CASES` overrides it.
pub fn campaign_size(full: u32) -> u32 {
    let requested = std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok());
    requested.unwrap_or(if is_thorough() { full } else { full.div_ceil(10) })
}
