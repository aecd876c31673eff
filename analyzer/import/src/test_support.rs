//! Helpers for the importers' tests: converting a text to its events, and the seeded configuration for property tests.

use std::io::BufRead;

use proptest::test_runner::{Config as ProptestConfig, RngSeed};
use serde_json::Value;

use crate::format::Format;
use crate::output::Summary;
use crate::reader::Reader;
use crate::rules::Rule;

/// Imports `text` and returns its events, without the header and `process.end`.
pub(crate) fn import(format: &Format, text: &str) -> (Vec<Value>, Summary) {
    import_with(format, text, &[])
}

/// Like [`import`], with rules.
pub(crate) fn import_with(format: &Format, text: &str, rules: &[Rule]) -> (Vec<Value>, Summary) {
    let mut reader = Reader::new(format, text.as_bytes(), rules);
    let events = (&mut reader).lines().skip(1).map(|line| serde_json::from_str(&line.unwrap()).unwrap());
    let events = events.filter(|event: &Value| event["kind"] != "process.end").collect();
    (events, reader.finish())
}

/// The configuration of every property test. `PROPTEST_RNG_SEED` selects another seed.
pub(crate) fn seeded() -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}
