//! Stubs of the code that records one-time initialization (`Once`, `OnceLock` and similar types), for builds without
//! the `record` feature. They only run the original operation, and take no space.

use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// A zero-sized stub.
#[derive(Debug)]
pub(crate) struct Initialisation;

impl Initialisation {
    pub(crate) const fn new(_: Name) -> Self {
        Initialisation
    }

    #[cfg(feature = "tokio")]
    pub(crate) const fn awaited(_: Name) -> Self {
        Initialisation
    }

    #[inline]
    pub(crate) fn attempts(&self, _: Option<Seen>) -> Attempt {
        Attempt
    }

    #[inline]
    pub(crate) fn make(&self, _: Option<Seen>, is_done: bool, original: impl FnOnce(&mut bool)) {
        if !is_done {
            original(&mut false);
        }
    }

    #[inline]
    pub(crate) fn awaits(&self, _: Option<Seen>) {}

    #[inline]
    pub(crate) fn run<R>(&self, _: Option<Seen>, _: &'static str, run: impl FnOnce() -> R) -> R {
        run()
    }

    #[cfg(feature = "tokio")]
    #[inline]
    pub(crate) fn begins(&self, _: Option<Seen>, _: &'static str) -> Running {
        Running
    }

    #[cfg(feature = "tokio")]
    pub(crate) fn is_given_up(&self, seen: Seen) {
        match *seen.recorder {}
    }

    #[inline]
    pub(crate) fn passed(&self, _: Option<Seen>) {}
}

/// A zero-sized stub.
pub(crate) struct Attempt;

/// A zero-sized stub.
#[cfg(feature = "tokio")]
pub(crate) struct Running;

#[cfg(feature = "tokio")]
impl Running {
    #[inline]
    pub(crate) fn succeeds(self) {}
}
