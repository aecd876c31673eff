//! A drop-in replacement for `tokio_stream::wrappers`, which turns this crate's tracked channel receivers, intervals
//! and join sets into streams. Other wrappers are re-exported unchanged.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use ::tokio_stream::wrappers as original;
pub use ::tokio_stream::wrappers::*;
use futures_core::{FusedStream, Stream};

use crate::tokio::sync::{broadcast, mpsc, watch};
use crate::tokio::task::{JoinError, JoinSet};
use crate::tokio::time::{Instant, Interval};
use crate::tracking::channel::{Item, ReadVersion, ReceivingEnd};
use crate::tracking::seen::Line;

/// Defines a stream type that owns an `$inner` and gives access to it.
macro_rules! wrapper {
    ($name:ident $(<$T:ident>)?, $inner:ty $(, $line:ident)?) => {
        #[doc = concat!("As `tokio_stream::wrappers::", stringify!($name), "`.")]
        pub struct $name$(<$T>)? {
            inner: $inner,
            $($line: Line,)?
        }

        impl$(<$T>)? $name$(<$T>)? {
            /// Wraps `inner`.
            #[track_caller]
            pub fn new(inner: $inner) -> Self {
                Self { inner, $($line: Line::here())? }
            }

            /// Returns the wrapped value.
            pub fn into_inner(self) -> $inner {
                self.inner
            }
        }

        impl$(<$T>)? From<$inner> for $name$(<$T>)? {
            #[track_caller]
            fn from(inner: $inner) -> Self {
                Self::new(inner)
            }
        }

        impl$(<$T>)? AsRef<$inner> for $name$(<$T>)? {
            fn as_ref(&self) -> &$inner {
                &self.inner
            }
        }

        impl$(<$T>)? AsMut<$inner> for $name$(<$T>)? {
            fn as_mut(&mut self) -> &mut $inner {
                &mut self.inner
            }
        }

        crate::forward::debug!($name$(<$T>)? => inner $(, for $T)?);
    };
}

macro_rules! receiver_stream {
    ($name:ident, $receiver:ident, |$closed:ident| $remaining:expr) => {
        wrapper!($name<T>, mpsc::$receiver<T>, line);

        impl<T> $name<T> {
            /// Closes the channel. Buffered values can still be received.
            #[track_caller]
            pub fn close(&mut self) {
                self.inner.close();
            }
        }

        impl<T> Stream for $name<T> {
            type Item = T;

            fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
                let seen = self.line.seen();
                self.inner.poll_recv_as(seen, context)
            }

            fn size_hint(&self) -> (usize, Option<usize>) {
                (self.inner.len(), Some(&self.inner).filter(|inner| inner.is_closed()).map(|$closed| $remaining))
            }
        }
    };
}

// Outstanding permits can still send after a close.
receiver_stream!(ReceiverStream, Receiver, |closed| closed.max_capacity() - closed.capacity());
receiver_stream!(UnboundedReceiverStream, UnboundedReceiver, |closed| closed.len());

wrapper!(IntervalStream, Interval);

impl Stream for IntervalStream {
    type Item = Instant;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Instant>> {
        self.inner.poll_tick(context).map(Some)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (usize::MAX, None)
    }
}

impl FusedStream for IntervalStream {
    fn is_terminated(&self) -> bool {
        false
    }
}

wrapper!(JoinSetStream<T>, JoinSet<T>);

impl<T: 'static> Stream for JoinSetStream<T> {
    type Item = Result<T, JoinError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.inner.poll_join_next(context)
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.inner.len(), Some(self.inner.len()))
    }
}

/// As [`tokio_stream::wrappers::WatchStream`](original::WatchStream).
pub struct WatchStream<T> {
    end: ReceivingEnd,
    last_read: ReadVersion,
    line: Line,
    inner: original::WatchStream<Item<T>>,
}

impl<T: Clone + Send + Sync + 'static> WatchStream<T> {
    /// Yields the current value, then each change.
    #[track_caller]
    pub fn new(receiver: watch::Receiver<T>) -> Self {
        let watch::Receiver { end, last_read, inner, .. } = receiver;
        Self { end, last_read, line: Line::here(), inner: original::WatchStream::new(inner) }
    }

    /// Yields only changes.
    #[track_caller]
    pub fn from_changes(receiver: watch::Receiver<T>) -> Self {
        let watch::Receiver { end, last_read, inner, .. } = receiver;
        Self { end, last_read, line: Line::here(), inner: original::WatchStream::from_changes(inner) }
    }
}

impl<T: Clone + Send + Sync + 'static> From<watch::Receiver<T>> for WatchStream<T> {
    #[track_caller]
    fn from(receiver: watch::Receiver<T>) -> Self {
        Self::new(receiver)
    }
}

impl<T: Clone + Send + Sync + 'static> Stream for WatchStream<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        let item = ready!(Pin::new(&mut self.inner).poll_next(context));
        match (self.line.seen(), &item) {
            (Some(seen), Some(item)) => self.end.looks_at(seen, &self.last_read, item),
            (Some(seen), None) => self.end.refused(seen, "closed"),
            (None, _) => {}
        }
        Poll::Ready(item.map(Item::into_value))
    }
}

/// As [`tokio_stream::wrappers::BroadcastStream`](original::BroadcastStream).
pub struct BroadcastStream<T> {
    end: ReceivingEnd,
    line: Line,
    inner: original::BroadcastStream<Item<T>>,
}

impl<T: Clone + Send + 'static> BroadcastStream<T> {
    /// Wraps `receiver`.
    #[track_caller]
    pub fn new(receiver: broadcast::Receiver<T>) -> Self {
        Self { end: receiver.end, line: Line::here(), inner: original::BroadcastStream::new(receiver.inner) }
    }
}

impl<T: Clone + Send + 'static> From<broadcast::Receiver<T>> for BroadcastStream<T> {
    #[track_caller]
    fn from(receiver: broadcast::Receiver<T>) -> Self {
        Self::new(receiver)
    }
}

impl<T: Clone + Send + 'static> Stream for BroadcastStream<T> {
    type Item = Result<T, errors::BroadcastStreamRecvError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let result = ready!(Pin::new(&mut self.inner).poll_next(context));
        let seen = self.line.seen();
        if let (Some(seen), None | Some(Err(_))) = (seen, &result) {
            self.end.refused(seen, if result.is_none() { "closed" } else { "lagged" });
        }
        Poll::Ready(result).map_ok(|item| self.end.one_received(seen, item, None))
    }
}

crate::forward::debug!(WatchStream<T> => inner, for T);
crate::forward::debug!(BroadcastStream<T> => inner, for T);
