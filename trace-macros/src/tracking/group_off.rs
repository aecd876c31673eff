//! Stubs of the code that records wait groups and barriers, for builds without the `record` feature.
//!
//! They do nothing and take no space, so only the underlying primitive remains in the program.

use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// A zero-sized stub.
#[derive(Debug)]
pub(crate) struct Group;

impl Group {
    pub(crate) const fn new(_: Name, _: i64) -> Self {
        Group
    }

    pub(crate) fn id(&self, seen: Seen) -> u64 {
        match *seen.recorder {}
    }

    pub(crate) fn adds(&self, seen: Seen, _: i64, _: i64, _: u64) {
        match *seen.recorder {}
    }

    pub(crate) fn done(&self, seen: Seen, _: i64, _: i64, _: u64) {
        match *seen.recorder {}
    }

    pub(crate) fn waits(&self, seen: Seen, _: i64) {
        match *seen.recorder {}
    }

    pub(crate) fn passes(&self, seen: Seen, _: u64) {
        match *seen.recorder {}
    }

    #[cfg(feature = "tokio")]
    pub(crate) fn gives_up(&self, seen: Seen) {
        match *seen.recorder {}
    }
}

/// A zero-sized stub.
#[derive(Debug)]
pub(crate) struct Parties;

/// A zero-sized stub.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Round;

impl Parties {
    pub(crate) const fn new(_: Name, _: usize) -> Self {
        Parties
    }

    #[inline]
    pub(crate) fn arrives(&self, _: Option<Seen>) -> Round {
        Round
    }

    #[cfg(feature = "tokio")]
    pub(crate) fn gives_up(&self, seen: Seen) {
        match *seen.recorder {}
    }

    #[inline]
    pub(crate) fn passes(&self, _: Option<Seen>, _: Round) {}
}
