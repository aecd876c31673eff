//! A drop-in replacement for [`futures::task`]. Its [`SpawnExt`] passes the caller's source line to a tracked executor,
//! and its [`RemoteHandle`] records the wait for a task's result. Other items are re-exported unchanged.

use std::pin::Pin;

use ::futures::FutureExt as _;
pub use ::futures::task::*;

use super::channel::oneshot;
use crate::tracking::seen::Line;

/// As [`futures::task::SpawnExt`].
pub trait SpawnExt: Spawn {
    /// Spawns a task. Fails if the executor has shut down.
    #[track_caller]
    fn spawn<F: Future<Output = ()> + Send + 'static>(&self, future: F) -> Result<(), SpawnError> {
        self.spawn_obj(Box::new(future).into())
    }

    /// Spawns a task and returns a future of its output. Fails if the executor has shut down.
    #[track_caller]
    fn spawn_with_handle<F>(&self, future: F) -> Result<RemoteHandle<F::Output>, SpawnError>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let ((task, inner), (sender, done), line) = (future.remote_handle(), oneshot::channel(), Line::here());
        self.spawn(task.map(move |()| _ = sender.send_at(line.seen(), TaskDone)))?;
        Ok(RemoteHandle { done, inner })
    }
}

impl<S: Spawn + ?Sized> SpawnExt for S {}

#[derive(Debug)]
struct TaskDone;

/// As [`futures::future::RemoteHandle`]. Awaiting it is recorded as a receive from a channel.
#[derive(Debug)]
#[must_use = "dropping the handle cancels the task"]
pub struct RemoteHandle<T> {
    done: oneshot::Receiver<TaskDone>,
    inner: ::futures::future::RemoteHandle<T>,
}

impl<T> RemoteHandle<T> {
    /// Drops the handle without cancelling the task.
    pub fn forget(self) {
        self.inner.forget();
    }
}

impl<T: 'static> Future for RemoteHandle<T> {
    type Output = T;

    #[track_caller]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let _ = std::task::ready!(Pin::new(&mut self.done).poll(context));
        self.inner.poll_unpin(context)
    }
}
