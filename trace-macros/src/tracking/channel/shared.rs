//! Channels with several receivers, and operations that are cases of a select.
//!
//! Where several receive, nobody knows the channel's own order: such receives have no `seq`. But mostly one task receives all, though
//! others could: as long as that is so, what it counts is the order. Whoever else comes says so before it takes a value, and what
//! orders takers in the channel has the first see it before it takes a later one.

use std::sync::atomic::Ordering;

use peerscope_format::vocabulary::Kind;

#[cfg(feature = "crossbeam")]
use super::SendingEnd;
use super::{Item, ReceivingEnd};
#[cfg(feature = "crossbeam")]
use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// In the place of the only receiver: there were several, or one that nobody saw.
#[cfg(feature = "crossbeam")]
const SEVERAL: u64 = u64::MAX;

#[cfg(feature = "crossbeam")]
impl SendingEnd {
    /// Announces the channel, if nobody has yet: between the begins of a select's cases nothing else is said.
    pub(crate) fn announce(&self, seen: Seen) {
        self.0.id(seen);
    }

    /// The task is about to block in the select of this number, in which it may send.
    pub(crate) fn waits_in(&self, seen: Seen, select: u64) {
        static SEND: Site = Site::primitive(Kind::ChanSend, &["chan", "select", "thread"]);
        task::start_census();
        seen.record(&SEND, &(self.0.id(seen), select, task::blocks()));
    }

    /// The item of this id was sent, which ends the select.
    pub(crate) fn sent_in(&self, seen: Seen, item: u64, select: u64) {
        static SENT: Site = Site::primitive(Kind::ChanSent, &["chan", "item", "select"]);
        seen.record(&SENT, &(self.0.id(seen), item, select));
    }

    /// As [`SendingEnd::refused`], which ends the select.
    pub(crate) fn refused_in(&self, seen: Seen, outcome: &str, select: u64) {
        static SENT: Site = Site::primitive(Kind::ChanSent, &["chan", "select", "outcome"]);
        seen.record(&SENT, &(self.0.id(seen), select, outcome));
    }
}

#[cfg(feature = "crossbeam")]
impl ReceivingEnd {
    /// As [`SendingEnd::announce`].
    pub(crate) fn announce(&self, seen: Seen) {
        self.0.id(seen);
    }

    /// The task is about to block in the select of this number, in which it may receive.
    pub(crate) fn waits_in(&self, seen: Seen, select: u64) {
        static RECV: Site = Site::primitive(Kind::ChanRecv, &["chan", "select", "thread"]);
        task::start_census();
        seen.record(&RECV, &(self.0.id(seen), select, task::blocks()));
    }

    /// As [`ReceivingEnd::refused`], which ends the select.
    pub(crate) fn refused_in(&self, seen: Seen, outcome: &str, select: u64) {
        static RECEIVED: Site = Site::primitive(Kind::ChanReceived, &["chan", "select", "outcome"]);
        seen.record(&RECEIVED, &(self.0.id(seen), select, outcome));
    }

    /// The task is about to try to receive.
    #[inline]
    pub(crate) fn comes(&self, seen: Option<Seen>) {
        let (receiver, known) = (&self.0.receiver, self.0.receiver.load(Ordering::Relaxed));
        // What is not recorded is not counted, either.
        let comes = seen.map_or(SEVERAL, |_| task::current_id() + 1);
        let is_first = || receiver.compare_exchange(0, comes, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if known != comes && known != SEVERAL && !is_first() {
            receiver.store(SEVERAL, Ordering::SeqCst);
        }
    }

    /// It may come to receive, by a select.
    pub(crate) fn may_come(&self) {
        self.comes(None);
    }
}

impl ReceivingEnd {
    /// The place in the channel's own order of the value that the task has just taken, if it can be known.
    #[inline]
    fn place(&self) -> Option<u64> {
        #[cfg(feature = "crossbeam")]
        if self.0.receiver.load(Ordering::Acquire) == task::current_id() + 1 {
            let seq = self.0.received.load(Ordering::Relaxed) + 1;
            self.0.received.store(seq, Ordering::Relaxed);
            return Some(seq);
        }
        None
    }

    /// One of the receivers has received `item`, whose value is handed back; perhaps in a select that had to wait.
    #[inline]
    pub(crate) fn one_received<T>(&self, seen: Option<Seen>, item: Item<T>, select: Option<u64>) -> T {
        static RECEIVED: Site = Site::primitive(Kind::ChanReceived, &["chan", "item"]);
        static IN_ORDER: Site = Site::primitive(Kind::ChanReceived, &["chan", "seq", "item"]);
        static IN_SELECT: Site = Site::primitive(Kind::ChanReceived, &["chan", "item", "select"]);
        if let Some(seen) = seen {
            // Unless nothing was recorded when it was sent.
            let id = (item.id != 0).then_some(item.id);
            match (select, self.place()) {
                (None, None) => seen.record(&RECEIVED, &(self.0.id(seen), id)),
                (None, Some(seq)) => seen.record(&IN_ORDER, &(self.0.id(seen), seq, id)),
                (Some(select), _) => seen.record(&IN_SELECT, &(self.0.id(seen), id, select)),
            }
        }
        item.value
    }
}

impl Clone for ReceivingEnd {
    fn clone(&self) -> Self {
        self.0.receivers.fetch_add(1, Ordering::Relaxed);
        ReceivingEnd(self.0.clone())
    }
}
