//! A drop-in replacement for `tokio::sync::Notify` that records notifications and waits in the trace.
//!
//! The trace models it as a semaphore: a notification releases a permit, and the notified task acquires it.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
#[cfg(feature = "record")]
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use pin_project_lite::pin_project;

use super::super::owned::{Owned, borrow_from};
use super::super::wait::{Begun, Wait};
use super::permits::Permits;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// As [`tokio::sync::Notify`](::tokio::sync::Notify), tracked.
///
/// It is recorded as a semaphore: a notification releases a permit (`sem.release`), and the notified task acquires it.
/// As in tokio, a permit is stored if no task is waiting. `notify_waiters` releases one permit per waiter, so a call
/// that comes too early releases 0 and stores nothing.
pub struct Notify {
    permits: Permits,
    /// The number of tasks that are waiting.
    waiters: Waiters,
    inner: ::tokio::sync::Notify,
}

/// A count of waiters, which is zero-sized without the `record` feature.
struct Waiters(#[cfg(feature = "record")] AtomicUsize);

#[cfg(feature = "record")]
impl Waiters {
    const fn none() -> Self {
        Waiters(AtomicUsize::new(0))
    }

    fn now(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }

    fn more(&self) {
        self.0.fetch_add(1, Ordering::Relaxed);
    }

    fn fewer(&self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(not(feature = "record"))]
impl Waiters {
    const fn none() -> Self {
        Waiters()
    }

    fn now(&self) -> usize {
        0
    }

    fn more(&self) {}

    fn fewer(&self) {}
}

impl Notify {
    crate::tracking::marks::mark_external!(|this| this.permits.mark_external());

    /// As [`Notify::new`](::tokio::sync::Notify::new).
    #[track_caller]
    pub fn new() -> Self {
        Self::const_new()
    }

    /// As [`Notify::const_new`](::tokio::sync::Notify::const_new).
    #[track_caller]
    pub const fn const_new() -> Self {
        Self::named("Notify")
    }

    /// Like `new`, with a name to show in reports.
    #[track_caller]
    pub const fn named(name: &'static str) -> Self {
        Notify {
            permits: Permits::new(Name::Given(name), 0),
            waiters: Waiters::none(),
            inner: ::tokio::sync::Notify::const_new(),
        }
    }

    /// As [`Notify::notified`](::tokio::sync::Notify::notified).
    #[track_caller]
    pub fn notified(&self) -> Notified<'_> {
        Notified { begun: Begun::new(Seen::here(), Taking(self)), inner: self.inner.notified() }
    }

    /// As [`Notify::notified_owned`](::tokio::sync::Notify::notified_owned).
    #[track_caller]
    pub fn notified_owned(self: Arc<Self>) -> OwnedNotified {
        // SAFETY: the future goes into the `Owned` of the same owner.
        let notified = unsafe { borrow_from(&self) }.notified();
        OwnedNotified(Owned::new(notified, self))
    }

    /// As [`Notify::notify_one`](::tokio::sync::Notify::notify_one).
    #[track_caller]
    pub fn notify_one(&self) {
        self.gives(Seen::here(), 1);
        self.inner.notify_one();
    }

    /// As [`Notify::notify_last`](::tokio::sync::Notify::notify_last).
    #[track_caller]
    pub fn notify_last(&self) {
        self.gives(Seen::here(), 1);
        self.inner.notify_last();
    }

    /// As [`Notify::notify_waiters`](::tokio::sync::Notify::notify_waiters).
    #[track_caller]
    pub fn notify_waiters(&self) {
        let waiters = self.waiters.now();
        if waiters > 0 {
            self.gives(Seen::here(), waiters);
        }
        // A release of no permits records that nothing is stored for later waiters.
        self.gives(Seen::here(), 0);
        self.inner.notify_waiters();
    }

    /// Records a release. Call it before notifying, so that it precedes the woken task's acquisition.
    fn gives(&self, seen: Option<Seen>, n: usize) {
        if let Some(seen) = seen {
            self.permits.released(seen, n);
        }
    }
}

crate::forward::default!(Notify);
crate::forward::debug!(Notify => inner);

/// A task's wait for a notification.
#[derive(Debug)]
struct Taking<'a>(&'a Notify);

impl Wait for Taking<'_> {
    fn begins(&mut self, seen: Seen) {
        self.0.waiters.more();
        self.0.permits.waits(seen, 1);
    }

    fn is_cancelled(&self, seen: Seen) {
        self.0.waiters.fewer();
        self.0.permits.refused(seen, 1, "cancelled");
    }
}

pin_project! {
    /// As [`tokio::sync::futures::Notified`](::tokio::sync::futures::Notified).
    #[derive(Debug)]
    #[must_use = "futures do nothing unless you `.await` or poll them"]
    pub struct Notified<'a> {
        // Declared first, so that a cancellation is recorded before the original leaves the wait queue.
        begun: Begun<Taking<'a>>,
        #[pin]
        inner: ::tokio::sync::futures::Notified<'a>,
    }
}

impl Notified<'_> {
    /// As [`Notified::enable`](::tokio::sync::futures::Notified::enable).
    pub fn enable(self: Pin<&mut Self>) -> bool {
        self.project().inner.enable()
    }
}

impl Future for Notified<'_> {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let this = self.project();
        let polled = this.inner.poll(context);
        if polled.is_pending() {
            crate::tracking::task::wake::note_pending(context.waker(), 1);
        }
        if let Some((Taking(notify), seen, waited)) = this.begun.saw(polled.is_ready()) {
            if waited {
                notify.waiters.fewer();
            }
            if let Some(seen) = seen {
                notify.permits.acquired(seen, 1);
            }
        }
        polled
    }
}

/// As [`tokio::sync::futures::OwnedNotified`](::tokio::sync::futures::OwnedNotified).
#[derive(Debug)]
#[must_use = "futures do nothing unless you `.await` or poll them"]
pub struct OwnedNotified(Owned<Notified<'static>, Notify>);

impl OwnedNotified {
    /// As [`OwnedNotified::enable`](::tokio::sync::futures::OwnedNotified::enable).
    pub fn enable(self: Pin<&mut Self>) -> bool {
        self.notified().enable()
    }

    fn notified(self: Pin<&mut Self>) -> Pin<&mut Notified<'static>> {
        // SAFETY: the inner future is never moved out of an `OwnedNotified`, and is dropped in place.
        unsafe { self.map_unchecked_mut(|this| this.0.guard_mut()) }
    }
}

impl Future for OwnedNotified {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.notified().poll(context)
    }
}
