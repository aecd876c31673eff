//! A drop-in replacement for [`tokio::sync::watch`], the channel that keeps only the latest value.
//!
//! Sends, waits for a change and each receiver's first read of a value are recorded; sequence numbers show skipped
//! values. The read-write lock around the value is recorded under the channel's name: a [`Ref`] holds it for reading,
//! and a send for writing.

#[cfg_attr(not(feature = "record"), path = "watch/value_lock_off.rs")]
mod value_lock;

use std::fmt;
use std::future::Future;
use std::ops::Deref;
use std::panic::AssertUnwindSafe;

use ::tokio::sync::watch as original;
pub use original::error;

use self::value_lock::{Request, ValueLock};
use super::super::wait::{Wait, watch};
use super::senders::watch_closed;
use crate::tracking::channel::{Item, ReadVersion, ReceivingEnd, SendingEnd, ends_of_subscribers};
use crate::tracking::identity::{Name, short_type_name};
use crate::tracking::lock::{Held, Mode};
use crate::tracking::provoke::Point;
use crate::tracking::seen::Seen;

/// As [`tokio::sync::watch::channel`](original::channel), named in the trace after its item type: `watch<Config>`.
#[track_caller]
pub fn channel<T>(first: T) -> (Sender<T>, Receiver<T>) {
    let sender = Sender::new(first);
    let receiver = sender.subscribe();
    (sender, receiver)
}

/// Creates a channel with a name to show in reports.
#[track_caller]
pub fn named_channel<T>(name: &'static str, first: T) -> (Sender<T>, Receiver<T>) {
    let sender = made(Name::Given(name), first);
    let receiver = sender.subscribe();
    (sender, receiver)
}

#[track_caller]
fn made<T>(name: Name, first: T) -> Sender<T> {
    Sender {
        end: ends_of_subscribers(name, "watch"),
        lock: ValueLock::new::<T>(name),
        inner: original::Sender::new(Item::first(first)),
    }
}

/// As [`tokio::sync::watch::Sender`](original::Sender).
pub struct Sender<T> {
    // Declared first, so that its drop records the close before the receivers can observe it.
    end: SendingEnd,
    lock: ValueLock,
    inner: original::Sender<Item<T>>,
}

impl<T> Sender<T> {
    /// As [`Sender::new`](original::Sender::new).
    #[track_caller]
    pub fn new(first: T) -> Self {
        made(Name::Type(|| format!("watch<{}>", short_type_name::<T>())), first)
    }

    /// As [`Sender::send`](original::Sender::send).
    ///
    /// # Errors
    /// Returns the value if there are no receivers.
    #[track_caller]
    pub fn send(&self, value: T) -> Result<(), error::SendError<T>> {
        let seen = Seen::here();
        if self.inner.receiver_count() == 0 {
            if let Some(seen) = seen {
                self.end.refused(seen, "closed");
            }
            return Err(error::SendError(value));
        }
        self.replace_as(seen, value);
        Ok(())
    }

    /// As [`Sender::send_modify`](original::Sender::send_modify).
    #[track_caller]
    pub fn send_modify<F: FnOnce(&mut T)>(&self, modify: F) {
        self.modify_as(Seen::here(), |value| {
            modify(value);
            true
        });
    }

    /// As [`Sender::send_if_modified`](original::Sender::send_if_modified).
    #[track_caller]
    pub fn send_if_modified<F: FnOnce(&mut T) -> bool>(&self, modify: F) -> bool {
        self.modify_as(Seen::here(), modify)
    }

    /// As [`Sender::send_replace`](original::Sender::send_replace).
    #[track_caller]
    pub fn send_replace(&self, value: T) -> T {
        self.replace_as(Seen::here(), value)
    }

    /// As [`Sender::borrow`](original::Sender::borrow).
    #[track_caller]
    pub fn borrow(&self) -> Ref<'_, T> {
        let request = self.lock.request(Seen::here(), Mode::Shared);
        Ref::new(request, self.inner.borrow())
    }

    /// As [`Sender::is_closed`](original::Sender::is_closed).
    pub fn is_closed(&self) -> bool {
        self.inner.is_closed()
    }

    /// As [`Sender::closed`](original::Sender::closed).
    #[track_caller]
    pub fn closed(&self) -> impl Future<Output = ()> {
        watch_closed(Seen::here(), &self.end, self.inner.closed())
    }

    /// As [`Sender::subscribe`](original::Sender::subscribe).
    pub fn subscribe(&self) -> Receiver<T> {
        Receiver {
            end: self.end.subscribe(),
            last_read: ReadVersion::nothing(),
            lock: self.lock.clone(),
            inner: self.inner.subscribe(),
        }
    }

    /// As [`Sender::receiver_count`](original::Sender::receiver_count).
    pub fn receiver_count(&self) -> usize {
        self.inner.receiver_count()
    }

    /// As [`Sender::sender_count`](original::Sender::sender_count).
    pub fn sender_count(&self) -> usize {
        self.inner.sender_count()
    }

    /// As [`Sender::same_channel`](original::Sender::same_channel).
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.same_channel(&other.inner)
    }

    fn replace_as(&self, seen: Option<Seen>, mut value: T) -> T {
        self.modify_as(seen, |old| {
            std::mem::swap(old, &mut value);
            true
        });
        value
    }

    fn modify_as(&self, seen: Option<Seen>, modify: impl FnOnce(&mut T) -> bool) -> bool {
        let mut version = 0;
        let is_modified = {
            let request = self.lock.request(seen, Mode::Exclusive);
            self.inner.send_if_modified(|item| {
                let _held = request.granted();
                let is_modified = modify(item.value_mut());
                if is_modified {
                    version = item.has_changed();
                }
                is_modified
            })
        };
        if let Some(seen) = seen.filter(|_| is_modified) {
            self.end.published(seen, version);
        }
        is_modified
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Sender { end: self.end.clone(), lock: self.lock.clone(), inner: self.inner.clone() }
    }
}

crate::forward::debug!(Sender<T> => inner, for T: fmt::Debug);

impl<T: Default> Default for Sender<T> {
    #[track_caller]
    fn default() -> Self {
        Sender::new(T::default())
    }
}

/// As [`tokio::sync::watch::Receiver`](original::Receiver).
pub struct Receiver<T> {
    pub(crate) end: ReceivingEnd,
    /// The last version that this receiver was recorded as reading.
    pub(crate) last_read: ReadVersion,
    lock: ValueLock,
    pub(crate) inner: original::Receiver<Item<T>>,
}

/// A task that waits for a change.
struct Watching<'a> {
    end: &'a ReceivingEnd,
    last_read: &'a ReadVersion,
    waits: bool,
}

impl Wait for Watching<'_> {
    const POINT: Option<Point> = Some(Point::Channel);

    fn begins(&mut self, seen: Seen) {
        self.waits = true;
        self.end.waits(seen);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.end.refused(seen, "cancelled");
    }
}

impl<T> Receiver<T> {
    crate::tracking::marks::mark_external!(|this| this.end.mark_external());

    /// As [`Receiver::borrow`](original::Receiver::borrow).
    #[track_caller]
    pub fn borrow(&self) -> Ref<'_, T> {
        let seen = Seen::here();
        let request = self.lock.request(seen, Mode::Shared);
        looked_at(&self.end, &self.last_read, seen, Ref::new(request, self.inner.borrow()))
    }

    /// As [`Receiver::borrow_and_update`](original::Receiver::borrow_and_update).
    #[track_caller]
    pub fn borrow_and_update(&mut self) -> Ref<'_, T> {
        let seen = Seen::here();
        let request = self.lock.request(seen, Mode::Shared);
        looked_at(&self.end, &self.last_read, seen, Ref::new(request, self.inner.borrow_and_update()))
    }

    /// As [`Receiver::has_changed`](original::Receiver::has_changed).
    ///
    /// # Errors
    /// If all senders were dropped.
    pub fn has_changed(&self) -> Result<bool, error::RecvError> {
        self.inner.has_changed()
    }

    /// As [`Receiver::is_closed`](original::Receiver::is_closed).
    pub fn is_closed(&self) -> bool {
        self.inner.has_changed().is_err()
    }

    /// As [`Receiver::mark_changed`](original::Receiver::mark_changed).
    pub fn mark_changed(&mut self) {
        self.inner.mark_changed();
    }

    /// As [`Receiver::mark_unchanged`](original::Receiver::mark_unchanged).
    pub fn mark_unchanged(&mut self) {
        self.inner.mark_unchanged();
    }

    /// As [`Receiver::changed`](original::Receiver::changed). The value that was received is recorded when it is read.
    #[track_caller]
    pub fn changed(&mut self) -> impl Future<Output = Result<(), error::RecvError>> {
        let watching = Watching { end: &self.end, last_read: &self.last_read, waits: false };
        watch(Seen::here(), self.inner.changed(), watching, |watching, seen, result| {
            match seen {
                Some(seen) if result.is_err() => watching.end.refused(seen, "closed"),
                Some(seen) if watching.waits => watching.end.has_news(seen),
                _ => {}
            }
            result
        })
    }

    /// As [`Receiver::wait_for`](original::Receiver::wait_for).
    #[track_caller]
    pub fn wait_for(
        &mut self,
        mut is_wanted: impl FnMut(&T) -> bool,
    ) -> impl Future<Output = Result<Ref<'_, T>, error::RecvError>> {
        let watching = Watching { end: &self.end, last_read: &self.last_read, waits: false };
        let wanted = self.inner.wait_for(move |item| is_wanted(item.value()));
        let lock = &self.lock;
        watch(Seen::here(), wanted, watching, move |watching, seen, result| match result {
            Ok(found) => {
                Ok(looked_at(watching.end, watching.last_read, seen, Ref::new(lock.enter(seen, Mode::Shared), found)))
            }
            Err(error) => {
                if let Some(seen) = seen {
                    watching.end.refused(seen, "closed");
                }
                Err(error)
            }
        })
    }

    /// As [`Receiver::same_channel`](original::Receiver::same_channel).
    pub fn same_channel(&self, other: &Self) -> bool {
        self.inner.same_channel(&other.inner)
    }
}

impl<T> Clone for Receiver<T> {
    fn clone(&self) -> Self {
        Receiver {
            end: self.end.clone(),
            last_read: self.last_read.clone(),
            lock: self.lock.clone(),
            inner: self.inner.clone(),
        }
    }
}

crate::forward::debug!(Receiver<T> => inner, for T: fmt::Debug);

/// Records a receiver's first read of a value.
fn looked_at<'a, T>(end: &ReceivingEnd, last_read: &ReadVersion, seen: Option<Seen>, found: Ref<'a, T>) -> Ref<'a, T> {
    if let Some(seen) = seen {
        end.looks_at(seen, last_read, &found.inner);
    }
    found
}

/// As [`tokio::sync::watch::Ref`](original::Ref).
pub struct Ref<'a, T> {
    // Declared first, so that its drop records the release before the lock is free.
    _held: AssertUnwindSafe<Held<'a>>,
    inner: original::Ref<'a, Item<T>>,
    _request: AssertUnwindSafe<Request<'a>>,
}

impl<'a, T> Ref<'a, T> {
    fn new(request: Request<'a>, inner: original::Ref<'a, Item<T>>) -> Self {
        Ref { _held: AssertUnwindSafe(request.granted()), inner, _request: AssertUnwindSafe(request) }
    }

    /// As [`Ref::has_changed`](original::Ref::has_changed).
    pub fn has_changed(&self) -> bool {
        self.inner.has_changed()
    }
}

impl<T> Deref for Ref<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.inner.value()
    }
}

crate::forward::debug!(Ref<'_, T> => inner, for T: fmt::Debug);
