//! The permits of a tracked tokio `mpsc` channel. A permit is capacity that a sender has reserved for a later send.
//!
//! A reservation is recorded only if it has to wait or fails. Using the permit is recorded as a send.

use std::borrow::Borrow;

use ::tokio::sync::mpsc as original;

use super::super::super::wait::Wait;
use super::Sender;
use super::sender::Sending;
use crate::tracking::channel::{Item, LentEnd, SendingEnd};
use crate::tracking::seen::Seen;

/// A reservation in progress.
pub(super) struct Reserving<E> {
    sending: Sending<E>,
    /// Whether it has had to wait.
    waits: bool,
}

impl<E: Borrow<SendingEnd>> Reserving<E> {
    pub(super) fn new(end: E) -> Self {
        Reserving { sending: Sending { end, item: 0 }, waits: false }
    }

    /// Records the outcome, unless the reservation succeeded without waiting.
    pub(super) fn ends(self, seen: Option<Seen>, is_closed: bool) -> E {
        let end = self.sending.end;
        match seen {
            Some(seen) if is_closed => end.borrow().refused(seen, "closed"),
            Some(seen) if self.waits => end.borrow().has_room(seen),
            _ => {}
        }
        end
    }
}

impl<E: Borrow<SendingEnd>> Wait for Reserving<E> {
    fn begins(&mut self, seen: Seen) {
        self.waits = true;
        self.sending.begins(seen);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.sending.is_cancelled(seen);
    }
}

/// Sends `value` into reserved capacity by calling `send`, and records it.
fn fill<T, R>(end: &SendingEnd, seen: Option<Seen>, value: T, send: impl FnOnce(Item<T>) -> R) -> R {
    let item = end.item(seen, value);
    let id = SendingEnd::id_of(&item);
    let result = send(item);
    if let Some(seen) = seen {
        end.sent(seen, id);
    }
    result
}

/// As [`tokio::sync::mpsc::Permit`](original::Permit).
#[must_use = "if unused the reserved capacity is released immediately"]
pub struct Permit<'a, T> {
    pub(super) end: LentEnd<'a>,
    pub(super) inner: original::Permit<'a, Item<T>>,
}

impl<T> Permit<'_, T> {
    /// As [`Permit::send`](original::Permit::send).
    #[track_caller]
    pub fn send(self, value: T) {
        fill(&self.end, Seen::here(), value, |item| self.inner.send(item));
    }
}

/// As [`tokio::sync::mpsc::PermitIterator`](original::PermitIterator).
#[must_use = "if unused the reserved capacity is released immediately"]
pub struct PermitIterator<'a, T> {
    pub(super) end: LentEnd<'a>,
    pub(super) inner: original::PermitIterator<'a, Item<T>>,
}

impl<'a, T> Iterator for PermitIterator<'a, T> {
    type Item = Permit<'a, T>;

    fn next(&mut self) -> Option<Permit<'a, T>> {
        self.inner.next().map(|inner| Permit { end: self.end, inner })
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        self.inner.size_hint()
    }
}

impl<T> ExactSizeIterator for PermitIterator<'_, T> {}
impl<T> std::iter::FusedIterator for PermitIterator<'_, T> {}

/// As [`tokio::sync::mpsc::OwnedPermit`](original::OwnedPermit).
#[must_use = "if unused the reserved capacity is released immediately"]
pub struct OwnedPermit<T> {
    // Declared first, as in `Sender`.
    pub(super) end: SendingEnd,
    pub(super) inner: original::OwnedPermit<Item<T>>,
}

impl<T> OwnedPermit<T> {
    /// As [`OwnedPermit::send`](original::OwnedPermit::send).
    #[track_caller]
    pub fn send(self, value: T) -> Sender<T> {
        let OwnedPermit { end, inner } = self;
        let inner = fill(&end, Seen::here(), value, |item| inner.send(item));
        Sender { end, inner }
    }

    /// As [`OwnedPermit::release`](original::OwnedPermit::release).
    pub fn release(self) -> Sender<T> {
        Sender { end: self.end, inner: self.inner.release() }
    }

    /// As [`OwnedPermit::same_channel`](original::OwnedPermit::same_channel).
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.same_channel(&other.inner)
    }

    /// As [`OwnedPermit::same_channel_as_sender`](original::OwnedPermit::same_channel_as_sender).
    pub fn same_channel_as_sender(&self, sender: &Sender<T>) -> bool {
        self.inner.same_channel_as_sender(&sender.inner)
    }
}

crate::forward::debug!(Permit<'_, T> => inner, for T);
crate::forward::debug!(PermitIterator<'_, T> => inner, for T);
crate::forward::debug!(OwnedPermit<T> => inner, for T);
