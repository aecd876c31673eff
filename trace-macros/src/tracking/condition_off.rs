//! Stubs of the code that records condition variable operations, for builds without the `record` feature.
//!
//! They do nothing and take no space, so a tracked condition variable compiles down to the original.

use crate::tracking::identity::Name;
use crate::tracking::lock::Lock;
use crate::tracking::seen::Seen;

/// A zero-sized stub.
#[derive(Debug)]
pub(crate) struct Condition;

impl Condition {
    pub(crate) const fn new(_: Name) -> Self {
        Condition
    }

    #[inline]
    pub(crate) fn wait<R>(
        &self,
        _: Option<Seen>,
        _: &Lock,
        wait: impl FnOnce() -> R,
        _: impl FnOnce(&R) -> (bool, bool),
    ) -> R {
        wait()
    }

    #[inline]
    pub(crate) fn notifies(&self, _: Option<Seen>, _: bool) -> Notifying {
        Notifying
    }
}

/// A zero-sized stub.
pub(crate) struct Notifying;
