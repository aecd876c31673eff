//! What is apart from its neighbours in the processor's cache.

use std::ops::Deref;

/// What each thread changes that begins or ends. What all threads read at each event must not share a line of the cache with it.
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
