//! A drop-in replacement for [`futures::channel::oneshot`]: a channel for one value that records the send, the receive
//! and any wait in the trace.

use std::fmt::Debug;
use std::panic::Location;
use std::pin::Pin;
use std::task::{Context, Poll};

use ::futures::channel::oneshot as original;
use ::futures::future::FusedFuture;
pub use original::Canceled;

use super::message::{Message, Receiving, send};
use crate::tracking::channel::{SendingEnd, ends};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::seen::Seen;
use crate::tracking::task::awaited_at;

/// Creates a channel for one value.
#[track_caller]
pub fn channel<T>() -> (Sender<T>, Receiver<T>) {
    let (end, receiving) = ends(Name::Type(|| format!("oneshot<{}>", short_type_name::<T>())), "oneshot", Some(1));
    let (sender, receiver) = original::channel();
    (Sender { end, inner: sender }, Receiver { receiving: Receiving::new(receiving), inner: receiver })
}

/// As [`futures::channel::oneshot::Sender`].
pub struct Sender<T> {
    end: SendingEnd,
    inner: original::Sender<Message<T>>,
}

impl<T> Sender<T> {
    /// Sends the value, or returns it if the receiver is gone.
    #[track_caller]
    pub fn send(self, value: T) -> Result<(), T> {
        self.send_at(Seen::here(), value)
    }

    pub(crate) fn send_at(self, seen: Option<Seen>, value: T) -> Result<(), T> {
        send(&self.end, seen, value, |message| self.inner.send(message), |_| false).map_err(Message::into_value)?;
        self.end.has_served();
        Ok(())
    }

    /// Polls whether the receiver is gone. The wait is not recorded.
    pub fn poll_canceled(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.inner.poll_canceled(context)
    }

    /// Waits until the receiver is gone. The wait is not recorded.
    pub fn cancellation(&mut self) -> impl Future<Output = ()> + Unpin {
        self.inner.cancellation()
    }

    /// Whether the receiver is gone.
    pub fn is_canceled(&self) -> bool {
        self.inner.is_canceled()
    }

    /// Whether `receiver` belongs to this channel.
    pub fn is_connected_to(&self, receiver: &Receiver<T>) -> bool {
        self.inner.is_connected_to(&receiver.inner)
    }
}

/// As [`futures::channel::oneshot::Receiver`].
#[must_use = "futures do nothing unless you `.await` or poll them"]
pub struct Receiver<T> {
    receiving: Receiving,
    inner: original::Receiver<Message<T>>,
}

impl<T> Receiver<T> {
    crate::tracking::marks::mark_external!(|this| this.receiving.end.mark_external());

    /// Makes later sends fail.
    pub fn close(&mut self) {
        self.receiving.end.close();
        self.inner.close();
    }

    /// Receives the value if it was sent. Fails if the sender is gone.
    #[track_caller]
    pub fn try_recv(&mut self) -> Result<Option<T>, Canceled> {
        let seen = Seen::here();
        let message = self.inner.try_recv().inspect_err(|_| _ = self.receiving.finish::<T>(seen, Err("closed")))?;
        Ok(self.receiving.finish(seen, message.ok_or("empty")))
    }
}

impl<T> Future for Receiver<T> {
    type Output = Result<T, Canceled>;

    #[track_caller]
    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let seen = awaited_at(Location::caller(), self.receiving.created_at);
        let poll = Pin::new(&mut self.inner).poll(context).map(Result::ok);
        self.receiving.polled(seen, context, poll).map(|value| value.ok_or(Canceled))
    }
}

impl<T> FusedFuture for Receiver<T> {
    fn is_terminated(&self) -> bool {
        self.inner.is_terminated()
    }
}

crate::forward::debug!(Sender<T> => inner, for T: Debug);
crate::forward::debug!(Receiver<T> => inner, for T: Debug);
