//! A drop-in replacement for `parking_lot::Condvar` that records waits, notifications and wakeups in the trace.

use std::time::{Duration, Instant};

use ::parking_lot::WaitTimeoutResult;

use super::MutexGuard;
use crate::recording::context::task::AtMost;
use crate::tracking::condition::Condition;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// The guard that the original condition variable needs.
type OriginalGuard<'a> = ::parking_lot::MutexGuard<'a, ()>;

/// As [`parking_lot::Condvar`](::parking_lot::Condvar), tracked. It takes guards of [`Mutex`](super::Mutex), and
/// records the same events as [`sync::Condvar`](crate::sync::Condvar).
pub struct Condvar {
    condition: Condition,
    inner: ::parking_lot::Condvar,
}

crate::forward::default!(Condvar);

impl Condvar {
    crate::tracking::marks::mark_external!(|this| this.condition.mark_external());

    /// As [`parking_lot::Condvar::new`](::parking_lot::Condvar::new).
    #[track_caller]
    pub const fn new() -> Self {
        Condvar::named("Condvar")
    }

    /// Creates a condition variable with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        Condvar { condition: Condition::new(Name::Given(name)), inner: ::parking_lot::Condvar::new() }
    }

    /// Wakes one waiting thread, and returns whether there was one.
    #[track_caller]
    pub fn notify_one(&self) -> bool {
        let _notifying = self.condition.notifies(Seen::here(), false);
        self.inner.notify_one()
    }

    /// Wakes all waiting threads, and returns their number.
    #[track_caller]
    pub fn notify_all(&self) -> usize {
        let _notifying = self.condition.notifies(Seen::here(), true);
        self.inner.notify_all()
    }

    /// Blocks until notified, releasing the mutex while it waits.
    ///
    /// # Panics
    /// If another thread is waiting with a different mutex.
    #[track_caller]
    pub fn wait<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>) {
        self.wait_by(guard, |inner, guard| {
            inner.wait(guard);
            in_time()
        });
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_until<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, timeout: Instant) -> WaitTimeoutResult {
        let _at_most = AtMost::from(timeout);
        self.wait_by(guard, |inner, guard| inner.wait_until(guard, timeout))
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_for<T: ?Sized>(&self, guard: &mut MutexGuard<'_, T>, timeout: Duration) -> WaitTimeoutResult {
        let _at_most = AtMost::from(timeout);
        self.wait_by(guard, |inner, guard| inner.wait_for(guard, timeout))
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_while<T, F>(&self, guard: &mut MutexGuard<'_, T>, mut condition: F)
    where
        T: ?Sized,
        F: FnMut(&mut T) -> bool,
    {
        while condition(&mut **guard) {
            self.wait(guard);
        }
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_while_until<T, F>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: F,
        timeout: Instant,
    ) -> WaitTimeoutResult
    where
        T: ?Sized,
        F: FnMut(&mut T) -> bool,
    {
        let mut result = in_time();
        while !result.timed_out() && condition(&mut **guard) {
            result = self.wait_until(guard, timeout);
        }
        result
    }

    /// Same as in the original type.
    ///
    /// # Panics
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_while_for<T, F>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        mut condition: F,
        timeout: Duration,
    ) -> WaitTimeoutResult
    where
        T: ?Sized,
        F: FnMut(&mut T) -> bool,
    {
        if let Some(limit) = Instant::now().checked_add(timeout) {
            return self.wait_while_until(guard, condition, limit);
        }
        // The deadline overflows `Instant`, so wait without a timeout.
        self.wait_while(guard, &mut condition);
        in_time()
    }

    #[track_caller]
    fn wait_by<T: ?Sized>(
        &self,
        guard: &mut MutexGuard<'_, T>,
        wait: impl FnOnce(&::parking_lot::Condvar, &mut OriginalGuard<'_>) -> WaitTimeoutResult,
    ) -> WaitTimeoutResult {
        let mut result = in_time();
        // SAFETY: the guard proves that the task holds the lock, and it stays borrowed until the lock is held again.
        unsafe {
            MutexGuard::mutex(guard).raw().wait(&self.condition, |guard| {
                result = wait(&self.inner, guard);
                result.timed_out()
            });
        }
        result
    }
}

crate::forward::debug!(Condvar => inner);

/// Returns a result that did not time out. The type has no public constructor, so this runs a wait that returns at
/// once.
fn in_time() -> WaitTimeoutResult {
    let own = ::parking_lot::Mutex::new(());
    ::parking_lot::Condvar::new().wait_while_for(&mut own.lock(), |()| false, Duration::ZERO)
}
