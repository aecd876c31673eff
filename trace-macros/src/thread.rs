//! A drop-in replacement for [`std::thread`] that records spawns, joins, sleeps and panics. A new thread inherits its
//! parent's peer and test. Items that never block are re-exported unchanged.

mod builder;
#[cfg_attr(not(feature = "record"), path = "thread/child_off.rs")]
mod child;
mod children;
mod handle;
mod park;
mod scope;
mod sleep;

pub use std::thread::{AccessError, LocalKey, Result, ThreadId, available_parallelism, panicking, yield_now};

pub use self::builder::Builder;
#[cfg(all(feature = "crossbeam", feature = "record"))]
pub(crate) use self::child::Child;
#[cfg(all(feature = "crossbeam", feature = "record"))]
pub(crate) use self::children::Children;
pub use self::handle::{JoinHandle, ScopedJoinHandle};
#[allow(deprecated, reason = "kept for callers that still use it")]
pub use self::park::{Thread, current, park, park_timeout, park_timeout_ms};
pub use self::scope::{Scope, scope};
#[allow(deprecated, reason = "kept for callers that still use it")]
pub use self::sleep::{sleep, sleep_ms};

/// As [`std::thread::spawn`]. The new thread inherits the current peer and test.
#[track_caller]
pub fn spawn<F, T>(run: F) -> JoinHandle<T>
where
    F: FnOnce() -> T + Send + 'static,
    T: Send + 'static,
{
    match Builder::new().spawn(run) {
        Ok(handle) => handle,
        Err(error) => panic!("failed to spawn thread: {error}"),
    }
}
