//! The stub of the `clock` module for builds without the `record` feature.
//!
//! The real module adds a simulator's virtual time to recorded events. This one has the same API and does nothing.

use std::time::Duration;

/// Does nothing in this build. With the `record` feature, later events carry the time that `clock` returns.
pub fn simulated(_clock: impl Fn() -> Option<Duration> + Send + Sync + 'static) {}
