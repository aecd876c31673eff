//! Integration tests of the tracked tokio types.
//!
//! As in `tests/scenarios`, each scenario runs in a child process, and the test checks its trace. The scenarios use a
//! single-threaded runtime with paused time, so the order of polls is deterministic. `originals` checks that the
//! tracked types are drop-in replacements.

mod originals;
#[cfg(all(feature = "record", feature = "tracing", unix))]
mod scenarios;

#[cfg(all(feature = "record", feature = "tracing", unix))]
#[allow(dead_code, unused_imports, reason = "the scenarios of the other test binary use the rest")]
#[path = "../common/mod.rs"]
mod common;
