//! The read and write guards that borrow a tracked tokio `RwLock`. Each wraps tokio's guard, and records the release in
//! the trace when it is dropped. Downgrades are recorded too.

use ::tokio::sync as original;

use super::super::guards::{guards, maps};
use crate::tracking::lock::Held;
use crate::tracking::seen::Seen;

/// As [`tokio::sync::RwLockReadGuard`](original::RwLockReadGuard). The release is recorded before the lock is free, by
/// the task that drops it, with the line that acquired it.
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct RwLockReadGuard<'a, T: ?Sized> {
    // Declared first, so that its drop records the release before the lock is free.
    pub(super) held: Held<'a>,
    pub(super) inner: original::RwLockReadGuard<'a, T>,
}

/// As [`tokio::sync::RwLockWriteGuard`](original::RwLockWriteGuard); see [`RwLockReadGuard`].
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct RwLockWriteGuard<'a, T: ?Sized> {
    // Declared first, as in `RwLockReadGuard`.
    pub(super) held: Held<'a>,
    pub(super) inner: original::RwLockWriteGuard<'a, T>,
}

impl<'a, T: ?Sized> RwLockWriteGuard<'a, T> {
    /// As [`RwLockWriteGuard::downgrade_map`](original::RwLockWriteGuard::downgrade_map).
    #[track_caller]
    pub fn downgrade_map<F, U: ?Sized>(this: Self, f: F) -> RwLockReadGuard<'a, U>
    where
        F: FnOnce(&T) -> &U,
    {
        RwLockReadGuard::map(this.downgrade(), f)
    }

    /// As [`RwLockWriteGuard::try_downgrade_map`](original::RwLockWriteGuard::try_downgrade_map).
    ///
    /// # Errors
    /// Returns the original guard if `f` returns `None`.
    #[track_caller]
    pub fn try_downgrade_map<F, U: ?Sized>(this: Self, f: F) -> Result<RwLockReadGuard<'a, U>, Self>
    where
        F: FnOnce(&T) -> Option<&U>,
    {
        let seen = Seen::here();
        let mut held = Some(this.held);
        let downgraded = original::RwLockWriteGuard::try_downgrade_map(this.inner, |value| {
            let part = f(value)?;
            // Record the downgrade while the lock is still exclusive.
            held = held.take().map(|held| held.downgrade(seen));
            Some(part)
        });
        let held = held.expect("it was put back");
        match downgraded {
            Ok(inner) => Ok(RwLockReadGuard { held, inner }),
            Err(inner) => Err(RwLockWriteGuard { held, inner }),
        }
    }

    /// As [`RwLockWriteGuard::into_mapped`](original::RwLockWriteGuard::into_mapped).
    pub fn into_mapped(this: Self) -> RwLockMappedWriteGuard<'a, T> {
        RwLockWriteGuard::map(this, |value| value)
    }

    /// As [`RwLockWriteGuard::downgrade`](original::RwLockWriteGuard::downgrade).
    #[track_caller]
    pub fn downgrade(self) -> RwLockReadGuard<'a, T> {
        // Record the downgrade while the lock is still exclusive.
        let held = self.held.downgrade(Seen::here());
        RwLockReadGuard { held, inner: self.inner.downgrade() }
    }
}

/// As [`tokio::sync::RwLockMappedWriteGuard`](original::RwLockMappedWriteGuard); see [`RwLockReadGuard`].
#[must_use = "if unused the RwLock will immediately unlock"]
pub struct RwLockMappedWriteGuard<'a, T: ?Sized> {
    // Declared first, as in `RwLockReadGuard`.
    pub(super) held: Held<'a>,
    pub(super) inner: original::RwLockMappedWriteGuard<'a, T>,
}

maps! {
    RwLockReadGuard {} => RwLockReadGuard(&) <F, U: ?Sized>;
    RwLockWriteGuard {} => RwLockMappedWriteGuard(&mut) <F, U: ?Sized>;
    RwLockMappedWriteGuard {} => RwLockMappedWriteGuard(&mut) <F, U: ?Sized>;
}

guards! {
    [T: ?Sized] RwLockReadGuard<'_, T> => T: |guard| &*guard.inner;
    [T: ?Sized] RwLockWriteGuard<'_, T> => T: |guard| &*guard.inner, |guard| &mut *guard.inner;
    [T: ?Sized] RwLockMappedWriteGuard<'_, T> => T: |guard| &*guard.inner, |guard| &mut *guard.inner;
}
