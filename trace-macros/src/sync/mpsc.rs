//! A drop-in replacement for [`std::sync::mpsc`] that records sends, receives and waits in the trace. The error types
//! are re-exported unchanged.
//!
//! A send or receive records one event, or two if it blocks. Each value carries an 8-byte id.

use std::sync::mpsc as std_mpsc;
pub use std::sync::mpsc::{RecvError, RecvTimeoutError, SendError, TryRecvError, TrySendError};
use std::time::Duration;

use crate::recording::context::task::AtMost;
use crate::tracking::channel::{Item, ReceivingEnd, SendingEnd, ends};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::iterators::iterators;
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::{Line, Seen};

/// As [`std::sync::mpsc::channel`], named in the trace after its item type: `channel<Job>`.
#[track_caller]
pub fn channel<T>() -> (Sender<T>, Receiver<T>) {
    unbounded(Name::Type(|| format!("channel<{}>", short_type_name::<T>())))
}

/// Creates a channel with a name to show in reports.
#[track_caller]
pub fn named_channel<T>(name: &'static str) -> (Sender<T>, Receiver<T>) {
    unbounded(Name::Given(name))
}

/// As [`std::sync::mpsc::sync_channel`], named in the trace after its item type: `sync_channel<Job>`.
#[track_caller]
pub fn sync_channel<T>(bound: usize) -> (SyncSender<T>, Receiver<T>) {
    bounded(Name::Type(|| format!("sync_channel<{}>", short_type_name::<T>())), bound)
}

/// Creates a bounded channel with a name to show in reports.
#[track_caller]
pub fn named_sync_channel<T>(name: &'static str, bound: usize) -> (SyncSender<T>, Receiver<T>) {
    bounded(Name::Given(name), bound)
}

#[track_caller]
fn unbounded<T>(name: Name) -> (Sender<T>, Receiver<T>) {
    let (sending, receiving) = ends(name, "queue", None);
    let (sender, receiver) = std_mpsc::channel();
    (Sender { end: sending, inner: sender }, Receiver { end: receiving, inner: receiver })
}

#[track_caller]
fn bounded<T>(name: Name, bound: usize) -> (SyncSender<T>, Receiver<T>) {
    let (sending, receiving) = ends(name, "queue", Some(bound));
    let (sender, receiver) = std_mpsc::sync_channel(bound);
    (SyncSender { end: sending, inner: sender }, Receiver { end: receiving, inner: receiver })
}

/// As [`std::sync::mpsc::Sender`].
pub struct Sender<T> {
    // Declared first, so that its drop records the close before the receiver can observe it.
    end: SendingEnd,
    inner: std_mpsc::Sender<Item<T>>,
}

impl<T> Sender<T> {
    /// As [`std::sync::mpsc::Sender::send`]. It never blocks, so it records a single event.
    ///
    /// # Errors
    /// Returns the value if the channel is disconnected.
    #[track_caller]
    pub fn send(&self, value: T) -> Result<(), SendError<T>> {
        let seen = Seen::here();
        provoke::delay(seen, Point::Channel);
        let item = self.end.item(seen, value);
        let id = SendingEnd::id_of(&item);
        ended(&self.end, seen, id, self.inner.send(item))
    }
}

/// Records the outcome of a send.
fn ended<T>(
    end: &SendingEnd,
    seen: Option<Seen>,
    item: u64,
    result: Result<(), SendError<Item<T>>>,
) -> Result<(), SendError<T>> {
    match (result, seen) {
        (Ok(()), None) => Ok(()),
        (Ok(()), Some(seen)) => {
            end.sent(seen, item);
            Ok(())
        }
        (Err(SendError(item)), seen) => {
            if let Some(seen) = seen {
                end.refused(seen, "closed");
            }
            Err(SendError(item.into_value()))
        }
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Sender { end: self.end.clone(), inner: self.inner.clone() }
    }
}

/// As [`std::sync::mpsc::SyncSender`].
pub struct SyncSender<T> {
    // Declared first, as in `Sender`.
    end: SendingEnd,
    inner: std_mpsc::SyncSender<Item<T>>,
}

impl<T> SyncSender<T> {
    /// As [`std::sync::mpsc::SyncSender::send`].
    ///
    /// # Errors
    /// Returns the value if the channel is disconnected.
    #[track_caller]
    pub fn send(&self, value: T) -> Result<(), SendError<T>> {
        let seen = Seen::here();
        provoke::delay(seen, Point::Channel);
        let item = self.end.item(seen, value);
        let id = SendingEnd::id_of(&item);
        let Some(seen) = seen else { return ended(&self.end, None, id, self.inner.send(item)) };
        let result = match self.inner.try_send(item) {
            Ok(()) => Ok(()),
            Err(TrySendError::Disconnected(item)) => Err(SendError(item)),
            Err(TrySendError::Full(item)) => {
                self.end.waits(seen, &item);
                self.inner.send(item)
            }
        };
        ended(&self.end, Some(seen), id, result)
    }

    /// As [`std::sync::mpsc::SyncSender::try_send`].
    ///
    /// # Errors
    /// Returns the value if the channel is full or disconnected.
    #[track_caller]
    pub fn try_send(&self, value: T) -> Result<(), TrySendError<T>> {
        let seen = Seen::here();
        provoke::delay(seen, Point::Channel);
        let item = self.end.item(seen, value);
        let id = SendingEnd::id_of(&item);
        let refused = |outcome| {
            if let Some(seen) = seen {
                self.end.refused(seen, outcome);
            }
        };
        match self.inner.try_send(item) {
            Ok(()) => {
                if let Some(seen) = seen {
                    self.end.sent(seen, id);
                }
                Ok(())
            }
            Err(TrySendError::Full(item)) => {
                refused("full");
                Err(TrySendError::Full(item.into_value()))
            }
            Err(TrySendError::Disconnected(item)) => {
                refused("closed");
                Err(TrySendError::Disconnected(item.into_value()))
            }
        }
    }
}

impl<T> Clone for SyncSender<T> {
    fn clone(&self) -> Self {
        SyncSender { end: self.end.clone(), inner: self.inner.clone() }
    }
}

/// As [`std::sync::mpsc::Receiver`].
pub struct Receiver<T> {
    // Declared first, so that its drop records the close before a sender can observe it.
    end: ReceivingEnd,
    inner: std_mpsc::Receiver<Item<T>>,
}

impl<T> Receiver<T> {
    crate::tracking::marks::mark_external!(|this| this.end.mark_external());

    /// As [`std::sync::mpsc::Receiver::recv`].
    ///
    /// # Errors
    /// If the channel is empty and all senders were dropped.
    #[track_caller]
    pub fn recv(&self) -> Result<T, RecvError> {
        self.recv_as(Seen::here())
    }

    /// As [`std::sync::mpsc::Receiver::try_recv`].
    ///
    /// # Errors
    /// If the channel is empty or disconnected.
    #[track_caller]
    pub fn try_recv(&self) -> Result<T, TryRecvError> {
        self.try_recv_as(Seen::here())
    }

    /// As [`std::sync::mpsc::Receiver::recv_timeout`].
    ///
    /// # Errors
    /// On timeout, or if the channel is empty and all senders were dropped.
    #[track_caller]
    pub fn recv_timeout(&self, timeout: Duration) -> Result<T, RecvTimeoutError> {
        let seen = Seen::here();
        provoke::delay(seen, Point::Channel);
        let result = match seen {
            None => self.inner.recv_timeout(timeout),
            Some(seen) => match self.inner.try_recv() {
                Ok(item) => Ok(item),
                Err(TryRecvError::Disconnected) => Err(RecvTimeoutError::Disconnected),
                Err(TryRecvError::Empty) => {
                    let _at_most = AtMost::from(timeout);
                    self.end.waits(seen);
                    self.inner.recv_timeout(timeout)
                }
            },
        };
        result.map(|item| self.end.received(seen, item)).inspect_err(|error| {
            let outcome = if *error == RecvTimeoutError::Timeout { "timeout" } else { "closed" };
            self.refused(seen, outcome);
        })
    }

    fn recv_as(&self, seen: Option<Seen>) -> Result<T, RecvError> {
        provoke::delay(seen, Point::Channel);
        let result = match seen {
            None => self.inner.recv(),
            Some(seen) => match self.inner.try_recv() {
                Ok(item) => Ok(item),
                Err(TryRecvError::Disconnected) => Err(RecvError),
                Err(TryRecvError::Empty) => {
                    self.end.waits(seen);
                    self.inner.recv()
                }
            },
        };
        result.map(|item| self.end.received(seen, item)).inspect_err(|_| self.refused(seen, "closed"))
    }

    fn try_recv_as(&self, seen: Option<Seen>) -> Result<T, TryRecvError> {
        provoke::delay(seen, Point::Channel);
        self.inner.try_recv().map(|item| self.end.received(seen, item)).inspect_err(|error| {
            let outcome = if *error == TryRecvError::Empty { "empty" } else { "closed" };
            self.refused(seen, outcome);
        })
    }

    fn refused(&self, seen: Option<Seen>, outcome: &str) {
        if let Some(seen) = seen {
            self.end.refused(seen, outcome);
        }
    }
}

crate::forward::debug!(Sender<T> => inner, for T);
crate::forward::debug!(SyncSender<T> => inner, for T);
crate::forward::debug!(Receiver<T> => inner, for T);

iterators!(std_mpsc);
