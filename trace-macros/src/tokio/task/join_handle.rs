//! A drop-in replacement for `tokio::task::JoinHandle`. Awaiting it records in the trace which task the caller waits
//! for, and when the join completes.

use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::pin::Pin;
use std::task::{Context, Poll};

use ::tokio::task::{AbortHandle, Id, JoinError};

use super::super::wait::{awaited_at, only_yields};
use super::child::Child;
use super::lent_waker::LentWaker;
use crate::tracking::seen::Line;

/// As [`tokio::task::JoinHandle`](::tokio::task::JoinHandle).
///
/// A join carries the source line of the `.await`. Inside a combinator such as `join_all`, it carries the line of the
/// spawn.
///
/// A task can stop awaiting `&mut handle` at any time. The wait is therefore recorded at each poll that returns
/// `Pending`, and is known to last only until the next poll.
pub struct JoinHandle<T> {
    child: Child,
    spawned_at: Line,
    waker: LentWaker,
    inner: ::tokio::task::JoinHandle<T>,
}

impl<T> JoinHandle<T> {
    #[track_caller]
    pub(in crate::tokio) fn new(inner: ::tokio::task::JoinHandle<T>, child: Child) -> Self {
        JoinHandle { child, spawned_at: Line::here(), waker: LentWaker::default(), inner }
    }

    /// As [`JoinHandle::abort`](::tokio::task::JoinHandle::abort).
    pub fn abort(&self) {
        self.inner.abort();
    }

    /// As [`JoinHandle::is_finished`](::tokio::task::JoinHandle::is_finished).
    pub fn is_finished(&self) -> bool {
        self.inner.is_finished()
    }

    /// As [`JoinHandle::abort_handle`](::tokio::task::JoinHandle::abort_handle).
    pub fn abort_handle(&self) -> AbortHandle {
        self.inner.abort_handle()
    }

    /// As [`JoinHandle::id`](::tokio::task::JoinHandle::id). This is tokio's id, not the task's id in the trace.
    pub fn id(&self) -> Id {
        self.inner.id()
    }

    /// Returns tokio's handle. Awaiting it is not recorded.
    pub fn into_inner(self) -> ::tokio::task::JoinHandle<T> {
        self.inner
    }
}

impl<T> From<JoinHandle<T>> for ::tokio::task::JoinHandle<T> {
    fn from(handle: JoinHandle<T>) -> Self {
        handle.inner
    }
}

/// The task stays untracked.
impl<T> From<::tokio::task::JoinHandle<T>> for JoinHandle<T> {
    #[track_caller]
    fn from(handle: ::tokio::task::JoinHandle<T>) -> Self {
        JoinHandle::new(handle, Child::new(0))
    }
}

impl<T> Future for JoinHandle<T> {
    type Output = Result<T, JoinError>;

    #[track_caller]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let seen = awaited_at(Location::caller(), self.spawned_at);
        let JoinHandle { waker, inner, .. } = &mut *self;
        let polled = waker.poll(seen.is_some(), context, |context| Pin::new(inner).poll(context));
        if polled.is_ready() {
            waker.retire();
        }
        if let Some(seen) = seen {
            match &polled {
                Poll::Pending if only_yields() => {}
                Poll::Pending => {
                    crate::tracking::task::wake::note_pending(context.waker(), 1);
                    self.child.joins(seen);
                }
                Poll::Ready(_) => self.child.has_joined(seen),
            }
        }
        polled
    }
}

crate::forward::debug!(JoinHandle<T> => inner, for T: fmt::Debug);
