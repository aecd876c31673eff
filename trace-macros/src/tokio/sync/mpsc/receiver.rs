//! The `Receiver` and `UnboundedReceiver` of tracked tokio `mpsc` channels, which record each receive and any wait for
//! it.
//!
//! Tokio's two types have nearly the same methods, so one macro defines both wrappers.

use std::future::{Future, poll_fn};
use std::task::{Context, Poll};

use ::tokio::sync::mpsc as original;

use super::super::super::wait::{Wait, watch};
use super::super::lock::check_may_block;
use super::error::TryRecvError;
use crate::tracking::channel::{Item, ReceivingEnd};
use crate::tracking::provoke::Point;
use crate::tracking::seen::Seen;

/// A receive in progress.
#[derive(Clone, Copy)]
struct Receiving<'a>(&'a ReceivingEnd);

impl Receiving<'_> {
    /// Records the outcome: a value, or `None` because the channel is closed.
    fn ends<T>(self, seen: Option<Seen>, item: Option<Item<T>>) -> Option<T> {
        if let (None, Some(seen)) = (&item, seen) {
            self.0.refused(seen, "closed");
        }
        item.map(|item| self.0.received(seen, item))
    }

    /// Records the outcome of a batch receive, and appends the values to `buffer`.
    fn ends_many<T>(self, seen: Option<Seen>, items: Vec<Item<T>>, limit: usize, buffer: &mut Vec<T>) -> usize {
        let received = items.len();
        if let (0, 1.., Some(seen)) = (received, limit, seen) {
            self.0.refused(seen, "closed");
        }
        buffer.extend(items.into_iter().map(|item| self.0.received(seen, item)));
        received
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

macro_rules! receivers {
    ($($receiver:ident)*) => { $(
        #[doc = as_original!($receiver)]
        pub struct $receiver<T> {
            // Declared first, so that its drop records the close before a sender can observe it.
            pub(super) end: ReceivingEnd,
            pub(super) inner: original::$receiver<Item<T>>,
        }

        impl<T> $receiver<T> {
            crate::tracking::marks::mark_external!(|this| this.end.mark_external());

            #[doc = as_original!($receiver::recv)]
            #[track_caller]
            pub fn recv(&mut self) -> impl Future<Output = Option<T>> {
                watch(Seen::here(), self.inner.recv(), Receiving(&self.end), Receiving::ends)
            }

            #[doc = as_original!($receiver::recv_many)]
            #[track_caller]
            pub fn recv_many(&mut self, buffer: &mut Vec<T>, limit: usize) -> impl Future<Output = usize> {
                let (inner, mut items) = (&mut self.inner, Vec::new());
                let receive = poll_fn(move |context| {
                    inner.poll_recv_many(context, &mut items, limit).map(|_| std::mem::take(&mut items))
                });
                watch(Seen::here(), receive, Receiving(&self.end), move |receiving, seen, items| {
                    receiving.ends_many(seen, items, limit, buffer)
                })
            }

            #[doc = as_original!($receiver::try_recv)]
            ///
            /// # Errors
            /// If the channel is empty or disconnected.
            #[track_caller]
            pub fn try_recv(&mut self) -> Result<T, TryRecvError> {
                let seen = Seen::here();
                let tried = self.inner.try_recv();
                if let (Err(error), Some(seen)) = (&tried, seen) {
                    self.end.refused(seen, if *error == TryRecvError::Empty { "empty" } else { "closed" });
                }
                tried.map(|item| self.end.received(seen, item))
            }

            #[doc = as_original!($receiver::blocking_recv)]
            ///
            /// # Panics
            /// If called from an async task.
            #[track_caller]
            pub fn blocking_recv(&mut self) -> Option<T> {
                let seen = Seen::here();
                let first = self.before_blocking(seen);
                Receiving(&self.end).ends(seen, first.or_else(|| self.inner.blocking_recv()))
            }

            #[doc = as_original!($receiver::blocking_recv_many)]
            ///
            /// # Panics
            /// If called from an async task.
            #[track_caller]
            pub fn blocking_recv_many(&mut self, buffer: &mut Vec<T>, limit: usize) -> usize {
                let seen = Seen::here();
                let mut items = Vec::from_iter(self.before_blocking(seen.filter(|_| limit > 0)));
                match items.len() {
                    0 => drop(self.inner.blocking_recv_many(&mut items, limit)),
                    more => items.extend((more..limit).map_while(|_| self.inner.try_recv().ok())),
                }
                Receiving(&self.end).ends_many(seen, items, limit, buffer)
            }

            /// When recording, tries to receive without blocking. If the channel is empty, records the start of a wait.
            #[track_caller]
            fn before_blocking(&mut self, seen: Option<Seen>) -> Option<Item<T>> {
                let seen = seen?;
                check_may_block();
                self.inner.try_recv().inspect_err(|error| {
                    if *error == TryRecvError::Empty {
                        self.end.waits(seen);
                    }
                }).ok()
            }

            #[doc = as_original!($receiver::poll_recv)]
            #[track_caller]
            pub fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Option<T>> {
                self.poll_recv_as(Seen::here(), context)
            }

            pub(crate) fn poll_recv_as(&mut self, seen: Option<Seen>, context: &mut Context<'_>) -> Poll<Option<T>> {
                self.inner.poll_recv(context).map(|item| Receiving(&self.end).ends(seen, item))
            }

            #[doc = as_original!($receiver::poll_recv_many)]
            #[track_caller]
            pub fn poll_recv_many(
                &mut self,
                context: &mut Context<'_>,
                buffer: &mut Vec<T>,
                limit: usize,
            ) -> Poll<usize> {
                let (seen, mut items) = (Seen::here(), Vec::new());
                let polled = self.inner.poll_recv_many(context, &mut items, limit);
                polled.map(|_| Receiving(&self.end).ends_many(seen, items, limit, buffer))
            }

            #[doc = as_original!($receiver::close)]
            #[track_caller]
            pub fn close(&mut self) {
                self.end.closes(Seen::here());
                self.inner.close();
            }

            #[doc = as_original!($receiver::is_closed)]
            pub fn is_closed(&self) -> bool {
                self.inner.is_closed()
            }

            #[doc = as_original!($receiver::is_empty)]
            pub fn is_empty(&self) -> bool {
                self.inner.is_empty()
            }

            #[doc = as_original!($receiver::len)]
            pub fn len(&self) -> usize {
                self.inner.len()
            }

            #[doc = as_original!($receiver::sender_strong_count)]
            pub fn sender_strong_count(&self) -> usize {
                self.inner.sender_strong_count()
            }

            #[doc = as_original!($receiver::sender_weak_count)]
            pub fn sender_weak_count(&self) -> usize {
                self.inner.sender_weak_count()
            }
        }

        crate::forward::debug!($receiver<T> => inner, for T);
    )* };
}
receivers!(Receiver UnboundedReceiver);

impl<T> Receiver<T> {
    /// As [`Receiver::capacity`](original::Receiver::capacity).
    pub fn capacity(&self) -> usize {
        self.inner.capacity()
    }

    /// As [`Receiver::max_capacity`](original::Receiver::max_capacity).
    pub fn max_capacity(&self) -> usize {
        self.inner.max_capacity()
    }
}
