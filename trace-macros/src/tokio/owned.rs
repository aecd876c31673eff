//! [`Owned`], a guard stored together with the `Arc` of the lock that it borrows from.
//!
//! It implements `lock_owned` and similar methods of the tracked tokio types. Tokio's own versions need an `Arc` of
//! tokio's type, but the caller has an `Arc` of our wrapper. So an ordinary borrowing guard is used, with its lifetime
//! extended.

use std::fmt;
use std::mem::{ManuallyDrop, MaybeUninit};
use std::ops::{Deref, DerefMut};
use std::sync::Arc;

/// Borrows the contents of `owner` with a `'static` lifetime. The reference is valid only while the caller keeps
/// `owner`.
///
/// # Safety
/// The result, and anything that borrows from it, must be stored in an [`Owned`] with the same owner, or be dropped
/// before `owner`.
pub(super) unsafe fn borrow_from<O: ?Sized + 'static>(owner: &Arc<O>) -> &'static O {
    // SAFETY: an `Arc` never moves its contents, and the caller keeps it alive while the reference is used.
    unsafe { &*Arc::as_ptr(owner) }
}

/// A guard that borrows from what `owner` keeps alive.
pub(super) struct Owned<G, O: ?Sized> {
    /// Always initialized. It is a `MaybeUninit` because its references become invalid during the call that drops it,
    /// while the compiler assumes that a plain reference in an argument stays valid for the whole call.
    guard: MaybeUninit<G>,
    owner: ManuallyDrop<Arc<O>>,
}

impl<G, O: ?Sized> Owned<G, O> {
    /// Keeps `guard`, which borrows from `owner`.
    pub(super) fn new(guard: G, owner: Arc<O>) -> Self {
        Owned { guard: MaybeUninit::new(guard), owner: ManuallyDrop::new(owner) }
    }

    pub(super) fn guard(&self) -> &G {
        // SAFETY: the guard is initialized until `self` is dropped or taken apart.
        unsafe { self.guard.assume_init_ref() }
    }

    pub(super) fn guard_mut(&mut self) -> &mut G {
        // SAFETY: as above.
        unsafe { self.guard.assume_init_mut() }
    }

    pub(super) fn owner(&self) -> &Arc<O> {
        &self.owner
    }

    /// Replaces the guard with another of the same owner. `change` must not let the guard escape in any other way.
    pub(super) fn map<H>(self, change: impl FnOnce(G) -> H) -> Owned<H, O> {
        let (guard, owner) = self.into_parts();
        Owned::new(change(guard), owner)
    }

    /// As [`Owned::map`], where the change may fail.
    pub(super) fn try_map<H, I>(self, change: impl FnOnce(G) -> Result<H, I>) -> Result<Owned<H, O>, Owned<I, O>> {
        let (guard, owner) = self.into_parts();
        match change(guard) {
            Ok(guard) => Ok(Owned::new(guard, owner)),
            Err(guard) => Err(Owned::new(guard, owner)),
        }
    }

    /// Returns the guard and the owner. The guard must go into another `Owned` of that owner, or be dropped before the
    /// owner.
    pub(super) fn into_parts(self) -> (G, Arc<O>) {
        let mut whole = ManuallyDrop::new(self);
        // SAFETY: both fields are initialized, and `whole` is never used or dropped afterwards.
        unsafe { (whole.guard.assume_init_read(), ManuallyDrop::take(&mut whole.owner)) }
    }
}

impl<G, O: ?Sized> Drop for Owned<G, O> {
    fn drop(&mut self) {
        // SAFETY: both fields are initialized, and this is their last use. The guard is dropped before what it borrows
        // from.
        unsafe {
            self.guard.assume_init_drop();
            ManuallyDrop::drop(&mut self.owner);
        }
    }
}

impl<G: Deref, O: ?Sized> Deref for Owned<G, O> {
    type Target = G::Target;
    fn deref(&self) -> &G::Target {
        self.guard()
    }
}

impl<G: DerefMut, O: ?Sized> DerefMut for Owned<G, O> {
    fn deref_mut(&mut self) -> &mut G::Target {
        self.guard_mut()
    }
}

impl<G: fmt::Debug, O: ?Sized> fmt::Debug for Owned<G, O> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.guard().fmt(out)
    }
}
