//! Condition variables in a build without the feature `record`: nothing but the original is left of them.

use crate::tracking::identity::Name;
use crate::tracking::lock::Lock;
use crate::tracking::seen::Seen;

/// Takes no room.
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

/// Counts nothing.
pub(crate) struct Notifying;
