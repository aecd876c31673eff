//! Records the channel operations that only tokio's channels have: reserving capacity, weak senders, subscribing new
//! receivers, and the versioned value of a `watch` channel.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::vocabulary::Kind;

use super::{Channel, Item, LastReceiver, ReceivingEnd, SendingEnd};
use crate::recording::site::Site;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// Creates the sending end of a channel to which receivers can [`subscribe`](SendingEnd::subscribe) at any time. Only
/// dropping the last sender closes it, and senders never wait. `flavor` is `watch` or `broadcast`.
#[track_caller]
pub(crate) fn ends_of_subscribers(name: Name, flavor: &'static str) -> SendingEnd {
    // The count includes one extra receiver, so it never reaches zero.
    let channel = Channel { last_receiver: LastReceiver::of_subscribers(), ..Channel::new(name, flavor, None) };
    SendingEnd(Arc::new(channel))
}

impl SendingEnd {
    /// As [`SendingEnd::waits`], for the item with this id. The id is 0 if the task only reserves capacity.
    #[cold]
    pub(crate) fn waits_with(&self, seen: Seen, item: u64) {
        static SEND: Site = Site::primitive(Kind::ChanSend, &["chan", "item"]);
        seen.record(&SEND, &(self.0.id(seen), (item != 0).then_some(item)));
    }

    /// Records that the capacity that the task waited for is available.
    #[cold]
    pub(crate) fn has_room(&self, seen: Seen) {
        static ROOM: Site = Site::primitive(Kind::ChanSent, &["chan"]);
        seen.record(&ROOM, &(self.0.id(seen),));
    }

    /// Records that a `watch` channel's value now has this version.
    pub(crate) fn published(&self, seen: Seen, version: u64) {
        static SENT: Site = Site::primitive(Kind::ChanSent, &["chan", "seq"]);
        seen.record(&SENT, &(self.0.id(seen), version));
    }

    /// Adds a receiver.
    pub(crate) fn subscribe(&self) -> ReceivingEnd {
        self.0.receivers.fetch_add(1, Ordering::Relaxed);
        ReceivingEnd(self.0.clone())
    }

    /// Borrows this end for a permit, which keeps the sender alive.
    pub(crate) fn lend(&self) -> LentEnd<'_> {
        LentEnd(self)
    }

    /// Returns the recording part of a weak sender.
    pub(crate) fn downgrade(&self) -> WeakSendingEnd {
        WeakSendingEnd(self.0.clone())
    }
}

/// A borrowed sending end.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LentEnd<'a>(&'a SendingEnd);

impl Deref for LentEnd<'_> {
    type Target = SendingEnd;

    fn deref(&self) -> &SendingEnd {
        self.0
    }
}

impl ReceivingEnd {
    /// Records that the receiver was notified of a new value, which it has not read yet.
    pub(crate) fn has_news(&self, seen: Seen) {
        static NEWS: Site = Site::primitive(Kind::ChanReceived, &["chan"]);
        seen.record(&NEWS, &(self.0.id(seen),));
    }

    /// Records that the receiver reads a `watch` channel's value. Each version is recorded once, except the initial
    /// value, which was never sent.
    #[inline]
    pub(crate) fn looks_at<T>(&self, seen: Seen, last_read: &ReadVersion, item: &Item<T>) {
        static LOOKED: Site = Site::primitive(Kind::ChanReceived, &["chan", "seq"]);
        if item.id != 0 && last_read.0.swap(item.id, Ordering::Relaxed) != item.id {
            seen.record(&LOOKED, &(self.0.id(seen), item.id));
        }
    }
}

/// The last version of a `watch` value that a receiver was recorded as reading.
#[derive(Debug)]
pub(crate) struct ReadVersion(AtomicU64);

impl ReadVersion {
    pub(crate) fn nothing() -> Self {
        ReadVersion(AtomicU64::new(0))
    }
}

impl Clone for ReadVersion {
    fn clone(&self) -> Self {
        ReadVersion(AtomicU64::new(self.0.load(Ordering::Relaxed)))
    }
}

/// The recording part of a weak sender, which can be upgraded while a strong sender exists.
#[derive(Clone, Debug)]
pub(crate) struct WeakSendingEnd(Arc<Channel>);

impl WeakSendingEnd {
    /// Returns a sending end, unless the last one has been dropped.
    pub(crate) fn upgrade(&self) -> Option<SendingEnd> {
        let one_more = |senders| (senders > 0).then_some(senders + 1);
        self.0.senders.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more).ok()?;
        Some(SendingEnd(self.0.clone()))
    }
}

/// Methods for the value of a `watch` channel, which is updated in place. Its id is its version, starting at 0.
impl<T> Item<T> {
    pub(crate) fn first(value: T) -> Self {
        Item { value, id: 0 }
    }

    #[inline]
    pub(crate) fn value(&self) -> &T {
        &self.value
    }

    #[inline]
    pub(crate) fn value_mut(&mut self) -> &mut T {
        &mut self.value
    }

    /// Increments the version after a change, and returns it.
    #[inline]
    pub(crate) fn has_changed(&mut self) -> u64 {
        self.id += 1;
        self.id
    }
}
