//! The owned guards of a tracked tokio `RwLock`, as returned by `read_owned` and `write_owned`.
//!
//! Each combines a borrowing guard, which records the release in the trace, with an `Arc` that keeps the lock alive.

use std::sync::Arc;

#[allow(unused_imports, reason = "links of the documentation lead there")]
use ::tokio::sync as original;

use super::super::super::owned::Owned;
use super::super::guards::{guards, owned_maps};
use super::{RwLock, RwLockMappedWriteGuard, RwLockReadGuard, RwLockWriteGuard};

/// As [`tokio::sync::OwnedRwLockReadGuard`](original::OwnedRwLockReadGuard).
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct OwnedRwLockReadGuard<T: ?Sized + 'static, U: ?Sized + 'static = T>(
    pub(super) Owned<RwLockReadGuard<'static, U>, RwLock<T>>,
);

impl<T: ?Sized, U: ?Sized> OwnedRwLockReadGuard<T, U> {
    /// As [`OwnedRwLockReadGuard::rwlock`](original::OwnedRwLockReadGuard::rwlock).
    pub fn rwlock(this: &Self) -> &Arc<RwLock<T>> {
        this.0.owner()
    }
}

/// As [`tokio::sync::OwnedRwLockWriteGuard`](original::OwnedRwLockWriteGuard).
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct OwnedRwLockWriteGuard<T: ?Sized + 'static>(pub(super) Owned<RwLockWriteGuard<'static, T>, RwLock<T>>);

impl<T: ?Sized> OwnedRwLockWriteGuard<T> {
    /// As [`OwnedRwLockWriteGuard::downgrade_map`](original::OwnedRwLockWriteGuard::downgrade_map).
    #[track_caller]
    pub fn downgrade_map<F, U: ?Sized>(this: Self, f: F) -> OwnedRwLockReadGuard<T, U>
    where
        F: FnOnce(&T) -> &U,
    {
        OwnedRwLockReadGuard::map(this.downgrade(), f)
    }

    /// As [`OwnedRwLockWriteGuard::try_downgrade_map`](original::OwnedRwLockWriteGuard::try_downgrade_map).
    ///
    /// # Errors
    /// Returns the original guard if `f` returns `None`.
    #[track_caller]
    pub fn try_downgrade_map<F, U: ?Sized>(this: Self, f: F) -> Result<OwnedRwLockReadGuard<T, U>, Self>
    where
        F: FnOnce(&T) -> Option<&U>,
    {
        let (guard, owner) = this.0.into_parts();
        match RwLockWriteGuard::try_downgrade_map(guard, f) {
            Ok(guard) => Ok(OwnedRwLockReadGuard(Owned::new(guard, owner))),
            Err(guard) => Err(OwnedRwLockWriteGuard(Owned::new(guard, owner))),
        }
    }

    /// As [`OwnedRwLockWriteGuard::into_mapped`](original::OwnedRwLockWriteGuard::into_mapped).
    pub fn into_mapped(this: Self) -> OwnedRwLockMappedWriteGuard<T> {
        OwnedRwLockWriteGuard::map(this, |value| value)
    }

    /// As [`OwnedRwLockWriteGuard::downgrade`](original::OwnedRwLockWriteGuard::downgrade).
    #[track_caller]
    pub fn downgrade(self) -> OwnedRwLockReadGuard<T> {
        let (guard, owner) = self.0.into_parts();
        OwnedRwLockReadGuard(Owned::new(guard.downgrade(), owner))
    }

    /// As [`OwnedRwLockWriteGuard::rwlock`](original::OwnedRwLockWriteGuard::rwlock).
    pub fn rwlock(this: &Self) -> &Arc<RwLock<T>> {
        this.0.owner()
    }
}

/// As [`tokio::sync::OwnedRwLockMappedWriteGuard`](original::OwnedRwLockMappedWriteGuard).
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct OwnedRwLockMappedWriteGuard<T: ?Sized + 'static, U: ?Sized + 'static = T>(
    Owned<RwLockMappedWriteGuard<'static, U>, RwLock<T>>,
);

impl<T: ?Sized, U: ?Sized> OwnedRwLockMappedWriteGuard<T, U> {
    /// As [`OwnedRwLockMappedWriteGuard::rwlock`](original::OwnedRwLockMappedWriteGuard::rwlock).
    pub fn rwlock(this: &Self) -> &Arc<RwLock<T>> {
        this.0.owner()
    }
}

owned_maps! {
    OwnedRwLockReadGuard[T U] of U, around RwLockReadGuard => OwnedRwLockReadGuard(&) <F, V: ?Sized>;
    OwnedRwLockWriteGuard[T] of T, around RwLockWriteGuard => OwnedRwLockMappedWriteGuard(&mut) <F, V: ?Sized>;
    OwnedRwLockMappedWriteGuard[T U] of U, around RwLockMappedWriteGuard => OwnedRwLockMappedWriteGuard(&mut) <F, V: ?Sized>;
}

guards! {
    [T: ?Sized + 'static, U: ?Sized + 'static] OwnedRwLockReadGuard<T, U> => U: |guard| &**guard.0.guard();
    [T: ?Sized + 'static] OwnedRwLockWriteGuard<T> => T: |guard| &**guard.0.guard(), |guard| &mut **guard.0.guard_mut();
    [T: ?Sized + 'static, U: ?Sized + 'static] OwnedRwLockMappedWriteGuard<T, U> => U:
        |guard| &**guard.0.guard(), |guard| &mut **guard.0.guard_mut();
}
