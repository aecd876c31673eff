//! Stubs of the code that records the permits of the tracked tokio `Semaphore` and `Notify`, for builds without the
//! `record` feature. They record nothing and add no size to those types.

use std::marker::PhantomData;

use super::super::wait::Wait;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// A zero-sized stub.
#[derive(Debug)]
pub(super) struct Permits;

impl Permits {
    pub(super) const fn new(_: Name, _: usize) -> Self {
        Permits
    }

    pub(super) fn waits(&self, seen: Seen, _: usize) {
        match *seen.recorder {}
    }

    pub(super) fn acquired(&self, seen: Seen, _: usize) -> bool {
        match *seen.recorder {}
    }

    pub(super) fn refused(&self, seen: Seen, _: usize, _: &str) {
        match *seen.recorder {}
    }

    pub(super) fn released(&self, seen: Seen, _: usize) {
        match *seen.recorder {}
    }
}

/// A stub for an acquisition of permits.
pub(super) struct Taking<'a> {
    pub(super) permits: &'a Permits,
    pub(super) n: usize,
}

impl Wait for Taking<'_> {
    fn begins(&mut self, seen: Seen) {
        match *seen.recorder {}
    }

    fn is_cancelled(&self, seen: Seen) {
        match *seen.recorder {}
    }
}

/// A zero-sized stub.
#[derive(Debug)]
pub(super) struct Taken<'a>(PhantomData<&'a Permits>);

impl<'a> Taken<'a> {
    #[inline]
    pub(super) fn new(_: &'a Permits, _: usize, _: Option<Seen>) -> Self {
        Taken(PhantomData)
    }

    pub(super) fn forget(self) {}

    pub(super) fn merge(&mut self, _: Self) {}

    #[inline]
    pub(super) fn split(&mut self, _: usize) -> Self {
        Taken(PhantomData)
    }
}
