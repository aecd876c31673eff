//! Cache-line padding, which prevents false sharing between a frequently written value and its neighbors in memory.

use std::ops::Deref;

/// Gives a value cache lines of its own. It wraps state that threads write when they start or end, which must not share
/// a line with state that all threads read on every event.
#[derive(Debug, Default)]
#[repr(align(128))]
pub(crate) struct Apart<T>(pub(crate) T);

impl<T> Deref for Apart<T> {
    type Target = T;

    #[inline(always)]
    fn deref(&self) -> &T {
        &self.0
    }
}
