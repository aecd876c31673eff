//! A drop-in replacement for `tokio::sync::Mutex` and its guards, which records waits, acquisitions and releases in the
//! trace. A `lock` future that is dropped while it waits is recorded as cancelled.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use ::tokio::sync as original;
use original::TryLockError;

use super::super::owned::{Owned, borrow_from};
use super::super::wait::watch;
use super::guards::{guards, maps, owned_maps};
use super::lock::{Taking, check_may_block};
use crate::recording::context::task::AtMost;
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::lock::{Held, Lock, Mode};
use crate::tracking::seen::Seen;

/// As [`tokio::sync::Mutex`](original::Mutex), tracked.
///
/// Unlike in tokio, owned guards require `T: 'static`.
#[cfg_attr(not(feature = "record"), repr(transparent))]
pub struct Mutex<T: ?Sized> {
    lock: Lock,
    inner: original::Mutex<T>,
}

impl<T> Mutex<T> {
    /// As [`Mutex::new`](original::Mutex::new), named in the trace after the type it protects: `Mutex<State>`.
    #[track_caller]
    pub fn new(value: T) -> Self {
        Self::const_new(value)
    }

    /// As [`Mutex::const_new`](original::Mutex::const_new).
    #[track_caller]
    pub const fn const_new(value: T) -> Self {
        let name = Name::Type(|| format!("Mutex<{}>", short_type_name::<T>()));
        Mutex { lock: Lock::mutex(name).awaited().protecting::<T>(), inner: original::Mutex::const_new(value) }
    }

    /// Creates a mutex with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str, value: T) -> Self {
        Mutex {
            lock: Lock::mutex(Name::Given(name)).awaited().protecting::<T>(),
            inner: original::Mutex::const_new(value),
        }
    }

    /// As [`Mutex::into_inner`](original::Mutex::into_inner).
    pub fn into_inner(self) -> T {
        self.inner.into_inner()
    }
}

impl<T: ?Sized> Mutex<T> {
    /// As [`Mutex::lock`](original::Mutex::lock).
    #[track_caller]
    pub fn lock(&self) -> impl Future<Output = MutexGuard<'_, T>> {
        self.lock_at(Seen::here())
    }

    /// As [`Mutex::lock_owned`](original::Mutex::lock_owned).
    #[track_caller]
    pub fn lock_owned(self: Arc<Self>) -> impl Future<Output = OwnedMutexGuard<T>>
    where
        T: 'static,
    {
        let seen = Seen::here();
        async move {
            // SAFETY: the guard is stored in an `Owned` with the same owner. If the future is dropped, the owner is
            // dropped last.
            let mutex = unsafe { borrow_from(&self) };
            let guard = mutex.lock_at(seen).await;
            OwnedMutexGuard(Owned::new(guard, self))
        }
    }

    /// As [`Mutex::blocking_lock`](original::Mutex::blocking_lock).
    ///
    /// # Panics
    /// If called from an async task.
    #[track_caller]
    pub fn blocking_lock(&self) -> MutexGuard<'_, T> {
        let Some(seen) = Seen::here() else { return self.hold(self.inner.blocking_lock(), None) };
        check_may_block();
        let inner = self.inner.try_lock().unwrap_or_else(|_| {
            self.lock.waits(seen, Mode::Exclusive);
            self.inner.blocking_lock()
        });
        self.hold(inner, Some(seen))
    }

    /// As [`Mutex::blocking_lock_owned`](original::Mutex::blocking_lock_owned).
    ///
    /// # Panics
    /// If called from an async task.
    #[track_caller]
    pub fn blocking_lock_owned(self: Arc<Self>) -> OwnedMutexGuard<T>
    where
        T: 'static,
    {
        // SAFETY: the guard goes into the `Owned` of the same owner.
        let guard = unsafe { borrow_from(&self) }.blocking_lock();
        OwnedMutexGuard(Owned::new(guard, self))
    }

    /// As [`Mutex::try_lock`](original::Mutex::try_lock).
    ///
    /// # Errors
    /// If the lock is held.
    #[track_caller]
    pub fn try_lock(&self) -> Result<MutexGuard<'_, T>, TryLockError> {
        let (seen, _at_most) = (Seen::here(), AtMost::from(Duration::ZERO));
        match self.inner.try_lock() {
            Ok(inner) => Ok(self.hold(inner, seen)),
            Err(error) => {
                if let Some(seen) = seen {
                    self.lock.refused(seen, Mode::Exclusive, "busy");
                }
                Err(error)
            }
        }
    }

    /// As [`Mutex::try_lock_owned`](original::Mutex::try_lock_owned).
    ///
    /// # Errors
    /// If the lock is held.
    #[track_caller]
    pub fn try_lock_owned(self: Arc<Self>) -> Result<OwnedMutexGuard<T>, TryLockError>
    where
        T: 'static,
    {
        // SAFETY: the guard goes into the `Owned` of the same owner.
        let guard = unsafe { borrow_from(&self) }.try_lock()?;
        Ok(OwnedMutexGuard(Owned::new(guard, self)))
    }

    /// As [`Mutex::get_mut`](original::Mutex::get_mut).
    pub fn get_mut(&mut self) -> &mut T {
        self.inner.get_mut()
    }

    fn lock_at(&self, seen: Option<Seen>) -> impl Future<Output = MutexGuard<'_, T>> {
        let taking = Taking::new(&self.lock, Mode::Exclusive);
        watch(seen, self.inner.lock(), taking, |taking, seen, inner| self.guard(taking.held(seen), inner))
    }

    fn hold<'a>(&'a self, inner: original::MutexGuard<'a, T>, seen: Option<Seen>) -> MutexGuard<'a, T> {
        self.guard(self.lock.acquired(seen, Mode::Exclusive, None), inner)
    }

    fn guard<'a>(&'a self, held: Held<'a>, inner: original::MutexGuard<'a, T>) -> MutexGuard<'a, T> {
        MutexGuard {
            held,
            inner,
            #[cfg(feature = "record")]
            mutex: self,
        }
    }
}

crate::forward::lock_traits!(Mutex => inner);

/// As [`tokio::sync::MutexGuard`](original::MutexGuard). The release is recorded before the lock is free, by the task
/// that drops it, with the line that acquired it.
#[must_use = "if unused the Mutex will immediately unlock"]
pub struct MutexGuard<'a, T: ?Sized> {
    // Declared first, so that its drop records the release before the lock is free.
    held: Held<'a>,
    inner: original::MutexGuard<'a, T>,
    #[cfg(feature = "record")]
    mutex: &'a Mutex<T>,
}

impl<'a, T: ?Sized> MutexGuard<'a, T> {
    /// As [`MutexGuard::mutex`](original::MutexGuard::mutex).
    pub fn mutex(this: &Self) -> &'a Mutex<T> {
        #[cfg(feature = "record")]
        return this.mutex;
        #[cfg(not(feature = "record"))]
        {
            let original = std::ptr::from_ref(original::MutexGuard::mutex(&this.inner));
            // SAFETY: without the `record` feature, `Mutex` is a `repr(transparent)` wrapper of the original.
            unsafe { &*(original as *const Mutex<T>) }
        }
    }
}

/// As [`tokio::sync::MappedMutexGuard`](original::MappedMutexGuard).
#[must_use = "if unused the Mutex will immediately unlock"]
pub struct MappedMutexGuard<'a, T: ?Sized> {
    // Declared first, as in `MutexGuard`.
    held: Held<'a>,
    inner: original::MappedMutexGuard<'a, T>,
}

/// As [`tokio::sync::OwnedMutexGuard`](original::OwnedMutexGuard).
#[must_use = "if unused the Mutex will immediately unlock"]
pub struct OwnedMutexGuard<T: ?Sized + 'static>(Owned<MutexGuard<'static, T>, Mutex<T>>);

impl<T: ?Sized> OwnedMutexGuard<T> {
    /// As [`OwnedMutexGuard::mutex`](original::OwnedMutexGuard::mutex).
    pub fn mutex(this: &Self) -> &Arc<Mutex<T>> {
        this.0.owner()
    }
}

/// As [`tokio::sync::OwnedMappedMutexGuard`](original::OwnedMappedMutexGuard).
#[must_use = "if unused the Mutex will immediately unlock"]
pub struct OwnedMappedMutexGuard<T: ?Sized + 'static, U: ?Sized + 'static = T>(
    Owned<MappedMutexGuard<'static, U>, Mutex<T>>,
);

maps! {
    MutexGuard { #[cfg(feature = "record")] mutex } => MappedMutexGuard(&mut) <U: ?Sized, F>;
    MappedMutexGuard {} => MappedMutexGuard(&mut) <U, F>;
}

owned_maps! {
    OwnedMutexGuard[T] of T, around MutexGuard => OwnedMappedMutexGuard(&mut) <V: ?Sized, F>;
    OwnedMappedMutexGuard[T U] of U, around MappedMutexGuard => OwnedMappedMutexGuard(&mut) <V, F>;
}

guards! {
    [T: ?Sized] MutexGuard<'_, T> => T: |guard| &*guard.inner, |guard| &mut *guard.inner;
    [T: ?Sized] MappedMutexGuard<'_, T> => T: |guard| &*guard.inner, |guard| &mut *guard.inner;
    [T: ?Sized + 'static] OwnedMutexGuard<T> => T: |guard| &**guard.0.guard(), |guard| &mut **guard.0.guard_mut();
    [T: ?Sized + 'static, U: ?Sized + 'static] OwnedMappedMutexGuard<T, U> => U:
        |guard| &**guard.0.guard(), |guard| &mut **guard.0.guard_mut();
}
