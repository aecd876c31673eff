//! Stubs of the code that records lock operations, for builds without the `record` feature.
//!
//! They only call the original operation and take no space, so a tracked lock compiles down to the original lock.

use std::marker::PhantomData;
use std::panic::Location;

use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// The mode in which a lock is held. This build does not record it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    Exclusive,
    Shared,
    #[cfg(feature = "parking_lot")]
    Upgradable,
}

/// A zero-sized stub.
#[derive(Debug)]
pub(crate) struct Lock;

impl Lock {
    pub(crate) const fn mutex(_: Name) -> Self {
        Lock
    }

    pub(crate) const fn read_write(_: Name, _: &'static str) -> Self {
        Lock
    }

    #[cfg(feature = "tokio")]
    pub(crate) const fn awaited(self) -> Self {
        self
    }

    #[expect(
        clippy::extra_unused_type_parameters,
        reason = "the lock that records says by it whether there is data inside"
    )]
    pub(crate) const fn protecting<T>(self) -> Self {
        self
    }

    #[cfg(feature = "parking_lot")]
    pub(crate) const fn with_data(self) -> Self {
        self
    }

    #[inline]
    pub(crate) fn take<G, E>(
        &self,
        _: Mode,
        _: impl FnOnce() -> &'static Location<'static>,
        _: impl FnOnce() -> Option<G>,
        wait: impl FnOnce() -> Result<G, E>,
        _: impl FnOnce() -> bool,
    ) -> Result<G, E> {
        wait()
    }

    #[inline]
    pub(crate) fn try_take<G>(
        &self,
        _: Option<Seen>,
        _: Mode,
        attempt: impl FnOnce() -> Option<G>,
        _: impl FnOnce() -> bool,
    ) -> Option<G> {
        attempt()
    }

    pub(crate) fn waits(&self, seen: Seen, _: Mode) {
        match *seen.recorder {}
    }

    pub(crate) fn taken(&self, seen: Seen, _: Mode, _: bool, _: Option<u64>) {
        match *seen.recorder {}
    }

    #[inline]
    pub(crate) fn acquired(&self, _: Option<Seen>, _: Mode, _: Option<&str>) -> Held<'_> {
        Held(PhantomData)
    }

    pub(crate) fn refused(&self, seen: Seen, _: Mode, _: &str) {
        match *seen.recorder {}
    }

    #[cfg(feature = "parking_lot")]
    #[inline]
    pub(crate) fn let_go(&self, _: Mode) -> Option<&'static Location<'static>> {
        None
    }

    #[cfg(feature = "parking_lot")]
    pub(crate) fn is_kept(&self, _: Mode) -> bool {
        false
    }

    #[cfg(feature = "parking_lot")]
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        match *seen.recorder {}
    }

    #[inline]
    pub(crate) fn change_mode(&self, _: Option<Seen>, _: (Mode, Mode)) {}
}

/// Records nothing.
#[derive(Debug)]
pub(crate) struct Held<'a>(PhantomData<&'a Lock>);

impl<'a> Held<'a> {
    #[cfg(feature = "tokio")]
    #[inline]
    pub(crate) fn downgrade(self, _: Option<Seen>) -> Held<'a> {
        self
    }
}

/// Records nothing.
#[derive(Debug)]
pub(crate) struct Alone<'a>(PhantomData<&'a Lock>);

impl<'a> Alone<'a> {
    #[inline]
    pub(crate) fn new(_: &'a Lock) -> Self {
        Alone(PhantomData)
    }

    #[inline]
    pub(crate) fn into_lock(self) -> &'a Lock {
        &Lock
    }
}

/// Records nothing.
#[derive(Debug)]
pub(crate) struct Together<'a>(PhantomData<&'a Lock>);

impl<'a> Together<'a> {
    #[inline]
    pub(crate) fn new(_: &'a Lock) -> Self {
        Together(PhantomData)
    }
}
