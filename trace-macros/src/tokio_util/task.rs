//! A drop-in replacement for `tokio_util::task`. Its `TaskTracker` spawns tasks that are recorded in the trace, and its
//! `AbortOnDropHandle` wraps a tracked `JoinHandle`. Other items are re-exported unchanged.

use std::ops::Deref;
use std::pin::Pin;
use std::task::{Context, Poll};

use ::tokio_util::task as original;
pub use ::tokio_util::task::*;

use crate::tokio::runtime::Handle;
use crate::tokio::task::{self, AbortHandle, JoinError, JoinHandle, LocalSet};

/// As [`tokio_util::task::task_tracker`](original::task_tracker).
pub mod task_tracker {
    pub use ::tokio_util::task::task_tracker::*;

    pub use super::TaskTracker;
}

/// As [`tokio_util::task::TaskTracker`](original::TaskTracker), to which it dereferences. Its tasks are recorded;
/// `wait` is not.
#[derive(Clone, Default)]
pub struct TaskTracker(original::TaskTracker);

impl TaskTracker {
    /// Creates an open tracker.
    pub fn new() -> Self {
        Self::default()
    }

    /// Whether both are handles to the same tracker.
    pub fn ptr_eq(left: &original::TaskTracker, right: &original::TaskTracker) -> bool {
        original::TaskTracker::ptr_eq(left, right)
    }

    /// As [`TaskTracker::spawn`](original::TaskTracker::spawn).
    #[track_caller]
    pub fn spawn<F: Future<Output: Send> + Send + 'static>(&self, task: F) -> JoinHandle<F::Output> {
        task::spawn(self.track_future(task))
    }

    /// As [`TaskTracker::spawn_on`](original::TaskTracker::spawn_on).
    #[track_caller]
    pub fn spawn_on<F: Future<Output: Send> + Send + 'static>(
        &self,
        task: F,
        handle: &Handle,
    ) -> JoinHandle<F::Output> {
        handle.spawn(self.track_future(task))
    }

    /// As [`TaskTracker::spawn_local`](original::TaskTracker::spawn_local).
    #[track_caller]
    pub fn spawn_local<F: Future + 'static>(&self, task: F) -> JoinHandle<F::Output> {
        task::spawn_local(self.track_future(task))
    }

    /// As [`TaskTracker::spawn_local_on`](original::TaskTracker::spawn_local_on).
    #[track_caller]
    pub fn spawn_local_on<F: Future + 'static>(&self, task: F, set: &LocalSet) -> JoinHandle<F::Output> {
        set.spawn_local(self.track_future(task))
    }

    /// As [`TaskTracker::spawn_blocking`](original::TaskTracker::spawn_blocking).
    #[track_caller]
    pub fn spawn_blocking<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(&self, task: F) -> JoinHandle<T> {
        task::spawn_blocking(self.track_closure(task))
    }

    /// As [`TaskTracker::spawn_blocking_on`](original::TaskTracker::spawn_blocking_on).
    #[track_caller]
    pub fn spawn_blocking_on<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(
        &self,
        task: F,
        handle: &Handle,
    ) -> JoinHandle<T> {
        handle.spawn_blocking(self.track_closure(task))
    }

    fn track_closure<F: FnOnce() -> T, T>(&self, task: F) -> impl FnOnce() -> T + use<F, T> {
        let token = self.token();
        move || {
            let _token = token;
            task()
        }
    }
}

impl Deref for TaskTracker {
    type Target = original::TaskTracker;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

/// As [`tokio_util::task::AbortOnDropHandle`](original::AbortOnDropHandle).
#[must_use = "dropping the handle aborts the task"]
pub struct AbortOnDropHandle<T> {
    guard: AbortGuard,
    handle: JoinHandle<T>,
}

struct AbortGuard(Option<AbortHandle>);

impl Drop for AbortGuard {
    fn drop(&mut self) {
        self.0.iter().for_each(AbortHandle::abort);
    }
}

impl<T> AbortOnDropHandle<T> {
    /// Wraps `handle`.
    pub fn new(handle: JoinHandle<T>) -> Self {
        Self { guard: AbortGuard(Some(handle.abort_handle())), handle }
    }

    /// As [`JoinHandle::abort`].
    pub fn abort(&self) {
        self.handle.abort();
    }

    /// As [`JoinHandle::is_finished`].
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }

    /// As [`JoinHandle::abort_handle`].
    pub fn abort_handle(&self) -> AbortHandle {
        self.handle.abort_handle()
    }

    /// Returns the handle without aborting the task.
    pub fn detach(mut self) -> JoinHandle<T> {
        self.guard.0 = None;
        self.handle
    }
}

impl<T> AsRef<JoinHandle<T>> for AbortOnDropHandle<T> {
    fn as_ref(&self) -> &JoinHandle<T> {
        &self.handle
    }
}

impl<T> Future for AbortOnDropHandle<T> {
    type Output = Result<T, JoinError>;

    #[track_caller]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.handle).poll(context)
    }
}

impl<T> std::fmt::Debug for AbortOnDropHandle<T> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("AbortOnDropHandle").field("id", &self.handle.id()).finish()
    }
}

crate::forward::debug!(TaskTracker => 0);
