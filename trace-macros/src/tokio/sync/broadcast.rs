//! A drop-in replacement for [`tokio::sync::broadcast`] that records sends, receives and waits in the trace.
//!
//! A receive that missed values has the outcome `lagged`. Senders never wait.

use std::future::Future;

use ::tokio::sync::broadcast as original;
pub use original::error;

use self::error::{RecvError, SendError, TryRecvError};
use super::super::wait::{Wait, watch};
use super::lock::check_may_block;
use super::senders::{senders, watch_closed};
use crate::tracking::channel::{Item, ReceivingEnd, SendingEnd, WeakSendingEnd, ends_of_subscribers};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::provoke::Point;
use crate::tracking::seen::Seen;

/// As [`tokio::sync::broadcast::channel`](original::channel), named in the trace after its item type:
/// `broadcast<Event>`.
///
/// # Panics
/// If `capacity` is 0 or more than tokio allows.
#[track_caller]
pub fn channel<T: Clone>(capacity: usize) -> (Sender<T>, Receiver<T>) {
    let sender = Sender::new(capacity);
    let receiver = sender.subscribe();
    (sender, receiver)
}

/// Creates a channel with a name to show in reports.
///
/// # Panics
/// If `capacity` is 0 or more than tokio allows.
#[track_caller]
pub fn named_channel<T: Clone>(name: &'static str, capacity: usize) -> (Sender<T>, Receiver<T>) {
    let sender = made(Name::Given(name), capacity);
    let receiver = sender.subscribe();
    (sender, receiver)
}

#[track_caller]
fn made<T>(name: Name, capacity: usize) -> Sender<T> {
    Sender { end: ends_of_subscribers(name, "broadcast"), inner: original::Sender::new(capacity) }
}

senders!(Sender WeakSender);

impl<T> Sender<T> {
    /// As [`Sender::new`](original::Sender::new).
    ///
    /// # Panics
    /// If `capacity` is 0 or more than tokio allows.
    #[track_caller]
    pub fn new(capacity: usize) -> Self {
        made(Name::Type(|| format!("broadcast<{}>", short_type_name::<T>())), capacity)
    }

    /// As [`Sender::send`](original::Sender::send).
    ///
    /// # Errors
    /// Returns the value if there are no receivers.
    #[track_caller]
    pub fn send(&self, value: T) -> Result<usize, SendError<T>> {
        let seen = Seen::here();
        let item = self.end.item(seen, value);
        let id = SendingEnd::id_of(&item);
        let result = self.inner.send(item);
        match (&result, seen) {
            (_, None) => {}
            (Ok(_), Some(seen)) => self.end.sent(seen, id),
            (Err(_), Some(seen)) => self.end.refused(seen, "closed"),
        }
        result.map_err(|SendError(item)| SendError(item.into_value()))
    }

    /// As [`Sender::subscribe`](original::Sender::subscribe).
    pub fn subscribe(&self) -> Receiver<T> {
        Receiver { end: self.end.subscribe(), inner: self.inner.subscribe() }
    }

    /// As [`Sender::len`](original::Sender::len).
    pub fn len(&self) -> usize {
        self.inner.len()
    }

    /// As [`Sender::is_empty`](original::Sender::is_empty).
    pub fn is_empty(&self) -> bool {
        self.inner.is_empty()
    }

    /// As [`Sender::receiver_count`](original::Sender::receiver_count).
    pub fn receiver_count(&self) -> usize {
        self.inner.receiver_count()
    }
}

/// As [`tokio::sync::broadcast::Receiver`](original::Receiver).
pub struct Receiver<T> {
    pub(crate) end: ReceivingEnd,
    pub(crate) inner: original::Receiver<Item<T>>,
}

/// A receive in progress.
struct Receiving<'a>(&'a ReceivingEnd);

impl Receiving<'_> {
    fn ends<T>(self, seen: Option<Seen>, result: Result<Item<T>, RecvError>) -> Result<T, RecvError> {
        if let (Err(error), Some(seen)) = (&result, seen) {
            self.0.refused(seen, if *error == RecvError::Closed { "closed" } else { "lagged" });
        }
        result.map(|item| self.0.one_received(seen, item, None))
    }
}

impl Wait for Receiving<'_> {
    const POINT: Option<Point> = Some(Point::Channel);

    fn begins(&mut self, seen: Seen) {
        self.0.waits(seen);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.0.refused(seen, "cancelled");
    }
}

impl<T> Receiver<T> {
    crate::tracking::marks::mark_external!(|this| this.end.mark_external());

    /// As [`Receiver::len`](original::Receiver::len).
    pub fn len(&self) -> usize {
        self.inner.len()
    }

    /// As [`Receiver::is_empty`](original::Receiver::is_empty).
    pub fn is_empty(&self) -> bool {
        self.inner.is_empty()
    }

    /// As [`Receiver::same_channel`](original::Receiver::same_channel).
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.same_channel(&other.inner)
    }

    /// As [`Receiver::sender_strong_count`](original::Receiver::sender_strong_count).
    pub fn sender_strong_count(&self) -> usize {
        self.inner.sender_strong_count()
    }

    /// As [`Receiver::sender_weak_count`](original::Receiver::sender_weak_count).
    pub fn sender_weak_count(&self) -> usize {
        self.inner.sender_weak_count()
    }

    /// As [`Receiver::is_closed`](original::Receiver::is_closed).
    pub fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }
}

impl<T: Clone> Receiver<T> {
    /// As [`Receiver::resubscribe`](original::Receiver::resubscribe).
    pub fn resubscribe(&self) -> Self {
        Receiver { end: self.end.clone(), inner: self.inner.resubscribe() }
    }

    /// As [`Receiver::recv`](original::Receiver::recv).
    #[track_caller]
    pub fn recv(&mut self) -> impl Future<Output = Result<T, RecvError>> {
        watch(Seen::here(), self.inner.recv(), Receiving(&self.end), Receiving::ends)
    }

    /// As [`Receiver::try_recv`](original::Receiver::try_recv).
    ///
    /// # Errors
    /// If the channel is empty or closed, or the receiver lagged.
    #[track_caller]
    pub fn try_recv(&mut self) -> Result<T, TryRecvError> {
        let seen = Seen::here();
        let result = self.inner.try_recv();
        if let (Err(error), Some(seen)) = (&result, seen) {
            let outcome = match error {
                TryRecvError::Empty => "empty",
                TryRecvError::Closed => "closed",
                TryRecvError::Lagged(_) => "lagged",
            };
            self.end.refused(seen, outcome);
        }
        result.map(|item| self.end.one_received(seen, item, None))
    }

    /// As [`Receiver::blocking_recv`](original::Receiver::blocking_recv).
    ///
    /// # Errors
    /// If the channel is empty and all senders were dropped, or the receiver lagged.
    ///
    /// # Panics
    /// If called from an async task.
    #[track_caller]
    pub fn blocking_recv(&mut self) -> Result<T, RecvError> {
        let seen = Seen::here();
        let result = match seen {
            None => self.inner.blocking_recv(),
            Some(seen) => {
                check_may_block();
                match self.inner.try_recv() {
                    Ok(item) => Ok(item),
                    Err(TryRecvError::Lagged(lost)) => Err(RecvError::Lagged(lost)),
                    Err(TryRecvError::Closed) => Err(RecvError::Closed),
                    Err(TryRecvError::Empty) => {
                        self.end.waits(seen);
                        self.inner.blocking_recv()
                    }
                }
            }
        };
        Receiving(&self.end).ends(seen, result)
    }
}

crate::forward::debug!(Receiver<T> => inner, for T);
