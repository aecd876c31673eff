//! Helpers for the importers' tests: converting a text to its events, and the seeded configuration for property tests.

use proptest::test_runner::{Config as ProptestConfig, RngSeed};
use serde_json::Value;

use crate::format::Format;
use crate::origin::Origin;
use crate::output::{Imported, Summary};
use crate::reader::Reader;
use crate::rules::Rule;

/// Imports `text` and returns its events, without the header and `process.end`.
pub(crate) fn import(format: &Format, text: &str) -> (Vec<Value>, Summary) {
    import_with(format, text, &[])
}

/// Like [`import`], with rules.
pub(crate) fn import_with(format: &Format, text: &str, rules: &[Rule]) -> (Vec<Value>, Summary) {
    let (events, imported) = import_from(format, text, Origin::default(), rules);
    (events.into_iter().filter(|event| event["kind"] != "process.end").collect(), imported.summary)
}

/// Imports the file at `origin`, and returns all its events as they were before they were normalized.
pub(crate) fn import_from(format: &Format, text: &str, origin: Origin, rules: &[Rule]) -> (Vec<Value>, Imported) {
    let mut reader = Reader::new(format, origin, rules);
    reader.read(text.as_bytes()).unwrap();
    let written = reader.written();
    let imported = reader.finish().unwrap();
    (std::mem::take(&mut written.lock().unwrap()), imported)
}

/// The configuration of every property test. `PROPTEST_RNG_SEED` selects another seed.
pub(crate) fn seeded() -> ProptestConfig {
    ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() }
}
