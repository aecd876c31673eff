//! Helpers that the tracked wrappers of `std`'s `Mutex` and `RwLock` share, for lock poisoning and for guard traits.
//!
//! A poisoned lock is still acquired, and must be recorded as such. The wrappers therefore work with a plain guard, and
//! turn it back into a `PoisonError` only when they return it.

use std::sync::{LockResult, PoisonError, TryLockError, TryLockResult};

/// Returns the guard, whether or not the lock is poisoned.
#[inline(always)]
pub(super) fn held<G>(result: LockResult<G>) -> G {
    result.unwrap_or_else(PoisonError::into_inner)
}

/// Returns the guard if the attempt acquired the lock, whether or not it is poisoned.
#[inline(always)]
pub(super) fn held_at_once<G>(result: TryLockResult<G>) -> Option<G> {
    match result {
        Ok(guard) => Some(guard),
        Err(TryLockError::Poisoned(error)) => Some(error.into_inner()),
        Err(TryLockError::WouldBlock) => None,
    }
}

/// Wraps `guard` in a `PoisonError` if the lock is poisoned.
#[inline(always)]
pub(super) fn result<G>(guard: G, is_poisoned: bool) -> LockResult<G> {
    if is_poisoned { Err(PoisonError::new(guard)) } else { Ok(guard) }
}

/// Implements `Deref`, `Debug` and `Display` for guards, by forwarding to the original guard.
macro_rules! guard_traits {
    ($($guard:ident),*) => { $(
        impl<T: ?Sized> std::ops::Deref for $guard<'_, T> {
            type Target = T;
            #[inline]
            fn deref(&self) -> &T {
                &self.inner
            }
        }

        crate::forward::debug!($guard<'_, T> => inner, for T: ?Sized + std::fmt::Debug);

        impl<T: ?Sized + std::fmt::Display> std::fmt::Display for $guard<'_, T> {
            fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                self.inner.fmt(out)
            }
        }
    )* };
}

pub(super) use guard_traits;
