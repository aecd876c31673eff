//! Records operations on channels with several receivers, and channel operations that are cases of a `select`.
//!
//! When several tasks receive, the order of values in the channel is unknown, so their receives have no position
//! (`seq`). Usually, though, one task does all the receiving, and then its own count is the order. Any other task marks
//! the channel as shared before it takes a value. The channel's own synchronization ensures that the first task sees
//! the mark before it takes a later value.

use std::sync::atomic::Ordering;

use peerscope_format::vocabulary::Kind;

#[cfg(feature = "crossbeam")]
use super::SendingEnd;
use super::{Item, ReceivingEnd};
#[cfg(feature = "crossbeam")]
use crate::recording::context::task;
use crate::recording::site::Site;
use crate::tracking::seen::Seen;

/// Stored instead of the only receiver's id if there were several receivers, or an unrecorded one.
#[cfg(feature = "crossbeam")]
const SEVERAL: u64 = u64::MAX;

#[cfg(feature = "crossbeam")]
impl SendingEnd {
    /// Records the channel's declaration, unless that was done. No other event may come between the cases of a select.
    pub(crate) fn announce(&self, seen: Seen) {
        self.0.id(seen);
    }

    /// Records that the task is about to block in the select with this number, with a send as one case.
    pub(crate) fn waits_in(&self, seen: Seen, select: u64) {
        static SEND: Site = Site::primitive(Kind::ChanSend, &["chan", "select", "thread"]);
        task::start_census();
        seen.record(&SEND, &(self.0.id(seen), select, task::blocks()));
    }

    /// Records that the item with this id was sent, which ends the select.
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

    /// Records that the task is about to block in the select with this number, with a receive as one case.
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

    /// Notes that the current task is about to try to receive.
    #[inline]
    pub(crate) fn note_receiver(&self, seen: Option<Seen>) {
        let (receiver, known) = (&self.0.receiver, self.0.receiver.load(Ordering::Relaxed));
        // An unrecorded receive is not counted, so the order becomes unknown.
        let current = seen.map_or(SEVERAL, |_| task::current_id() + 1);
        let is_first = || receiver.compare_exchange(0, current, Ordering::Relaxed, Ordering::Relaxed).is_ok();
        if known != current && known != SEVERAL && !is_first() {
            receiver.store(SEVERAL, Ordering::SeqCst);
        }
    }

    /// Notes that a select may receive from this channel.
    pub(crate) fn note_select(&self) {
        self.note_receiver(None);
    }
}

impl ReceivingEnd {
    /// Returns the position in the channel's order of the value that the task has just taken, if it is known.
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

    /// Records that one of the receivers has received `item`, and returns its value. `select` identifies a select that
    /// had to wait.
    #[inline]
    pub(crate) fn one_received<T>(&self, seen: Option<Seen>, item: Item<T>, select: Option<u64>) -> T {
        static RECEIVED: Site = Site::primitive(Kind::ChanReceived, &["chan", "item"]);
        static IN_ORDER: Site = Site::primitive(Kind::ChanReceived, &["chan", "seq", "item"]);
        static IN_SELECT: Site = Site::primitive(Kind::ChanReceived, &["chan", "item", "select"]);
        if let Some(seen) = seen {
            // The item has no id if recording was off when it was sent.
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
