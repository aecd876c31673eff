//! Drop-in replacements for tokio's `spawn_local` and `LocalSet`, which run tasks that stay on one thread. The tasks
//! are recorded in the trace, together with that thread.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use ::tokio::runtime::{Id, Runtime};
use ::tokio::task::LocalEnterGuard;

use super::super::run::{Home, Main, driving};
use super::{JoinHandle, announced};

/// As [`tokio::task::spawn_local`](::tokio::task::spawn_local).
///
/// A local task may hold the guard of [`Peer::enter`](crate::Peer::enter) across an `.await`; it affects only that
/// task.
#[track_caller]
pub fn spawn_local<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + 'static,
    F::Output: 'static,
{
    let (future, child) = announced(Box::pin(future), &Home::OnThread);
    JoinHandle::new(::tokio::task::spawn_local(future), child)
}

/// As [`tokio::task::LocalSet`](::tokio::task::LocalSet).
#[derive(Default)]
pub struct LocalSet {
    inner: ::tokio::task::LocalSet,
}

impl LocalSet {
    /// As [`LocalSet::new`](::tokio::task::LocalSet::new).
    pub fn new() -> Self {
        Self::default()
    }

    /// As [`LocalSet::id`](::tokio::task::LocalSet::id).
    pub fn id(&self) -> Id {
        self.inner.id()
    }

    /// As [`LocalSet::enter`](::tokio::task::LocalSet::enter).
    pub fn enter(&self) -> LocalEnterGuard {
        self.inner.enter()
    }

    /// As [`LocalSet::spawn_local`](::tokio::task::LocalSet::spawn_local).
    #[track_caller]
    pub fn spawn_local<F>(&self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + 'static,
        F::Output: 'static,
    {
        let (future, child) = announced(Box::pin(future), &Home::OnThread);
        JoinHandle::new(self.inner.spawn_local(future), child)
    }

    /// As [`LocalSet::block_on`](::tokio::task::LocalSet::block_on).
    #[track_caller]
    pub fn block_on<F: Future>(&self, runtime: &Runtime, future: F) -> F::Output {
        let main = Main::new(future);
        driving(runtime.handle(), || self.inner.block_on(runtime, main))
    }

    /// As [`LocalSet::run_until`](::tokio::task::LocalSet::run_until).
    pub fn run_until<F: Future>(&self, future: F) -> impl Future<Output = F::Output> {
        self.inner.run_until(future)
    }

    pub(super) fn inner(&self) -> &::tokio::task::LocalSet {
        &self.inner
    }
}

impl Future for LocalSet {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        Pin::new(&mut self.inner).poll(context)
    }
}

crate::forward::debug!(LocalSet => inner);
