//! A drop-in replacement for `std::sync::Barrier` that records each thread's arrival and wait in the trace.

use std::sync::BarrierWaitResult;

use crate::tracking::group::Parties;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// As [`std::sync::Barrier`], tracked.
///
/// It is recorded as a wait group that counts the missing threads. Each arrival is a `group.done`, and all but the last
/// thread wait. The last resets the count (`group.add`), and all continue.
pub struct Barrier {
    parties: Parties,
    inner: std::sync::Barrier,
}

impl Barrier {
    /// As [`std::sync::Barrier::new`].
    #[track_caller]
    pub const fn new(n: usize) -> Self {
        Barrier { parties: Parties::new(Name::Given("Barrier"), n), inner: std::sync::Barrier::new(n) }
    }

    /// Creates a barrier with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str, n: usize) -> Self {
        Barrier { parties: Parties::new(Name::Given(name), n), inner: std::sync::Barrier::new(n) }
    }

    /// As [`std::sync::Barrier::wait`].
    #[track_caller]
    pub fn wait(&self) -> BarrierWaitResult {
        let seen = Seen::here();
        let round = self.parties.arrives(seen);
        let result = self.inner.wait();
        self.parties.passes(seen, round);
        result
    }
}

crate::forward::debug!(Barrier => inner);
