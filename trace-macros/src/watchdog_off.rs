//! The stub of the hang watchdog for builds without the `record` feature. The real one reads the trace file, which such
//! a build does not write, so this one does nothing.

use std::time::Duration;

/// Does nothing in this build.
pub fn watchdog(_after: Duration) -> Watchdog {
    Watchdog(())
}

/// A stub of the handle that [`watchdog`] returns.
#[derive(Debug)]
#[must_use = "the watchdog stops when this is dropped"]
pub struct Watchdog(());

impl Watchdog {
    /// Returns 0, because this build prints no reports.
    pub fn reports(&self) -> u64 {
        0
    }
}
