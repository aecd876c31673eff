//! A drop-in replacement for `std::sync::Condvar` that records waits, notifications and wakeups in the trace.

use std::sync::{LockResult, PoisonError, WaitTimeoutResult};
use std::time::{Duration, Instant};

use super::MutexGuard;
use crate::recording::context::task::AtMost;
use crate::tracking::condition::Condition;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// As [`std::sync::Condvar`], tracked. It takes guards of [`Mutex`](super::Mutex).
///
/// `std` reacquires the lock before `wait` returns, so the moment of the wakeup is not observable. `cond.wake` is
/// therefore recorded once the lock is held again, with no `lock.wait`, and the time spent waiting for the lock counts
/// as part of the wait. A waiter that was notified but cannot get the lock has a `cond.notify` after its `cond.wait`.
///
/// The `waiters` field of a notification counts the threads that were waiting just before it. A wakeup is linked to a
/// notification only if there was exactly one during the wait.
pub struct Condvar {
    condition: Condition,
    inner: std::sync::Condvar,
}

crate::forward::default!(Condvar);

impl Condvar {
    crate::tracking::marks::mark_external!(|this| this.condition.mark_external());

    /// As [`std::sync::Condvar::new`].
    #[track_caller]
    pub const fn new() -> Self {
        Condvar { condition: Condition::new(Name::Given("Condvar")), inner: std::sync::Condvar::new() }
    }

    /// Creates a condition variable with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        Condvar { condition: Condition::new(Name::Given(name)), inner: std::sync::Condvar::new() }
    }

    /// As [`std::sync::Condvar::wait`].
    ///
    /// # Errors
    /// If a holder of the mutex panicked. The lock is still acquired.
    #[track_caller]
    pub fn wait<'a, T>(&self, guard: MutexGuard<'a, T>) -> LockResult<MutexGuard<'a, T>> {
        let (lock, inner) = guard.into_parts();
        let result =
            self.condition.wait(Seen::here(), lock, || self.inner.wait(inner), |result| (false, result.is_err()));
        result_of(result, |inner| MutexGuard::new(lock, inner))
    }

    /// As [`std::sync::Condvar::wait_while`].
    ///
    /// # Errors
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_while<'a, T, F>(&self, mut guard: MutexGuard<'a, T>, mut condition: F) -> LockResult<MutexGuard<'a, T>>
    where
        F: FnMut(&mut T) -> bool,
    {
        while condition(&mut *guard) {
            guard = self.wait(guard)?;
        }
        Ok(guard)
    }

    /// As [`std::sync::Condvar::wait_timeout`].
    ///
    /// # Errors
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_timeout<'a, T>(
        &self,
        guard: MutexGuard<'a, T>,
        timeout: Duration,
    ) -> LockResult<(MutexGuard<'a, T>, WaitTimeoutResult)> {
        let (lock, inner) = guard.into_parts();
        let ended = |result: &LockResult<(_, WaitTimeoutResult)>| {
            let timed_out = result.as_ref().unwrap_or_else(PoisonError::get_ref).1.timed_out();
            (timed_out, result.is_err())
        };
        let wait = || self.inner.wait_timeout(inner, timeout);
        let _at_most = AtMost::from(timeout);
        let result = self.condition.wait(Seen::here(), lock, wait, ended);
        result_of(result, |(inner, wait)| (MutexGuard::new(lock, inner), wait))
    }

    /// As [`std::sync::Condvar::wait_timeout_ms`]. Returns `false` if the wait timed out.
    ///
    /// # Errors
    /// As [`Condvar::wait`].
    #[deprecated(note = "replaced by `wait_timeout`")]
    #[track_caller]
    pub fn wait_timeout_ms<'a, T>(&self, guard: MutexGuard<'a, T>, ms: u32) -> LockResult<(MutexGuard<'a, T>, bool)> {
        match self.wait_timeout(guard, Duration::from_millis(u64::from(ms))) {
            Ok((guard, result)) => Ok((guard, !result.timed_out())),
            Err(error) => {
                let (guard, result) = error.into_inner();
                Err(PoisonError::new((guard, !result.timed_out())))
            }
        }
    }

    /// As [`std::sync::Condvar::wait_timeout_while`].
    ///
    /// # Errors
    /// As [`Condvar::wait`].
    #[track_caller]
    pub fn wait_timeout_while<'a, T, F>(
        &self,
        mut guard: MutexGuard<'a, T>,
        timeout: Duration,
        mut condition: F,
    ) -> LockResult<(MutexGuard<'a, T>, WaitTimeoutResult)>
    where
        F: FnMut(&mut T) -> bool,
    {
        let start = Instant::now();
        loop {
            if !condition(&mut *guard) {
                return Ok((guard, timed_out(false)));
            }
            let Some(left) = timeout.checked_sub(start.elapsed()) else {
                return Ok((guard, timed_out(true)));
            };
            guard = self.wait_timeout(guard, left)?.0;
        }
    }

    /// As [`std::sync::Condvar::notify_one`].
    #[track_caller]
    pub fn notify_one(&self) {
        let _notifying = self.condition.notifies(Seen::here(), false);
        self.inner.notify_one();
    }

    /// As [`std::sync::Condvar::notify_all`].
    #[track_caller]
    pub fn notify_all(&self) {
        let _notifying = self.condition.notifies(Seen::here(), true);
        self.inner.notify_all();
    }
}

crate::forward::debug!(Condvar => inner);

/// Maps the value in a `LockResult`, whether it is poisoned or not.
fn result_of<A, B>(result: LockResult<A>, make: impl FnOnce(A) -> B) -> LockResult<B> {
    match result {
        Ok(inner) => Ok(make(inner)),
        Err(error) => Err(PoisonError::new(make(error.into_inner()))),
    }
}

/// Creates a `WaitTimeoutResult`. The type has no public constructor, so this runs a wait that returns at once.
fn timed_out(yes: bool) -> WaitTimeoutResult {
    let (own, nobody) = (std::sync::Mutex::new(()), std::sync::Condvar::new());
    let guard = own.lock().unwrap_or_else(PoisonError::into_inner);
    nobody.wait_timeout_while(guard, Duration::ZERO, |()| yes).unwrap_or_else(PoisonError::into_inner).1
}
