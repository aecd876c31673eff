//! A drop-in replacement for `std::sync::RwLock` that records waits, acquisitions and releases in the trace, with their
//! modes and source lines.

use std::convert::Infallible;
use std::ops::DerefMut;
use std::panic::Location;
use std::sync::{LockResult, TryLockError, TryLockResult};

use super::taking::{guard_traits, held, held_at_once, result};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::lock::{Alone, Lock, Mode, Together};
use crate::tracking::seen::Seen;

/// The original's policy. On Linux, a new reader waits if a writer is waiting. Elsewhere the policy is unspecified.
const POLICY: &str = if cfg!(target_os = "linux") { "writer-first" } else { "unknown" };

/// As [`std::sync::RwLock`], tracked.
pub struct RwLock<T: ?Sized> {
    lock: Lock,
    inner: std::sync::RwLock<T>,
}

impl<T> RwLock<T> {
    /// As [`std::sync::RwLock::new`], named in the trace after the type it protects: `RwLock<State>`.
    #[track_caller]
    pub const fn new(value: T) -> Self {
        let name = Name::Type(|| format!("RwLock<{}>", short_type_name::<T>()));
        RwLock { lock: Lock::read_write(name, POLICY).protecting::<T>(), inner: std::sync::RwLock::new(value) }
    }

    /// Creates a read-write lock with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str, value: T) -> Self {
        RwLock {
            lock: Lock::read_write(Name::Given(name), POLICY).protecting::<T>(),
            inner: std::sync::RwLock::new(value),
        }
    }

    /// As [`std::sync::RwLock::into_inner`].
    ///
    /// # Errors
    /// If a writer panicked.
    pub fn into_inner(self) -> LockResult<T> {
        self.inner.into_inner()
    }
}

impl<T: ?Sized> RwLock<T> {
    /// As [`std::sync::RwLock::read`].
    ///
    /// # Errors
    /// If a writer panicked. The lock is still acquired.
    #[inline]
    #[track_caller]
    pub fn read(&self) -> LockResult<RwLockReadGuard<'_, T>> {
        let (inner, line) = (&self.inner, Location::caller());
        let (attempt, wait) = (|| held_at_once(inner.try_read()), || Ok::<_, Infallible>(held(inner.read())));
        let Ok(guard) = self.lock.take(Mode::Shared, || line, attempt, wait, || inner.is_poisoned());
        result(RwLockReadGuard::new(&self.lock, guard), inner.is_poisoned())
    }

    /// As [`std::sync::RwLock::write`].
    ///
    /// # Errors
    /// If a writer panicked. The lock is still acquired.
    #[inline]
    #[track_caller]
    pub fn write(&self) -> LockResult<RwLockWriteGuard<'_, T>> {
        let (inner, line) = (&self.inner, Location::caller());
        let (attempt, wait) = (|| held_at_once(inner.try_write()), || Ok::<_, Infallible>(held(inner.write())));
        let Ok(guard) = self.lock.take(Mode::Exclusive, || line, attempt, wait, || inner.is_poisoned());
        result(RwLockWriteGuard::new(&self.lock, guard), inner.is_poisoned())
    }

    /// As [`std::sync::RwLock::try_read`].
    ///
    /// # Errors
    /// If a writer holds the lock, or panicked.
    #[track_caller]
    pub fn try_read(&self) -> TryLockResult<RwLockReadGuard<'_, T>> {
        let (inner, seen) = (&self.inner, Seen::here());
        let attempt = || held_at_once(inner.try_read());
        let guard = self.lock.try_take(seen, Mode::Shared, attempt, || inner.is_poisoned());
        let guard = guard.ok_or(TryLockError::WouldBlock)?;
        Ok(result(RwLockReadGuard::new(&self.lock, guard), inner.is_poisoned())?)
    }

    /// As [`std::sync::RwLock::try_write`].
    ///
    /// # Errors
    /// If the lock is held, or a writer panicked.
    #[track_caller]
    pub fn try_write(&self) -> TryLockResult<RwLockWriteGuard<'_, T>> {
        let (inner, seen) = (&self.inner, Seen::here());
        let attempt = || held_at_once(inner.try_write());
        let guard = self.lock.try_take(seen, Mode::Exclusive, attempt, || inner.is_poisoned());
        let guard = guard.ok_or(TryLockError::WouldBlock)?;
        Ok(result(RwLockWriteGuard::new(&self.lock, guard), inner.is_poisoned())?)
    }

    /// As [`std::sync::RwLock::is_poisoned`].
    pub fn is_poisoned(&self) -> bool {
        self.inner.is_poisoned()
    }

    /// As [`std::sync::RwLock::clear_poison`].
    pub fn clear_poison(&self) {
        self.inner.clear_poison();
    }

    /// As [`std::sync::RwLock::get_mut`].
    ///
    /// # Errors
    /// If a writer panicked.
    pub fn get_mut(&mut self) -> LockResult<&mut T> {
        self.inner.get_mut()
    }
}

crate::forward::lock_traits!(RwLock => inner);

/// As [`std::sync::RwLockReadGuard`]. The release is recorded before the lock is free, with the line that acquired it.
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct RwLockReadGuard<'a, T: ?Sized> {
    // Declared first, so that its drop records the release before the lock is free.
    _held: Together<'a>,
    inner: std::sync::RwLockReadGuard<'a, T>,
}

/// As [`std::sync::RwLockWriteGuard`]. The release is recorded before the lock is free, with the line that acquired it.
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct RwLockWriteGuard<'a, T: ?Sized> {
    // Declared first, as in `RwLockReadGuard`.
    held: Alone<'a>,
    inner: std::sync::RwLockWriteGuard<'a, T>,
}

impl<'a, T: ?Sized> RwLockReadGuard<'a, T> {
    #[inline(always)]
    fn new(lock: &'a Lock, inner: std::sync::RwLockReadGuard<'a, T>) -> Self {
        RwLockReadGuard { _held: Together::new(lock), inner }
    }
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    #[inline(always)]
    fn new(lock: &'a Lock, inner: std::sync::RwLockWriteGuard<'a, T>) -> Self {
        RwLockWriteGuard { held: Alone::new(lock), inner }
    }

    /// As [`std::sync::RwLockWriteGuard::downgrade`].
    #[track_caller]
    pub fn downgrade(guard: Self) -> RwLockReadGuard<'a, T> {
        let RwLockWriteGuard { held, inner } = guard;
        let lock = held.into_lock();
        // Record the downgrade while the lock is still exclusive.
        lock.change_mode(Seen::here(), (Mode::Exclusive, Mode::Shared));
        RwLockReadGuard::new(lock, std::sync::RwLockWriteGuard::downgrade(inner))
    }
}

impl<T: ?Sized> DerefMut for RwLockWriteGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.inner
    }
}

guard_traits!(RwLockReadGuard, RwLockWriteGuard);
