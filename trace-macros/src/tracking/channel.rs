//! Records channel events (creation, sends, receives and closing) for all tracked channels, whichever library
//! implements them.
//!
//! A wrapper keeps a [`SendingEnd`] or [`ReceivingEnd`] next to each end of the original channel, and sends its values
//! wrapped in [`Item`]s.
//!
//! Each value carries an id from its sender, and both ends record it, so that the analyzer can match a receive to its
//! send. With several senders, only the receiver knows the order of values in the channel. It records each value's
//! position as `seq`.
//!
//! Call [`SendingEnd::waits`] and [`ReceivingEnd::waits`] before the task blocks, and only if it has to block.

#[cfg(feature = "tokio")]
mod awaited;
#[cfg(feature = "tokio")]
mod last_receiver;
#[cfg(any(feature = "crossbeam", feature = "tokio"))]
mod shared;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};

use peerscope_format::vocabulary::Kind;

#[cfg(feature = "tokio")]
pub(crate) use self::awaited::{LentEnd, ReadVersion, WeakSendingEnd, ends_of_subscribers};
#[cfg(feature = "tokio")]
use self::last_receiver::LastReceiver;
#[cfg(feature = "tokio")]
pub(crate) use self::last_receiver::Latch;
use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::identity::{Identity, Name, Sort};
use crate::tracking::seen::Seen;

/// A value in the channel, with the id that its sender gave it.
#[derive(Clone)]
pub(crate) struct Item<T> {
    value: T,
    /// 0 if the send was not recorded.
    id: u64,
}

/// Prints like the wrapped value.
impl<T: fmt::Debug> fmt::Debug for Item<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(out)
    }
}

impl<T> Item<T> {
    /// Unwraps the value without an event, because it was not delivered or is not to be recorded.
    #[inline]
    pub(crate) fn into_value(self) -> T {
        self.value
    }
}

#[derive(Debug)]
struct Channel {
    identity: Identity,
    flavor: &'static str,
    /// `None` = unbounded.
    capacity: Option<u64>,
    /// The number of item ids assigned so far.
    items: AtomicU64,
    /// The number of values received. It is counted even while recording is off, because recording may start later.
    received: AtomicU64,
    /// For a channel that allows several receivers: the id + 1 of the only task that has tried to receive, or 0 if none
    /// has.
    #[cfg(feature = "crossbeam")]
    receiver: AtomicU64,
    senders: AtomicUsize,
    receivers: AtomicUsize,
    closed: AtomicBool,
    /// The [`task::epoch`] in which the channel was created.
    epoch: Option<(u64, u64)>,
    #[cfg(feature = "tokio")]
    last_receiver: LastReceiver,
}

/// Creates both ends, with the caller's line as the channel's origin. `flavor` is `queue`, `oneshot`, `watch` or
/// `broadcast`. A `capacity` of `None` means unbounded.
#[track_caller]
pub(crate) fn ends(name: Name, flavor: &'static str, capacity: Option<usize>) -> (SendingEnd, ReceivingEnd) {
    let channel = Arc::new(Channel::new(name, flavor, capacity));
    (SendingEnd(channel.clone()), ReceivingEnd(channel))
}

impl Channel {
    #[track_caller]
    fn new(name: Name, flavor: &'static str, capacity: Option<usize>) -> Self {
        Channel {
            identity: Identity::new(Sort::Channel, name),
            flavor,
            capacity: capacity.map(|capacity| capacity as u64),
            items: AtomicU64::new(0),
            received: AtomicU64::new(0),
            #[cfg(feature = "crossbeam")]
            receiver: AtomicU64::new(0),
            senders: AtomicUsize::new(1),
            receivers: AtomicUsize::new(1),
            closed: AtomicBool::new(false),
            epoch: task::epoch(),
            #[cfg(feature = "tokio")]
            last_receiver: LastReceiver::default(),
        }
    }

    fn id(&self, seen: Seen) -> u64 {
        self.identity.id(seen, |made, id, name| {
            static BOUNDED: Site = Site::primitive(Kind::ChanNew, &["chan", "name", "capacity", "flavor"]);
            static UNBOUNDED: Site = Site::primitive(Kind::ChanNew, &["chan", "name", "flavor"]);
            match self.capacity {
                Some(capacity) => made.record(&BOUNDED, &(id, name, capacity, self.flavor)),
                None => made.record(&UNBOUNDED, &(id, name, self.flavor)),
            }
        })
    }

    /// Records that something outside the trace can end waits on it.
    fn mark_external(&self) {
        static NEW: Site = Site::extended(Kind::ChanNew, &["chan", "name", "capacity", "flavor", "external"]);
        if let Some(seen) = Seen::at(self.identity.made_at()) {
            seen.record(&NEW, &(self.id(seen), self.identity.id_and_name(seen).1, self.capacity, self.flavor, true));
        }
    }

    /// Records, once, that one side of the channel is gone. The event has the line that created the channel, because a
    /// destructor cannot know its caller's line.
    #[cold]
    fn close(&self) {
        static CLOSE: Site = Site::primitive(Kind::ChanClose, &["chan"]);
        if self.closed.swap(true, Ordering::Relaxed) {
            return;
        }
        // Dropping an end can be the only signal that a channel ever carries. So skip the event only if the channel was
        // never used and both sides are gone.
        let is_over = self.senders.load(Ordering::Relaxed) + self.receivers.load(Ordering::Relaxed) == 0;
        if is_over && self.identity.known() == 0 {
            return;
        }
        if let Some(seen) = Seen::at(self.identity.made_at()) {
            seen.record(&CLOSE, &(self.id(seen),));
        }
    }
}

/// The recording part of a sender. A wrapper must declare it before the original sender. Fields are dropped in
/// declaration order, and the close must be recorded before receivers can observe it.
#[derive(Debug)]
pub(crate) struct SendingEnd(Arc<Channel>);

impl SendingEnd {
    #[cfg(feature = "futures")]
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        self.0.id(seen)
    }

    #[cfg(feature = "futures")]
    pub(crate) fn close(&self) {
        self.0.close();
    }

    /// Drops the only sender after it has sent its last value. No close event is recorded, because it would add
    /// nothing.
    #[cfg(any(feature = "futures", feature = "tokio"))]
    pub(crate) fn has_served(self) {
        self.0.closed.store(true, Ordering::Relaxed);
    }

    /// Wraps `value` in an item, which gets an id if the send is recorded.
    #[inline]
    pub(crate) fn item<T>(&self, seen: Option<Seen>, value: T) -> Item<T> {
        let id = seen.map_or(0, |_| self.0.items.fetch_add(1, Ordering::Relaxed) + 1);
        Item { value, id }
    }

    /// Records that the task is about to block until the channel has capacity for `item`, or a receiver takes it.
    #[cold]
    pub(crate) fn waits<T>(&self, seen: Seen, item: &Item<T>) {
        static SEND: Site = Site::primitive(Kind::ChanSend, &["chan", "item", "thread", "alone", "for"]);
        static UNSHARED: Site = Site::extended(Kind::ChanSend, &["chan", "item", "thread", "unshared"]);
        let (id, thread, alone, limit) = (self.0.id(seen), task::blocks(), task::is_alone(), task::limit());
        if alone.is_none() && limit.is_none() && self.0.epoch.is_some() && self.0.epoch == task::epoch() {
            seen.record(&UNSHARED, &(id, item.id, thread, true));
        } else {
            seen.record(&SEND, &(id, item.id, thread, alone, limit));
        }
    }

    /// Records that the item with this id was sent.
    #[inline]
    pub(crate) fn sent(&self, seen: Seen, item: u64) {
        static SENT: Site = Site::primitive(Kind::ChanSent, &["chan", "item"]);
        seen.record(&SENT, &(self.0.id(seen), item));
    }

    /// Records a failed send. `outcome` is `closed`, `full` or `timeout`.
    #[cold]
    pub(crate) fn refused(&self, seen: Seen, outcome: &str) {
        static SENT: Site = Site::primitive(Kind::ChanSent, &["chan", "outcome"]);
        seen.record(&SENT, &(self.0.id(seen), outcome));
    }

    /// Returns the id of `item`. Call it before the item is moved into the channel.
    #[inline]
    pub(crate) fn id_of<T>(item: &Item<T>) -> u64 {
        item.id
    }
}

impl Clone for SendingEnd {
    fn clone(&self) -> Self {
        self.0.senders.fetch_add(1, Ordering::Relaxed);
        SendingEnd(self.0.clone())
    }
}

impl Drop for SendingEnd {
    fn drop(&mut self) {
        if self.0.senders.fetch_sub(1, Ordering::Relaxed) == 1 {
            self.0.close();
        }
    }
}

/// The recording part of a receiver. As with [`SendingEnd`], a wrapper must declare it before the original.
#[derive(Debug)]
pub(crate) struct ReceivingEnd(Arc<Channel>);

impl ReceivingEnd {
    #[cfg(feature = "futures")]
    pub(crate) fn id(&self, seen: Seen) -> u64 {
        self.0.id(seen)
    }

    #[cfg(feature = "futures")]
    pub(crate) fn close(&self) {
        self.0.close();
    }

    pub(crate) fn mark_external(&self) {
        self.0.mark_external();
    }

    /// Records that the task is about to block until a value arrives.
    #[cold]
    pub(crate) fn waits(&self, seen: Seen) {
        static RECV: Site = Site::primitive(Kind::ChanRecv, &["chan", "thread", "alone", "for"]);
        seen.record(&RECV, &(self.0.id(seen), task::blocks(), task::is_alone(), task::limit()));
    }

    /// Records that the channel's only receiver has received `item`, and returns its value.
    #[inline]
    pub(crate) fn received<T>(&self, seen: Option<Seen>, item: Item<T>) -> T {
        static RECEIVED: Site = Site::primitive(Kind::ChanReceived, &["chan", "seq", "item"]);
        static SENT_UNSEEN: Site = Site::primitive(Kind::ChanReceived, &["chan", "seq"]);
        // There is only one receiver, and moving it to another thread synchronizes, so no atomic increment is needed.
        let seq = self.0.received.load(Ordering::Relaxed) + 1;
        self.0.received.store(seq, Ordering::Relaxed);
        if let Some(seen) = seen {
            match item.id {
                0 => seen.record(&SENT_UNSEEN, &(self.0.id(seen), seq)),
                id => seen.record(&RECEIVED, &(self.0.id(seen), seq, id)),
            }
        }
        item.value
    }

    /// Records a receive that got no value. `outcome` is `closed`, `empty` or `timeout`.
    #[cold]
    pub(crate) fn refused(&self, seen: Seen, outcome: &str) {
        static RECEIVED: Site = Site::primitive(Kind::ChanReceived, &["chan", "outcome"]);
        seen.record(&RECEIVED, &(self.0.id(seen), outcome));
    }
}

impl Drop for ReceivingEnd {
    fn drop(&mut self) {
        let before = self.0.receivers.fetch_sub(1, Ordering::Relaxed);
        #[cfg(feature = "tokio")]
        self.0.receiver_leaves(before - 1);
        if before == 1 {
            self.0.close();
        }
    }
}
