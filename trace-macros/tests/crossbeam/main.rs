//! Integration tests of the tracked `crossbeam` channels, wait groups and scoped threads.
//!
//! Most run a small program in a child process and check its trace, as in `tests/scenarios`. `originals` checks that
//! the tracked types are drop-in replacements.

#[cfg(all(feature = "record", feature = "tracing", unix))]
mod channels;
#[cfg(all(feature = "record", feature = "tracing", unix))]
#[allow(dead_code, unused_imports, reason = "the scenarios of the other test binary use the rest")]
#[path = "../common/mod.rs"]
mod common;
mod originals;
#[cfg(all(feature = "record", feature = "tracing", unix))]
mod selects;
#[cfg(all(feature = "record", feature = "tracing", unix))]
mod threads;
#[cfg(all(feature = "record", feature = "tracing", unix))]
mod wait_groups;
