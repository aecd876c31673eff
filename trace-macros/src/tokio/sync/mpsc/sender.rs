//! The `Sender` and `UnboundedSender` of tracked tokio `mpsc` channels. They wrap tokio's, tag each value with an id,
//! and record each send and any wait for capacity.

use std::borrow::Borrow;
use std::future::Future;
use std::time::Duration;

use ::tokio::sync::mpsc as original;

use super::super::super::wait::{Wait, watch};
use super::super::lock::check_may_block;
use super::super::senders::{senders, watch_closed};
use super::error::{SendError, SendTimeoutError, TrySendError};
use super::permit::{OwnedPermit, Permit, PermitIterator, Reserving};
use crate::tracking::channel::{Item, SendingEnd, WeakSendingEnd};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::Seen;

senders!(Sender WeakSender UnboundedSender WeakUnboundedSender);

/// A send or a reservation in progress.
pub(super) struct Sending<E> {
    pub(super) end: E,
    /// The id of the value, or 0 for a reservation.
    pub(super) item: u64,
}

impl<E: Borrow<SendingEnd>> Wait for Sending<E> {
    const POINT: Option<Point> = Some(Point::Channel);

    fn begins(&mut self, seen: Seen) {
        self.end.borrow().waits_with(seen, self.item);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.end.borrow().refused(seen, "cancelled");
    }
}

impl Sending<&SendingEnd> {
    /// Records the end of the send. `outcome` is the reason for a failure, or `None` on success.
    fn ends(self, seen: Option<Seen>, outcome: Option<&str>) {
        match (seen, outcome) {
            (None, _) => {}
            (Some(seen), None) => self.end.sent(seen, self.item),
            (Some(seen), Some(outcome)) => self.end.refused(seen, outcome),
        }
    }

    /// As [`Sending::ends`], and unwraps the program's value in the error.
    fn ends_with<T>(self, seen: Option<Seen>, result: Result<(), SendError<Item<T>>>) -> Result<(), SendError<T>> {
        self.ends(seen, result.is_err().then_some("closed"));
        result.map_err(|SendError(item)| SendError(item.into_value()))
    }
}

impl<T> UnboundedSender<T> {
    /// As [`UnboundedSender::is_closed`](original::UnboundedSender::is_closed).
    pub fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }

    /// As [`UnboundedSender::send`](original::UnboundedSender::send). It never waits, so it records a single event.
    ///
    /// # Errors
    /// Returns the value if the channel is disconnected.
    #[track_caller]
    pub fn send(&self, value: T) -> Result<(), SendError<T>> {
        let seen = Seen::here();
        provoke::delay(seen, Point::Channel);
        let (item, sending) = sending(&self.end, seen, value);
        sending.ends_with(seen, self.inner.send(item))
    }
}

fn sending<T>(end: &SendingEnd, seen: Option<Seen>, value: T) -> (Item<T>, Sending<&SendingEnd>) {
    let item = end.item(seen, value);
    let id = SendingEnd::id_of(&item);
    (item, Sending { end, item: id })
}

impl<T> Sender<T> {
    /// As [`Sender::is_closed`](original::Sender::is_closed).
    pub fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }

    /// As [`Sender::send`](original::Sender::send).
    #[track_caller]
    pub fn send(&self, value: T) -> impl Future<Output = Result<(), SendError<T>>> {
        let seen = Seen::here();
        let (item, sending) = sending(&self.end, seen, value);
        watch(seen, self.inner.send(item), sending, Sending::ends_with)
    }

    /// As [`Sender::send_timeout`](original::Sender::send_timeout).
    #[track_caller]
    pub fn send_timeout(&self, value: T, timeout: Duration) -> impl Future<Output = Result<(), SendTimeoutError<T>>> {
        let seen = Seen::here();
        let (item, sending) = sending(&self.end, seen, value);
        watch(seen, self.inner.send_timeout(item, timeout), sending, |sending, seen, result| {
            let (outcome, error) = match result {
                Ok(()) => (None, None),
                Err(SendTimeoutError::Timeout(item)) => {
                    (Some("timeout"), Some(SendTimeoutError::Timeout(item.into_value())))
                }
                Err(SendTimeoutError::Closed(item)) => {
                    (Some("closed"), Some(SendTimeoutError::Closed(item.into_value())))
                }
            };
            sending.ends(seen, outcome);
            error.map_or(Ok(()), Err)
        })
    }

    /// As [`Sender::try_send`](original::Sender::try_send).
    ///
    /// # Errors
    /// Returns the value if the channel is full or disconnected.
    #[track_caller]
    pub fn try_send(&self, value: T) -> Result<(), TrySendError<T>> {
        let seen = Seen::here();
        let (item, sending) = sending(&self.end, seen, value);
        let result = self.inner.try_send(item);
        sending.ends(seen, result.as_ref().err().map(outcome));
        result.map_err(|error| match error {
            TrySendError::Full(item) => TrySendError::Full(item.into_value()),
            TrySendError::Closed(item) => TrySendError::Closed(item.into_value()),
        })
    }

    /// As [`Sender::blocking_send`](original::Sender::blocking_send).
    ///
    /// # Errors
    /// Returns the value if the channel is disconnected.
    ///
    /// # Panics
    /// If called from an async task.
    #[track_caller]
    pub fn blocking_send(&self, value: T) -> Result<(), SendError<T>> {
        let seen = Seen::here();
        let (item, mut sending) = sending(&self.end, seen, value);
        let result = match seen {
            None => self.inner.blocking_send(item),
            Some(seen) => {
                check_may_block();
                match self.inner.try_send(item) {
                    Ok(()) => Ok(()),
                    Err(TrySendError::Closed(item)) => Err(SendError(item)),
                    Err(TrySendError::Full(item)) => {
                        sending.begins(seen);
                        self.inner.blocking_send(item)
                    }
                }
            }
        };
        sending.ends_with(seen, result)
    }

    /// As [`Sender::reserve`](original::Sender::reserve).
    #[track_caller]
    pub fn reserve(&self) -> impl Future<Output = Result<Permit<'_, T>, SendError<()>>> {
        watch(Seen::here(), self.inner.reserve(), Reserving::new(&self.end), |reserving, seen, result| {
            let end = reserving.ends(seen, result.is_err());
            result.map(|inner| Permit { end: end.lend(), inner })
        })
    }

    /// As [`Sender::reserve_many`](original::Sender::reserve_many).
    #[track_caller]
    pub fn reserve_many(&self, n: usize) -> impl Future<Output = Result<PermitIterator<'_, T>, SendError<()>>> {
        watch(Seen::here(), self.inner.reserve_many(n), Reserving::new(&self.end), |reserving, seen, result| {
            let end = reserving.ends(seen, result.is_err());
            result.map(|inner| PermitIterator { end: end.lend(), inner })
        })
    }

    /// As [`Sender::reserve_owned`](original::Sender::reserve_owned).
    #[track_caller]
    pub fn reserve_owned(self) -> impl Future<Output = Result<OwnedPermit<T>, SendError<()>>> {
        let Sender { end, inner } = self;
        watch(Seen::here(), inner.reserve_owned(), Reserving::new(end), |reserving, seen, result| {
            let end = reserving.ends(seen, result.is_err());
            result.map(|inner| OwnedPermit { end, inner })
        })
    }

    /// As [`Sender::try_reserve`](original::Sender::try_reserve).
    ///
    /// # Errors
    /// If the channel is full or disconnected.
    #[track_caller]
    pub fn try_reserve(&self) -> Result<Permit<'_, T>, TrySendError<()>> {
        let seen = Seen::here();
        let reserved = self.inner.try_reserve().inspect_err(|error| self.refused(seen, error))?;
        Ok(Permit { end: self.end.lend(), inner: reserved })
    }

    /// As [`Sender::try_reserve_many`](original::Sender::try_reserve_many).
    ///
    /// # Errors
    /// If the channel has too little capacity or is disconnected.
    #[track_caller]
    pub fn try_reserve_many(&self, n: usize) -> Result<PermitIterator<'_, T>, TrySendError<()>> {
        let seen = Seen::here();
        let reserved = self.inner.try_reserve_many(n).inspect_err(|error| self.refused(seen, error))?;
        Ok(PermitIterator { end: self.end.lend(), inner: reserved })
    }

    /// As [`Sender::try_reserve_owned`](original::Sender::try_reserve_owned).
    ///
    /// # Errors
    /// Returns the sender if the channel is full or disconnected.
    #[track_caller]
    pub fn try_reserve_owned(self) -> Result<OwnedPermit<T>, TrySendError<Self>> {
        let seen = Seen::here();
        let Sender { end, inner } = self;
        match inner.try_reserve_owned() {
            Ok(inner) => Ok(OwnedPermit { end, inner }),
            Err(error) => {
                if let Some(seen) = seen {
                    end.refused(seen, outcome(&error));
                }
                Err(match error {
                    TrySendError::Full(inner) => TrySendError::Full(Sender { end, inner }),
                    TrySendError::Closed(inner) => TrySendError::Closed(Sender { end, inner }),
                })
            }
        }
    }

    /// As [`Sender::capacity`](original::Sender::capacity).
    pub fn capacity(&self) -> usize {
        self.inner.capacity()
    }

    /// As [`Sender::max_capacity`](original::Sender::max_capacity).
    pub fn max_capacity(&self) -> usize {
        self.inner.max_capacity()
    }

    fn refused<E>(&self, seen: Option<Seen>, error: &TrySendError<E>) {
        if let Some(seen) = seen {
            self.end.refused(seen, outcome(error));
        }
    }
}

fn outcome<E>(error: &TrySendError<E>) -> &'static str {
    if matches!(error, TrySendError::Full(_)) { "full" } else { "closed" }
}
