//! A drop-in replacement for `tokio_util::sync`. Its `PollSender` and `PollSemaphore` work with this crate's tracked
//! channels and semaphores. Other items are re-exported unchanged.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use ::tokio_util::sync as original;
pub use ::tokio_util::sync::*;

use crate::tokio::sync::mpsc::Sender;
use crate::tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore};
use crate::tracking::channel::{Item, SendingEnd};
use crate::tracking::seen::Line;

/// As [`tokio_util::sync::PollSender`](original::PollSender). It records sends, with the line that created it, but no
/// waits.
pub struct PollSender<T> {
    /// Kept for as long as `inner` keeps the channel open.
    sender: Option<Sender<T>>,
    is_open: bool,
    is_reserved: bool,
    line: Line,
    inner: original::PollSender<Item<T>>,
}

impl<T: Send> PollSender<T> {
    /// Wraps `sender`.
    #[track_caller]
    pub fn new(sender: Sender<T>) -> Self {
        let inner = original::PollSender::new(sender.inner.clone());
        Self { sender: Some(sender), is_open: true, is_reserved: false, line: Line::here(), inner }
    }

    /// Reserves capacity for one [`send_item`](Self::send_item).
    pub fn poll_reserve(&mut self, context: &mut Context<'_>) -> Poll<Result<(), PollSendError<T>>> {
        let polled = self.inner.poll_reserve(context);
        self.is_reserved = matches!(polled, Poll::Ready(Ok(())));
        polled.map_err(|_| PollSendError(None))
    }

    /// Sends `value` into the reserved capacity.
    ///
    /// # Errors
    /// If the channel is closed.
    ///
    /// # Panics
    /// If no capacity is reserved.
    #[track_caller]
    pub fn send_item(&mut self, value: T) -> Result<(), PollSendError<T>> {
        let Some(Sender { end, .. }) = &self.sender else { return Err(PollSendError(Some(value))) };
        let seen = self.line.seen();
        let item = end.item(seen, value);
        let id = SendingEnd::id_of(&item);
        let result = self.inner.send_item(item);
        match seen {
            Some(seen) if result.is_ok() => end.sent(seen, id),
            Some(seen) => end.refused(seen, "closed"),
            None => {}
        }
        self.end_reservation();
        result.map_err(|error| PollSendError(error.into_inner().map(Item::into_value)))
    }

    /// Whether this sender is closed.
    pub fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }

    /// The wrapped sender, until [`close`](Self::close).
    pub fn get_ref(&self) -> Option<&Sender<T>> {
        self.sender.as_ref().filter(|_| self.is_open)
    }

    /// Closes this sender. Reserved capacity can still be used.
    pub fn close(&mut self) {
        self.inner.close();
        self.is_open = false;
        self.sender.take_if(|_| !self.is_reserved);
    }

    /// Cancels a reservation, and returns whether there was one.
    pub fn abort_send(&mut self) -> bool {
        let aborted = self.inner.abort_send();
        self.end_reservation();
        aborted
    }

    fn end_reservation(&mut self) {
        self.is_reserved = false;
        self.sender.take_if(|_| !self.is_open);
    }
}

impl<T> Clone for PollSender<T> {
    fn clone(&self) -> Self {
        Self {
            sender: self.sender.clone().filter(|_| self.is_open),
            is_reserved: false,
            inner: self.inner.clone(),
            ..*self
        }
    }
}

impl<T: Send> futures_sink::Sink<T> for PollSender<T> {
    type Error = PollSendError<T>;

    fn poll_ready(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.poll_reserve(context)
    }

    fn start_send(mut self: Pin<&mut Self>, value: T) -> Result<(), Self::Error> {
        self.send_item(value)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.close();
        Poll::Ready(Ok(()))
    }
}

/// The channel of a [`PollSender`] is closed.
#[derive(Debug)]
pub struct PollSendError<T>(Option<T>);

impl<T> PollSendError<T> {
    /// The value that was not sent, if there was one.
    pub fn into_inner(self) -> Option<T> {
        self.0
    }
}

impl<T> fmt::Display for PollSendError<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("channel closed")
    }
}

impl<T: fmt::Debug> std::error::Error for PollSendError<T> {}

/// As [`tokio_util::sync::PollSemaphore`](original::PollSemaphore).
pub struct PollSemaphore {
    semaphore: Arc<Semaphore>,
    /// The acquisition in progress, and its number of permits.
    pending: Option<(u32, ReusableBoxFuture<'static, Result<OwnedSemaphorePermit, AcquireError>>)>,
}

impl PollSemaphore {
    /// Wraps `semaphore`.
    pub fn new(semaphore: Arc<Semaphore>) -> Self {
        Self { semaphore, pending: None }
    }

    /// Acquires one permit; `None` if the semaphore is closed.
    #[track_caller]
    pub fn poll_acquire(&mut self, context: &mut Context<'_>) -> Poll<Option<OwnedSemaphorePermit>> {
        self.poll_acquire_many(context, 1)
    }

    /// Acquires `n` permits; `None` if the semaphore is closed.
    #[track_caller]
    pub fn poll_acquire_many(&mut self, context: &mut Context<'_>, n: u32) -> Poll<Option<OwnedSemaphorePermit>> {
        let (_, acquire) = match &mut self.pending {
            Some(pending) if pending.0 == n => pending,
            other => other.insert((n, ReusableBoxFuture::new(self.semaphore.clone().acquire_many_owned(n)))),
        };
        let permit = ready!(acquire.poll(context));
        self.pending = None;
        Poll::Ready(permit.ok())
    }

    /// As [`Semaphore::close`].
    #[track_caller]
    pub fn close(&self) {
        self.semaphore.close();
    }

    /// As [`Semaphore::available_permits`].
    pub fn available_permits(&self) -> usize {
        self.semaphore.available_permits()
    }

    /// As [`Semaphore::add_permits`].
    #[track_caller]
    pub fn add_permits(&self, n: usize) {
        self.semaphore.add_permits(n);
    }

    /// Returns another handle to the semaphore.
    pub fn clone_inner(&self) -> Arc<Semaphore> {
        self.semaphore.clone()
    }

    /// Returns the semaphore.
    pub fn into_inner(self) -> Arc<Semaphore> {
        self.semaphore
    }
}

impl Clone for PollSemaphore {
    fn clone(&self) -> Self {
        Self::new(self.clone_inner())
    }
}

impl AsRef<Semaphore> for PollSemaphore {
    fn as_ref(&self) -> &Semaphore {
        &self.semaphore
    }
}

impl futures_core::Stream for PollSemaphore {
    type Item = OwnedSemaphorePermit;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.poll_acquire(context)
    }
}

crate::forward::debug!(PollSender<T> => sender, for T);
crate::forward::debug!(PollSemaphore => semaphore);
