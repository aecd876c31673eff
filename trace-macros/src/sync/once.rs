//! A drop-in replacement for `std::sync::Once` that records which thread runs the initializer and which threads wait
//! for it.

use std::sync::OnceState;

use crate::tracking::identity::Name;
use crate::tracking::once::Initialisation;
use crate::tracking::seen::Seen;

/// As [`std::sync::Once`], tracked.
///
/// The call is recorded as a lock that is held while the closure runs. Other threads wait for that lock.
pub struct Once {
    initialisation: Initialisation,
    inner: std::sync::Once,
}

impl Once {
    /// As [`std::sync::Once::new`].
    #[track_caller]
    #[expect(clippy::new_without_default, reason = "the original has none either")]
    pub const fn new() -> Self {
        Once { initialisation: Initialisation::new(Name::Given("Once")), inner: std::sync::Once::new() }
    }

    /// Like `new`, with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        Once { initialisation: Initialisation::new(Name::Given(name)), inner: std::sync::Once::new() }
    }

    /// As [`std::sync::Once::call_once`].
    ///
    /// # Panics
    /// If `run` panics, or an earlier call panicked.
    #[track_caller]
    pub fn call_once<F: FnOnce()>(&self, run: F) {
        let seen = Seen::here();
        self.initialisation.make(seen, self.inner.is_completed(), |is_mine| {
            self.inner.call_once(|| {
                *is_mine = true;
                self.initialisation.run(seen, "poisoned", run);
            });
        });
    }

    /// As [`std::sync::Once::call_once_force`].
    ///
    /// # Panics
    /// If `run` panics.
    #[track_caller]
    pub fn call_once_force<F: FnOnce(&OnceState)>(&self, run: F) {
        let seen = Seen::here();
        self.initialisation.make(seen, self.inner.is_completed(), |is_mine| {
            self.inner.call_once_force(|state| {
                *is_mine = true;
                self.initialisation.run(seen, "poisoned", || run(state));
            });
        });
    }

    /// As [`std::sync::Once::is_completed`].
    pub fn is_completed(&self) -> bool {
        self.inner.is_completed()
    }

    /// As [`std::sync::Once::wait`].
    ///
    /// # Panics
    /// If the call panicked.
    #[track_caller]
    pub fn wait(&self) {
        let seen = Seen::here();
        if !self.inner.is_completed() {
            self.initialisation.awaits(seen);
        }
        self.inner.wait();
        self.initialisation.passed(seen);
    }

    /// As [`std::sync::Once::wait_force`].
    #[track_caller]
    pub fn wait_force(&self) {
        let seen = Seen::here();
        if !self.inner.is_completed() {
            self.initialisation.awaits(seen);
        }
        self.inner.wait_force();
        self.initialisation.passed(seen);
    }
}

crate::forward::debug!(Once => inner);
