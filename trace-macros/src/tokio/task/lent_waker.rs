//! A forwarding waker for joins of tokio tasks, which keeps a finished join from looking like an open wait.
//!
//! The recorder counts the clones of a task's waker, and an extra clone suggests an untracked wait. But tokio keeps a
//! join's waker after the wait is over. An emptied `JoinSet` keeps it until a new task ends, and a `JoinHandle` until
//! it is dropped and the task's thread has released it. So tokio gets this waker instead, whose target can be swapped
//! for one that is not counted.

#[cfg(feature = "record")]
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
#[cfg(feature = "record")]
use std::task::{Wake, Waker};

/// Forwards wakeups from tokio to a joining task. It is zero-sized without the `record` feature.
#[derive(Default)]
pub(super) struct LentWaker(#[cfg(feature = "record")] Option<Arc<Slot>>);

#[cfg(feature = "record")]
#[derive(Default)]
struct Slot(Mutex<Option<Waker>>);

#[cfg(feature = "record")]
impl Slot {
    /// The caller drops or wakes the previous waker, outside the lock.
    fn replace(&self, waker: Option<Waker>) -> Option<Waker> {
        std::mem::replace(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner), waker)
    }
}

#[cfg(feature = "record")]
impl Wake for Slot {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if let Some(waker) = self.replace(None) {
            waker.wake();
        }
    }
}

impl LentWaker {
    /// Calls `poll`, with a waker that forwards to that of `context` if the wait is recorded.
    pub(super) fn poll<T>(
        &mut self,
        _is_recorded: bool,
        context: &mut Context<'_>,
        poll: impl FnOnce(&mut Context<'_>) -> Poll<T>,
    ) -> Poll<T> {
        #[cfg(feature = "record")]
        if _is_recorded {
            let slot = self.0.get_or_insert_with(Arc::default);
            slot.replace(Some(context.waker().clone()));
            return poll(&mut Context::from_waker(&Waker::from(slot.clone())));
        }
        poll(context)
    }

    /// Stops counting the waker, because there is no task left to wait for. It still wakes its task, as it would in
    /// tokio.
    pub(super) fn retire(&self) {
        #[cfg(feature = "record")]
        if let Some(slot) = &self.0
            && let Some(waker) = slot.replace(None)
        {
            slot.replace(Some(crate::tracking::task::wake::uncounted(waker)));
        }
    }
}

#[cfg(feature = "record")]
impl Drop for LentWaker {
    fn drop(&mut self) {
        if let Some(slot) = &self.0 {
            slot.replace(None);
        }
    }
}
