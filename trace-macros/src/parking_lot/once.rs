//! A drop-in replacement for `parking_lot::Once` that records which thread runs the initializer and which threads wait
//! for it.

use ::parking_lot::OnceState;

use crate::tracking::identity::Name;
use crate::tracking::once::Initialisation;
use crate::tracking::seen::Seen;

/// As [`parking_lot::Once`](::parking_lot::Once), tracked as [`sync::Once`](crate::sync::Once) is.
pub struct Once {
    initialisation: Initialisation,
    inner: ::parking_lot::Once,
}

impl Once {
    /// Same as in the original type.
    #[track_caller]
    pub const fn new() -> Self {
        Once::named("Once")
    }

    /// Like `new`, with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        Once { initialisation: Initialisation::new(Name::Given(name)), inner: ::parking_lot::Once::new() }
    }

    /// Same as in the original type.
    pub fn state(&self) -> OnceState {
        self.inner.state()
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// If `run` panics, or an earlier call panicked.
    #[track_caller]
    pub fn call_once<F: FnOnce()>(&self, run: F) {
        let seen = Seen::here();
        self.initialisation.make(seen, self.state().done(), |is_mine| {
            self.inner.call_once(|| {
                *is_mine = true;
                self.initialisation.run(seen, "poisoned", run);
            });
        });
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// If `run` panics.
    #[track_caller]
    pub fn call_once_force<F: FnOnce(OnceState)>(&self, run: F) {
        let seen = Seen::here();
        self.initialisation.make(seen, self.state().done(), |is_mine| {
            self.inner.call_once_force(|state| {
                *is_mine = true;
                self.initialisation.run(seen, "poisoned", || run(state));
            });
        });
    }
}

crate::forward::default!(Once);
crate::forward::debug!(Once => inner);
