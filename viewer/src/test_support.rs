//! Helpers for the unit tests.

use proptest::test_runner::{Config as ProptestConfig, RngSeed};

/// The configuration of every property test. `PROPTEST_RNG_SEED` selects another seed.
pub(crate) fn seeded() -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}
