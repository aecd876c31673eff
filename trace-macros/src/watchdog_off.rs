//! The stub of the hang watchdog for builds without the `record` feature. The real one reads the trace file, which such
//! a build does not write, so this one does nothing.

use std::time::Duration;

/// Does nothing in this build.
pub fn watchdog(_after: Duration) -> Watchdog {
    Watchdog(())
}

/// What [`watchdog`] returns.
#[derive(Debug)]
#[must_use = "the watchdog stops when this is dropped"]
pub struct Watchdog(());

impl Watchdog {
    /// How many reports it has written: none.
    pub fn reports(&self) -> u64 {
        0
    }
}
