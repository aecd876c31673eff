//! A raw mutex that wraps `parking_lot`'s, and records waits, acquisitions and releases in the trace.
//!
//! `lock_api` builds the tracked `Mutex`, `FairMutex` and `ReentrantMutex` on top of it.

use std::mem::ManuallyDrop;
use std::time::{Duration, Instant};

use ::parking_lot::lock_api;

use super::tracked::Tracked;
use crate::recording::context::task::AtMost;
use crate::recording::recorder::is_recording;
use crate::tracking::condition::Condition;
use crate::tracking::identity::Name;
use crate::tracking::lock::Mode;

/// As [`parking_lot::RawMutex`](::parking_lot::RawMutex), tracked.
pub type RawMutex = TrackedMutex<::parking_lot::RawMutex>;
/// As [`parking_lot::RawFairMutex`](::parking_lot::RawFairMutex), tracked.
pub type RawFairMutex = TrackedMutex<::parking_lot::RawFairMutex>;

/// The raw mutex `R`, tracked.
pub struct TrackedMutex<R> {
    tracked: Tracked,
    /// A whole mutex rather than `R`, because the original condition variable needs a guard.
    inner: lock_api::Mutex<R, ()>,
}

impl<R: lock_api::RawMutex> TrackedMutex<R> {
    #[track_caller]
    pub(super) const fn new(name: Name) -> Self {
        TrackedMutex { tracked: Tracked::mutex(name), inner: lock_api::Mutex::from_raw(R::INIT, ()) }
    }

    fn raw(&self) -> &R {
        // SAFETY: every use of it follows the rules of raw locks, as the callers below explain.
        unsafe { self.inner.raw() }
    }

    /// Records a wait on `condition`. `wait` gets a guard of the original mutex, and returns whether it timed out.
    ///
    /// # Safety
    /// The current task must hold the lock.
    #[track_caller]
    pub(super) unsafe fn wait(
        &self,
        condition: &Condition,
        wait: impl FnOnce(&mut lock_api::MutexGuard<'_, R, ()>) -> bool,
    ) {
        // SAFETY: the caller holds the lock. This guard is never dropped, and the caller's guard does not unlock while
        // this one exists.
        let mut guard = unsafe { ManuallyDrop::new(self.inner.make_guard_unchecked()) };
        self.tracked.wait(condition, || wait(&mut guard));
    }
}

// SAFETY: holding this lock means holding the original, which provides mutual exclusion.
unsafe impl<R: lock_api::RawMutex> lock_api::RawMutex for TrackedMutex<R> {
    const INIT: Self = TrackedMutex::new(Name::Given("Mutex"));
    type GuardMarker = lock_api::GuardNoSend;

    #[inline]
    #[track_caller]
    fn lock(&self) {
        let wait = || {
            self.raw().lock();
            true
        };
        self.tracked.take(Mode::Exclusive, || self.raw().try_lock(), wait);
    }

    #[inline]
    #[track_caller]
    fn try_lock(&self) -> bool {
        self.tracked.try_take(Mode::Exclusive, || self.raw().try_lock())
    }

    #[inline]
    unsafe fn unlock(&self) {
        self.tracked.let_go(Mode::Exclusive);
        // SAFETY: the caller holds the lock.
        unsafe { self.raw().unlock() };
    }

    fn is_locked(&self) -> bool {
        self.raw().is_locked()
    }
}

// SAFETY: as above.
unsafe impl<R: lock_api::RawMutexFair> lock_api::RawMutexFair for TrackedMutex<R> {
    #[inline]
    unsafe fn unlock_fair(&self) {
        self.tracked.let_go(Mode::Exclusive);
        // SAFETY: the caller holds the lock.
        unsafe { self.raw().unlock_fair() };
    }

    #[track_caller]
    unsafe fn bump(&self) {
        // SAFETY: the caller holds the lock, and holds it again afterwards.
        unsafe {
            if is_recording() {
                self.unlock_fair();
                lock_api::RawMutex::lock(self);
            } else {
                self.raw().bump();
            }
        }
    }
}

// SAFETY: as above.
unsafe impl<R> lock_api::RawMutexTimed for TrackedMutex<R>
where
    R: lock_api::RawMutexTimed<Duration = Duration, Instant = Instant>,
{
    type Duration = Duration;
    type Instant = Instant;

    #[track_caller]
    fn try_lock_for(&self, timeout: Duration) -> bool {
        let _at_most = AtMost::from(timeout);
        self.tracked.take(Mode::Exclusive, || self.raw().try_lock(), || self.raw().try_lock_for(timeout))
    }

    #[track_caller]
    fn try_lock_until(&self, timeout: Instant) -> bool {
        let _at_most = AtMost::from(timeout);
        self.tracked.take(Mode::Exclusive, || self.raw().try_lock(), || self.raw().try_lock_until(timeout))
    }
}
