//! A drop-in replacement for [`futures::channel::mpsc`]: multi-producer, single-consumer channels that record sends,
//! receives and waits in the trace.

use std::fmt::{self, Debug};
use std::pin::Pin;
use std::task::{Context, Poll};

use ::futures::channel::mpsc as original;
use ::futures::stream::FusedStream;
use ::futures::{Sink, Stream};
pub use original::{SendError, TryRecvError};

use super::message::{Message, Receiving, send};
use crate::tracking::channel::{SendingEnd, ends};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::seen::{Line, Seen};
use crate::tracking::task::waits::{Target, Wait};

type Sent = Result<(), SendError>;

/// Creates a bounded channel. Its capacity grows with the number of senders, so the trace does not state it.
#[track_caller]
pub fn channel<T>(buffer: usize) -> (Sender<T>, Receiver<T>) {
    Sender::wrap(original::channel(buffer))
}

/// Creates an unbounded channel.
#[track_caller]
pub fn unbounded<T>() -> (UnboundedSender<T>, UnboundedReceiver<T>) {
    UnboundedSender::wrap(original::unbounded())
}

/// As [`futures::channel::mpsc::TrySendError`].
pub struct TrySendError<T>(original::TrySendError<Message<T>>);

impl<T> TrySendError<T> {
    /// Whether the channel was full.
    pub fn is_full(&self) -> bool {
        self.0.is_full()
    }

    /// Whether the receiver was gone.
    pub fn is_disconnected(&self) -> bool {
        self.0.is_disconnected()
    }

    /// Returns the value that was not sent.
    pub fn into_inner(self) -> T {
        self.0.into_inner().into_value()
    }

    /// Drops the value that was not sent.
    pub fn into_send_error(self) -> SendError {
        self.0.into_send_error()
    }
}

crate::forward::debug!(TrySendError<T> => 0, for T);

impl<T> fmt::Display for TrySendError<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, out)
    }
}

impl<T> std::error::Error for TrySendError<T> {}

macro_rules! flavor {
    ($sender:ident, $receiver:ident, $try_send:ident $(, $mut:tt)?) => {
        #[doc = concat!("As [`futures::channel::mpsc::", stringify!($sender), "`].")]
        pub struct $sender<T> {
            wait: Wait,
            end: SendingEnd,
            created_at: Line,
            inner: original::$sender<Message<T>>,
        }

        impl<T> $sender<T> {
            #[track_caller]
            fn wrap(pair: (original::$sender<Message<T>>, original::$receiver<Message<T>>)) -> (Self, $receiver<T>) {
                let (end, receiving) = ends(Name::Type(|| format!("channel<{}>", short_type_name::<T>())), "queue", None);
                let sender = $sender { wait: Wait::default(), end, created_at: Line::here(), inner: pair.0 };
                (sender, $receiver { receiving: Receiving::new(receiving), inner: pair.1 })
            }

            /// Sends a value without waiting.
            #[track_caller]
            pub fn $try_send(&$($mut)? self, value: T) -> Result<(), TrySendError<T>> {
                self.send_at(Seen::here(), value)
            }

            fn send_at(&$($mut)? self, seen: Option<Seen>, value: T) -> Result<(), TrySendError<T>> {
                let try_send = |message| self.inner.$try_send(message).map_err(TrySendError);
                send(&self.end, seen, value, try_send, TrySendError::is_full)
            }

            /// Sends a value after `poll_ready` succeeded.
            #[track_caller]
            pub fn start_send(&mut self, value: T) -> Sent {
                self.$try_send(value).map_err(TrySendError::into_send_error)
            }

            /// Polls for capacity. Only waits through [`Sink`] are recorded.
            pub fn poll_ready(&$($mut)? self, context: &mut Context<'_>) -> Poll<Sent> {
                self.inner.poll_ready(context)
            }

            /// Whether sends fail.
            pub fn is_closed(&self) -> bool {
                self.inner.is_closed()
            }

            /// Closes the channel for all senders.
            pub fn close_channel(&$($mut)? self) {
                self.end.close();
                self.inner.close_channel();
            }

            /// Disconnects this sender, which closes the channel if it was the last.
            pub fn disconnect(&mut self) {
                self.end = ends(Name::Given("disconnected sender"), "queue", None).0;
                self.inner.disconnect();
            }

            /// Whether both senders belong to one channel.
            pub fn same_receiver(&self, other: &Self) -> bool {
                self.inner.same_receiver(&other.inner)
            }

            /// Whether `receiver` belongs to this channel.
            pub fn is_connected_to(&self, receiver: &$receiver<T>) -> bool {
                self.inner.is_connected_to(&receiver.inner)
            }

            /// Hashes the identity of the channel.
            pub fn hash_receiver<H: std::hash::Hasher>(&self, hasher: &mut H) {
                self.inner.hash_receiver(hasher);
            }

            fn polled(&mut self, context: &Context<'_>, poll: Poll<Sent>) -> Poll<Sent> {
                let target = |seen| Target::Send(self.end.id(seen));
                match &poll {
                    Poll::Pending => self.wait.pending(self.created_at.seen(), context.waker(), target),
                    Poll::Ready(result) => self.wait.end(result.is_err().then_some("closed")),
                }
                poll
            }
        }

        impl<T> Clone for $sender<T> {
            fn clone(&self) -> Self {
                $sender { wait: Wait::default(), end: self.end.clone(), inner: self.inner.clone(), ..*self }
            }
        }

        impl<T> Sink<T> for $sender<T> {
            type Error = SendError;

            fn poll_ready(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Sent> {
                let poll = self.inner.poll_ready(context);
                self.polled(context, poll)
            }

            fn start_send(self: Pin<&mut Self>, value: T) -> Sent {
                let seen = self.created_at.seen();
                self.get_mut().send_at(seen, value).map_err(TrySendError::into_send_error)
            }

            fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Sent> {
                let poll = Pin::new(&mut self.inner).poll_flush(context);
                self.polled(context, poll)
            }

            fn poll_close(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Sent> {
                self.disconnect();
                Poll::Ready(Ok(()))
            }
        }

        #[doc = concat!("As [`futures::channel::mpsc::", stringify!($receiver), "`].")]
        pub struct $receiver<T> {
            receiving: Receiving,
            inner: original::$receiver<Message<T>>,
        }

        impl<T> $receiver<T> {
            crate::tracking::marks::mark_external!(|this| this.receiving.end.mark_external());

            /// Makes later sends fail.
            pub fn close(&mut self) {
                self.receiving.end.close();
                self.inner.close();
            }

            /// Receives a value without waiting, or `None` if the channel is closed. Fails if it is empty.
            #[track_caller]
            #[allow(deprecated, reason = "older versions have no replacement")]
            pub fn try_next(&mut self) -> Result<Option<T>, TryRecvError> {
                let seen = Seen::here();
                let message = self.inner.try_next().inspect_err(|_| _ = self.receiving.finish::<T>(seen, Err("empty")))?;
                Ok(self.receiving.finish(seen, message.ok_or("closed")))
            }
        }

        impl<T> Stream for $receiver<T> {
            type Item = T;

            fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
                let (seen, poll) = (self.receiving.created_at.seen(), Pin::new(&mut self.inner).poll_next(context));
                self.receiving.polled(seen, context, poll)
            }

            fn size_hint(&self) -> (usize, Option<usize>) {
                self.inner.size_hint()
            }
        }

        impl<T> FusedStream for $receiver<T> {
            fn is_terminated(&self) -> bool {
                self.inner.is_terminated()
            }
        }

        crate::forward::debug!($sender<T> => inner, for T: Debug);
        crate::forward::debug!($receiver<T> => inner, for T: Debug);
    };
}

flavor!(Sender, Receiver, try_send, mut);
flavor!(UnboundedSender, UnboundedReceiver, unbounded_send);

impl<T> Sink<T> for &UnboundedSender<T> {
    type Error = SendError;

    fn poll_ready(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Sent> {
        self.inner.poll_ready(context)
    }

    fn start_send(self: Pin<&mut Self>, value: T) -> Sent {
        self.send_at(self.created_at.seen(), value).map_err(TrySendError::into_send_error)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Sent> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Sent> {
        self.close_channel();
        Poll::Ready(Ok(()))
    }
}
