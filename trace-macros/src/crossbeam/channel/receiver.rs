//! The `Receiver` of a tracked crossbeam channel. It wraps the original, and records each receive and any wait for it.
//!
//! In crossbeam, the timers `after`, `at` and `tick` are receivers too. A wait for one of those is recorded as a sleep.

use std::fmt;
use std::time::{Duration, Instant};

use super::timer::Timer;
use super::{RecvError, RecvTimeoutError, TryRecvError};
use crate::recording::context::task::AtMost;
use crate::tracking::channel::{Item, ReceivingEnd};
use crate::tracking::iterators::iterators;
use crate::tracking::provoke::{self, Point};
use crate::tracking::seen::{Line, Seen};

/// As [`crossbeam_channel::Receiver`].
pub struct Receiver<T>(pub(super) Source<T>);

/// The source of a receiver's values.
pub(super) enum Source<T> {
    /// A channel with senders.
    Channel {
        // Declared first, so that its drop records the close before senders can observe it.
        end: ReceivingEnd,
        inner: crossbeam_channel::Receiver<Item<T>>,
    },
    /// A timer, as created by `after`, `at` or `tick`.
    Timer { timer: Timer, inner: crossbeam_channel::Receiver<T> },
}

/// Evaluates `$ask` with the original receiver bound to `$inner`, for either kind of source.
macro_rules! original {
    ($receiver:expr, $inner:ident => $ask:expr) => {
        match &$receiver.0 {
            Source::Channel { inner: $inner, .. } => $ask,
            Source::Timer { inner: $inner, .. } => $ask,
        }
    };
}

impl<T> Receiver<T> {
    /// As [`crossbeam_channel::Receiver::recv`].
    ///
    /// # Errors
    /// If the channel is empty and all senders were dropped.
    #[track_caller]
    pub fn recv(&self) -> Result<T, RecvError> {
        self.recv_by(Seen::here(), None).map_err(|_| RecvError)
    }

    /// As [`crossbeam_channel::Receiver::try_recv`].
    ///
    /// # Errors
    /// If the channel is empty or disconnected.
    #[track_caller]
    pub fn try_recv(&self) -> Result<T, TryRecvError> {
        self.try_recv_as(Seen::here())
    }

    /// As [`crossbeam_channel::Receiver::recv_timeout`].
    ///
    /// # Errors
    /// On timeout, or if the channel is empty and all senders were dropped.
    #[track_caller]
    pub fn recv_timeout(&self, timeout: Duration) -> Result<T, RecvTimeoutError> {
        self.recv_by(Seen::here(), Instant::now().checked_add(timeout))
    }

    /// As [`crossbeam_channel::Receiver::recv_deadline`].
    ///
    /// # Errors
    /// As [`Receiver::recv_timeout`].
    #[track_caller]
    pub fn recv_deadline(&self, deadline: Instant) -> Result<T, RecvTimeoutError> {
        self.recv_by(Seen::here(), Some(deadline))
    }

    /// As [`crossbeam_channel::Receiver::is_empty`].
    pub fn is_empty(&self) -> bool {
        original!(self, inner => inner.is_empty())
    }

    /// As [`crossbeam_channel::Receiver::is_full`].
    pub fn is_full(&self) -> bool {
        original!(self, inner => inner.is_full())
    }

    /// As [`crossbeam_channel::Receiver::len`].
    pub fn len(&self) -> usize {
        original!(self, inner => inner.len())
    }

    /// As [`crossbeam_channel::Receiver::capacity`].
    pub fn capacity(&self) -> Option<usize> {
        original!(self, inner => inner.capacity())
    }

    /// As [`crossbeam_channel::Receiver::same_channel`].
    pub fn same_channel(&self, other: &Receiver<T>) -> bool {
        match (&self.0, &other.0) {
            (Source::Channel { inner, .. }, Source::Channel { inner: other, .. }) => inner.same_channel(other),
            (Source::Timer { inner, .. }, Source::Timer { inner: other, .. }) => inner.same_channel(other),
            _ => false,
        }
    }

    fn recv_as(&self, seen: Option<Seen>) -> Result<T, RecvTimeoutError> {
        self.recv_by(seen, None)
    }

    fn recv_by(&self, seen: Option<Seen>, deadline: Option<Instant>) -> Result<T, RecvTimeoutError> {
        match &self.0 {
            Source::Channel { end, inner } => {
                provoke::delay(seen, Point::Channel);
                end.note_receiver(seen);
                let result = receive(inner, deadline, seen.map(|seen| move || end.waits(seen)));
                result.map(|item| end.one_received(seen, item, None)).inspect_err(|error| {
                    let outcome = if error.is_timeout() { "timeout" } else { "closed" };
                    refused(end, seen, outcome);
                })
            }
            Source::Timer { timer, inner } => {
                let mut sleeper = None;
                let sleeps = seen.map(|seen| {
                    let sleeper = &mut sleeper;
                    move || {
                        timer.sleeps(seen, deadline);
                        *sleeper = Some(seen);
                    }
                });
                let result = receive(inner, deadline, sleeps);
                if let Some(seen) = sleeper {
                    Timer::woke(seen);
                }
                result
            }
        }
    }

    fn try_recv_as(&self, seen: Option<Seen>) -> Result<T, TryRecvError> {
        match &self.0 {
            Source::Channel { end, inner } => {
                end.note_receiver(seen);
                inner.try_recv().map(|item| end.one_received(seen, item, None)).inspect_err(|error| {
                    let outcome = if error.is_empty() { "empty" } else { "closed" };
                    refused(end, seen, outcome);
                })
            }
            // This only reads a clock, so it is not recorded.
            Source::Timer { inner, .. } => inner.try_recv(),
        }
    }
}

/// Receives from the original channel. When recording, it first tries without blocking, and calls `waits` if it must
/// block.
fn receive<I>(
    inner: &crossbeam_channel::Receiver<I>,
    deadline: Option<Instant>,
    waits: Option<impl FnOnce()>,
) -> Result<I, RecvTimeoutError> {
    if let Some(waits) = waits {
        match inner.try_recv() {
            Ok(value) => return Ok(value),
            Err(TryRecvError::Disconnected) => return Err(RecvTimeoutError::Disconnected),
            Err(TryRecvError::Empty) => {
                let _at_most = deadline.map(AtMost::from);
                waits();
            }
        }
    }
    match deadline {
        None => inner.recv().map_err(RecvTimeoutError::from),
        Some(deadline) => inner.recv_deadline(deadline),
    }
}

fn refused(end: &ReceivingEnd, seen: Option<Seen>, outcome: &str) {
    if let Some(seen) = seen {
        end.refused(seen, outcome);
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Receiver(match &self.0 {
            Source::Channel { end, inner } => Source::Channel { end: end.clone(), inner: inner.clone() },
            Source::Timer { timer, inner } => Source::Timer { timer: timer.clone(), inner: inner.clone() },
        })
    }
}

impl<T> fmt::Debug for Receiver<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        original!(self, inner => inner.fmt(out))
    }
}

iterators!(crossbeam_channel);
impl<T> std::iter::FusedIterator for Iter<'_, T> {}
impl<T> std::iter::FusedIterator for IntoIter<T> {}
