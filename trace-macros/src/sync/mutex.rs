//! A drop-in replacement for `std::sync::Mutex` that records waits, acquisitions and releases in the trace, with their
//! source lines.

use std::convert::Infallible;
use std::ops::DerefMut;
use std::panic::Location;
use std::sync::{LockResult, TryLockError, TryLockResult};

use super::taking::{guard_traits, held, held_at_once, result};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::lock::{Alone, Lock, Mode};
use crate::tracking::seen::Seen;

/// As [`std::sync::Mutex`], tracked.
///
/// Use its guards with this crate's [`Condvar`](super::Condvar). The one in `std` would release the lock without
/// recording it.
pub struct Mutex<T: ?Sized> {
    lock: Lock,
    inner: std::sync::Mutex<T>,
}

impl<T> Mutex<T> {
    /// As [`std::sync::Mutex::new`], named in the trace after the type it protects: `Mutex<State>`.
    #[track_caller]
    pub const fn new(value: T) -> Self {
        let name = Name::Type(|| format!("Mutex<{}>", short_type_name::<T>()));
        Mutex { lock: Lock::mutex(name).protecting::<T>(), inner: std::sync::Mutex::new(value) }
    }

    /// Creates a mutex with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str, value: T) -> Self {
        Mutex { lock: Lock::mutex(Name::Given(name)).protecting::<T>(), inner: std::sync::Mutex::new(value) }
    }

    /// As [`std::sync::Mutex::into_inner`].
    ///
    /// # Errors
    /// If a holder panicked.
    pub fn into_inner(self) -> LockResult<T> {
        self.inner.into_inner()
    }
}

impl<T: ?Sized> Mutex<T> {
    /// As [`std::sync::Mutex::lock`].
    ///
    /// # Errors
    /// If a holder panicked. The lock is still acquired.
    #[inline]
    #[track_caller]
    pub fn lock(&self) -> LockResult<MutexGuard<'_, T>> {
        let (inner, line) = (&self.inner, Location::caller());
        let (attempt, wait) = (|| held_at_once(inner.try_lock()), || Ok::<_, Infallible>(held(inner.lock())));
        let Ok(guard) = self.lock.take(Mode::Exclusive, || line, attempt, wait, || inner.is_poisoned());
        self.guard(guard)
    }

    /// As [`std::sync::Mutex::try_lock`].
    ///
    /// # Errors
    /// If the lock is held, or a holder panicked.
    #[track_caller]
    pub fn try_lock(&self) -> TryLockResult<MutexGuard<'_, T>> {
        let (inner, seen) = (&self.inner, Seen::here());
        let attempt = || held_at_once(inner.try_lock());
        let guard = self.lock.try_take(seen, Mode::Exclusive, attempt, || inner.is_poisoned());
        Ok(self.guard(guard.ok_or(TryLockError::WouldBlock)?)?)
    }

    #[inline(always)]
    fn guard<'a>(&'a self, inner: std::sync::MutexGuard<'a, T>) -> LockResult<MutexGuard<'a, T>> {
        result(MutexGuard::new(&self.lock, inner), self.is_poisoned())
    }

    /// As [`std::sync::Mutex::is_poisoned`].
    pub fn is_poisoned(&self) -> bool {
        self.inner.is_poisoned()
    }

    /// As [`std::sync::Mutex::clear_poison`].
    pub fn clear_poison(&self) {
        self.inner.clear_poison();
    }

    /// As [`std::sync::Mutex::get_mut`].
    ///
    /// # Errors
    /// If a holder panicked.
    pub fn get_mut(&mut self) -> LockResult<&mut T> {
        self.inner.get_mut()
    }
}

crate::forward::lock_traits!(Mutex => inner);

/// As [`std::sync::MutexGuard`]. The release is recorded before the lock is free, with the line that acquired it.
#[must_use = "if unused the Mutex will immediately unlock"]
pub struct MutexGuard<'a, T: ?Sized> {
    // Declared first, so that its drop records the release before the lock is free.
    held: Alone<'a>,
    inner: std::sync::MutexGuard<'a, T>,
}

impl<'a, T: ?Sized> MutexGuard<'a, T> {
    #[inline(always)]
    pub(super) fn new(lock: &'a Lock, inner: std::sync::MutexGuard<'a, T>) -> Self {
        MutexGuard { held: Alone::new(lock), inner }
    }

    /// Splits the guard without recording a release, for a condition variable, which records the release itself.
    pub(super) fn into_parts(self) -> (&'a Lock, std::sync::MutexGuard<'a, T>) {
        (self.held.into_lock(), self.inner)
    }
}

guard_traits!(MutexGuard);

impl<T: ?Sized> DerefMut for MutexGuard<'_, T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        &mut self.inner
    }
}
