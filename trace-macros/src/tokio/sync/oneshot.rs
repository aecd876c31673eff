//! A drop-in replacement for [`tokio::sync::oneshot`]: a channel for one value that records the send, the receive and
//! any wait in the trace.
//!
//! A task that stops awaiting `&mut receiver` appears to wait until the receiver is dropped.

use std::fmt;
use std::future::Future;
use std::panic::Location;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

use ::tokio::sync::oneshot as original;
pub use original::error;

use super::super::wait::{awaited_at, only_yields};
use super::lock::check_may_block;
use super::senders::watch_closed;
use crate::recording::context::task;
use crate::tracking::channel::{Item, ReceivingEnd, SendingEnd, ends};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::{Line, Seen};

/// As [`tokio::sync::oneshot::channel`](original::channel), named in the trace after its item type: `oneshot<Answer>`.
#[track_caller]
pub fn channel<T>() -> (Sender<T>, Receiver<T>) {
    made(Name::Type(|| format!("oneshot<{}>", short_type_name::<T>())))
}

/// Creates a channel with a name to show in reports.
#[track_caller]
pub fn named_channel<T>(name: &'static str) -> (Sender<T>, Receiver<T>) {
    made(Name::Given(name))
}

#[track_caller]
fn made<T>(name: Name) -> (Sender<T>, Receiver<T>) {
    let (sending, receiving) = ends(name, "oneshot", Some(1));
    let (sender, receiver) = original::channel();
    (
        Sender { end: sending, inner: sender },
        Receiver { wait: Waiting { since: None, made_at: Line::here(), end: receiving }, inner: receiver },
    )
}

/// As [`tokio::sync::oneshot::Sender`](original::Sender).
pub struct Sender<T> {
    // Declared first, so that its drop records the close before the receiver can observe it.
    end: SendingEnd,
    inner: original::Sender<Item<T>>,
}

impl<T> Sender<T> {
    /// As [`Sender::send`](original::Sender::send).
    ///
    /// # Errors
    /// Returns the value if the channel is disconnected.
    #[track_caller]
    pub fn send(self, value: T) -> Result<(), T> {
        let seen = Seen::here();
        provoke::delay(seen, Point::Channel);
        let Sender { end, inner } = self;
        let item = end.item(seen, value);
        let id = SendingEnd::id_of(&item);
        match (inner.send(item), seen) {
            (Ok(()), None) => Ok(()),
            (Ok(()), Some(seen)) => {
                end.sent(seen, id);
                end.has_served();
                Ok(())
            }
            (Err(item), seen) => {
                if let Some(seen) = seen {
                    end.refused(seen, "closed");
                }
                Err(item.into_value())
            }
        }
    }

    /// As [`Sender::closed`](original::Sender::closed).
    #[track_caller]
    pub fn closed(&mut self) -> impl Future<Output = ()> {
        watch_closed(Seen::here(), &self.end, self.inner.closed())
    }

    /// As [`Sender::poll_closed`](original::Sender::poll_closed). It records no wait, because the caller may stop
    /// polling at any time.
    pub fn poll_closed(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.inner.poll_closed(context)
    }

    /// As [`Sender::is_closed`](original::Sender::is_closed).
    pub fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }
}

crate::forward::debug!(Sender<T> => inner, for T: fmt::Debug);

/// As [`tokio::sync::oneshot::Receiver`](original::Receiver).
///
/// A wait carries the source line of the `.await`. If you await `&mut receiver`, it carries the line that created the
/// channel.
pub struct Receiver<T> {
    // Declared first, so that its drop records the close before the sender can observe it.
    wait: Waiting,
    inner: original::Receiver<Item<T>>,
}

struct Waiting {
    /// The operation that started the wait, while the receiver is waiting.
    since: Option<Seen>,
    made_at: Line,
    end: ReceivingEnd,
}

impl Waiting {
    /// Records the outcome. If the receive had to wait, the event has the line where the wait began.
    fn ends<T>(
        &mut self,
        seen: Option<Seen>,
        result: Result<Item<T>, error::RecvError>,
    ) -> Result<T, error::RecvError> {
        let seen = self.since.take().or(seen);
        match (result, seen) {
            (Ok(item), _) => Ok(self.end.received(seen, item)),
            (Err(error), None) => Err(error),
            (Err(error), Some(seen)) => {
                self.end.refused(seen, "closed");
                Err(error)
            }
        }
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        if let Some(seen) = self.since {
            self.end.refused(seen, "cancelled");
        }
    }
}

impl<T> Receiver<T> {
    crate::tracking::marks::mark_external!(|this| this.wait.end.mark_external());

    /// As [`Receiver::try_recv`](original::Receiver::try_recv).
    ///
    /// # Errors
    /// If the channel is empty or disconnected.
    #[track_caller]
    pub fn try_recv(&mut self) -> Result<T, error::TryRecvError> {
        let seen = Seen::here();
        match (self.inner.try_recv(), seen) {
            (Ok(item), _) => Ok(self.wait.end.received(seen, item)),
            (Err(error), None) => Err(error),
            (Err(error), Some(seen)) => {
                self.wait.end.refused(seen, if error == error::TryRecvError::Empty { "empty" } else { "closed" });
                Err(error)
            }
        }
    }

    /// As [`Receiver::blocking_recv`](original::Receiver::blocking_recv).
    ///
    /// # Errors
    /// If the sender was dropped without sending.
    ///
    /// # Panics
    /// If called from an async task.
    #[track_caller]
    pub fn blocking_recv(mut self) -> Result<T, error::RecvError> {
        let seen = Seen::here();
        if let Some(seen) = seen {
            check_may_block();
            match Pin::new(&mut self.inner).poll(&mut Context::from_waker(Waker::noop())) {
                Poll::Ready(result) => return self.wait.ends(Some(seen), result),
                Poll::Pending => {
                    self.wait.end.waits(seen);
                    self.wait.since = Some(seen);
                }
            }
        }
        let result = self.inner.blocking_recv();
        self.wait.ends(seen, result)
    }

    /// As [`Receiver::close`](original::Receiver::close).
    #[track_caller]
    pub fn close(&mut self) {
        self.wait.end.closes(Seen::here());
        self.inner.close();
    }

    /// As [`Receiver::is_terminated`](original::Receiver::is_terminated).
    pub fn is_terminated(&self) -> bool {
        self.inner.is_terminated()
    }

    /// As [`Receiver::is_empty`](original::Receiver::is_empty).
    pub fn is_empty(&self) -> bool {
        self.inner.is_empty()
    }
}

impl<T> Future for Receiver<T> {
    type Output = Result<T, error::RecvError>;

    #[track_caller]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let seen = awaited_at(Location::caller(), self.wait.made_at);
        match Pin::new(&mut self.inner).poll(context) {
            Poll::Ready(result) => Poll::Ready(self.wait.ends(seen, result)),
            Poll::Pending => {
                crate::tracking::task::wake::note_pending(context.waker(), 1);
                if let (None, Some(seen)) = (self.wait.since, seen.filter(|_| !only_yields())) {
                    task::awaits(|| self.wait.end.waits(seen));
                    self.wait.since = Some(seen);
                }
                Poll::Pending
            }
        }
    }
}

crate::forward::debug!(Receiver<T> => inner, for T: fmt::Debug);
