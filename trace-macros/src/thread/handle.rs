//! Drop-in replacements for `std::thread::JoinHandle` and `ScopedJoinHandle`. They record in the trace when a thread
//! starts to wait for another, and when the join completes.

use std::thread::Result;

use super::Thread;
use super::child::Child;
use crate::tracking::seen::Seen;

/// As [`std::thread::JoinHandle`], with recorded joins.
pub struct JoinHandle<T> {
    pub(super) inner: std::thread::JoinHandle<T>,
    pub(super) child: Child,
}

impl<T> JoinHandle<T> {
    /// As [`std::thread::JoinHandle::join`].
    ///
    /// # Errors
    /// Returns the panic payload if the thread panicked.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        self.child.join(Seen::here(), || self.inner.join())
    }

    /// As [`std::thread::JoinHandle::thread`].
    pub fn thread(&self) -> &Thread {
        Thread::of(self.inner.thread())
    }

    /// As [`std::thread::JoinHandle::is_finished`].
    pub fn is_finished(&self) -> bool {
        self.inner.is_finished()
    }

    /// Returns the `std` handle. Joining through it is not recorded.
    pub fn into_inner(self) -> std::thread::JoinHandle<T> {
        self.inner
    }
}

impl<T> From<JoinHandle<T>> for std::thread::JoinHandle<T> {
    fn from(handle: JoinHandle<T>) -> Self {
        handle.inner
    }
}

/// For a thread that another library spawned. Its join is not recorded, because its task id is unknown.
impl<T> From<std::thread::JoinHandle<T>> for JoinHandle<T> {
    fn from(inner: std::thread::JoinHandle<T>) -> Self {
        JoinHandle { inner, child: Child::UNSEEN }
    }
}

#[cfg(unix)]
impl<T> std::os::unix::thread::JoinHandleExt for JoinHandle<T> {
    fn as_pthread_t(&self) -> std::os::unix::thread::RawPthread {
        self.inner.as_pthread_t()
    }

    fn into_pthread_t(self) -> std::os::unix::thread::RawPthread {
        self.inner.into_pthread_t()
    }
}

crate::forward::debug!(JoinHandle<T> => inner, for T);

/// As [`std::thread::ScopedJoinHandle`].
pub struct ScopedJoinHandle<'scope, T> {
    pub(super) inner: std::thread::ScopedJoinHandle<'scope, T>,
    pub(super) child: Child,
}

impl<T> ScopedJoinHandle<'_, T> {
    /// As [`std::thread::ScopedJoinHandle::join`].
    ///
    /// # Errors
    /// Returns the panic payload if the thread panicked.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        self.child.join(Seen::here(), || self.inner.join())
    }

    /// As [`std::thread::ScopedJoinHandle::thread`].
    pub fn thread(&self) -> &Thread {
        Thread::of(self.inner.thread())
    }

    /// As [`std::thread::ScopedJoinHandle::is_finished`].
    pub fn is_finished(&self) -> bool {
        self.inner.is_finished()
    }
}

crate::forward::debug!(ScopedJoinHandle<'_, T> => inner, for T);
