//! Integration tests of the tracked `parking_lot` locks.
//!
//! Most run a small program in a child process and check its trace, as in `tests/scenarios`. `originals` checks that
//! the tracked types are drop-in replacements.

#[cfg(all(feature = "record", feature = "tracing", unix))]
#[allow(dead_code, unused_imports, reason = "the scenarios of the other test binary use the rest")]
#[path = "../common/mod.rs"]
mod common;

#[cfg(all(feature = "record", feature = "tracing", unix))]
mod condvar;
#[cfg(all(feature = "record", feature = "tracing", unix))]
mod mutex;
mod originals;
#[cfg(all(feature = "record", feature = "tracing", unix))]
mod rw_lock;
