//! What only channels that are awaited can do: to reserve room, to have weak senders, and receivers that come later.

use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::vocabulary::Kind;

use super::{Channel, Item, LastReceiver, ReceivingEnd, SendingEnd};
use crate::recording::site::Site;
use crate::tracking::identity::Name;
use crate::tracking::seen::Seen;

/// The sending end of a channel that the caller makes, to which receivers [`subscribe`](SendingEnd::subscribe) when they like: so
/// only the last sender closes it. No sender ever waits; `flavor` = `watch broadcast`.
#[track_caller]
pub(crate) fn ends_of_subscribers(name: Name, flavor: &'static str) -> SendingEnd {
    // One receiver more than there are.
    let channel = Channel { last_receiver: LastReceiver::of_subscribers(), ..Channel::new(name, flavor, None) };
    SendingEnd(Arc::new(channel))
}

impl SendingEnd {
    /// As [`SendingEnd::waits`], for the item of this id; 0 while the task wants room for it alone.
    #[cold]
    pub(crate) fn waits_with(&self, seen: Seen, item: u64) {
        static SEND: Site = Site::primitive(Kind::ChanSend, &["chan", "item"]);
        seen.record(&SEND, &(self.0.id(seen), (item != 0).then_some(item)));
    }

    /// The room that the task waited for is there.
    #[cold]
    pub(crate) fn has_room(&self, seen: Seen) {
        static ROOM: Site = Site::primitive(Kind::ChanSent, &["chan"]);
        seen.record(&ROOM, &(self.0.id(seen),));
    }

    /// The value that stays there is this version now.
    pub(crate) fn published(&self, seen: Seen, version: u64) {
        static SENT: Site = Site::primitive(Kind::ChanSent, &["chan", "seq"]);
        seen.record(&SENT, &(self.0.id(seen), version));
    }

    /// One more receiver.
    pub(crate) fn subscribe(&self) -> ReceivingEnd {
        self.0.receivers.fetch_add(1, Ordering::Relaxed);
        ReceivingEnd(self.0.clone())
    }

    /// For a permit, which keeps the sender from going.
    pub(crate) fn lend(&self) -> LentEnd<'_> {
        LentEnd(self)
    }

    /// What a weak sender keeps.
    pub(crate) fn downgrade(&self) -> WeakSendingEnd {
        WeakSendingEnd(self.0.clone())
    }
}

/// Somebody else's sending end.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LentEnd<'a>(&'a SendingEnd);

impl Deref for LentEnd<'_> {
    type Target = SendingEnd;

    fn deref(&self) -> &SendingEnd {
        self.0
    }
}

impl ReceivingEnd {
    /// There is something new, which is not looked at yet.
    pub(crate) fn has_news(&self, seen: Seen) {
        static NEWS: Site = Site::primitive(Kind::ChanReceived, &["chan"]);
        seen.record(&NEWS, &(self.0.id(seen),));
    }

    /// The receiver looks at the value that stays there: told once for each, and not of the first, which nobody sent.
    #[inline]
    pub(crate) fn looks_at<T>(&self, seen: Seen, told: &Told, item: &Item<T>) {
        static LOOKED: Site = Site::primitive(Kind::ChanReceived, &["chan", "seq"]);
        if item.id != 0 && told.0.swap(item.id, Ordering::Relaxed) != item.id {
            seen.record(&LOOKED, &(self.0.id(seen), item.id));
        }
    }
}

/// The version of a value at which a receiver last said that it had looked.
#[derive(Debug)]
pub(crate) struct Told(AtomicU64);

impl Told {
    pub(crate) fn nothing() -> Self {
        Told(AtomicU64::new(0))
    }
}

impl Clone for Told {
    fn clone(&self) -> Self {
        Told(AtomicU64::new(self.0.load(Ordering::Relaxed)))
    }
}

/// What may become a sender again as long as there is one.
#[derive(Clone, Debug)]
pub(crate) struct WeakSendingEnd(Arc<Channel>);

impl WeakSendingEnd {
    /// A sender, unless the last one has gone and said so.
    pub(crate) fn upgrade(&self) -> Option<SendingEnd> {
        let one_more = |senders| (senders > 0).then_some(senders + 1);
        self.0.senders.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more).ok()?;
        Some(SendingEnd(self.0.clone()))
    }
}

/// A value that stays where it is, while one after the other takes its place; its id is its version, 0 that of the first.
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

    /// The value has changed: what version it is now.
    #[inline]
    pub(crate) fn has_changed(&mut self) -> u64 {
        self.id += 1;
        self.id
    }
}
