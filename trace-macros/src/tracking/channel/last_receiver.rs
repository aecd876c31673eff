//! Records a sender's wait for all receivers of a channel to go away, as in tokio's `Sender::closed`.
//!
//! The trace models this as a wait on a latch (a one-time gate) with a name such as `receivers of jobs`. The latch
//! opens when the last receiver is dropped or closes the channel.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::{Channel, ReceivingEnd, SendingEnd};
use crate::tracking::group::Group;
use crate::tracking::seen::Seen;

/// The state that a channel needs for senders that wait for its last receiver to go.
#[derive(Debug, Default)]
pub(super) struct LastReceiver {
    /// The amount by which the channel's receiver count exceeds the real number.
    uncounted: usize,
    waited_for: Mutex<WaitedFor>,
}

#[derive(Debug, Default)]
struct WaitedFor {
    /// The latch, once a sender has waited. Receivers that subscribe after it has opened get a new one.
    latch: Option<Latch>,
    /// Whether the only receiver has closed the channel.
    has_closed: bool,
}

impl LastReceiver {
    /// Creates the state for a channel to which receivers can subscribe.
    pub(super) fn of_subscribers() -> Self {
        LastReceiver { uncounted: 1, ..LastReceiver::default() }
    }

    /// Only recording code runs under this lock.
    fn lock(&self) -> MutexGuard<'_, WaitedFor> {
        self.waited_for.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A latch that opens when the last receiver goes.
#[derive(Clone, Debug)]
pub(crate) struct Latch(Arc<(Group, AtomicBool)>);

/// The sequence number of the latch's only change.
const GONE: u64 = 1;

impl Latch {
    fn opens(&self, seen: Seen) {
        let (group, is_open) = &*self.0;
        group.done(seen, 1, 0, GONE);
        is_open.store(true, Ordering::Release);
    }

    /// Records that the waiting task continues.
    pub(crate) fn passes(&self, seen: Seen) {
        let (group, is_open) = &*self.0;
        if is_open.load(Ordering::Acquire) {
            group.passes(seen, GONE);
        } else {
            // A receiver subscribed while the last one was being dropped. The original saw a count of zero, but we did
            // not.
            group.gives_up(seen);
        }
    }

    /// Records that the task stops waiting although receivers remain.
    pub(crate) fn gives_up(&self, seen: Seen) {
        self.0.0.gives_up(seen);
    }
}

impl Channel {
    /// Called when a receiver is dropped. `counted` is the remaining count.
    pub(super) fn receiver_leaves(&self, counted: usize) {
        if counted == self.last_receiver.uncounted {
            // A destructor cannot know its caller's line.
            self.open_latch(Seen::at(self.identity.made_at()), &mut self.last_receiver.lock());
        }
    }

    fn open_latch(&self, seen: Option<Seen>, waited_for: &mut WaitedFor) {
        if let (Some(latch), Some(seen)) = (waited_for.latch.take(), seen) {
            latch.opens(seen);
        }
    }
}

impl SendingEnd {
    /// Records that the task is about to wait until all receivers are gone, and returns the latch that it waits on.
    /// Returns `None` if the channel is closed, or its last receiver is being dropped.
    #[cold]
    pub(crate) fn waits_for_receivers_to_go(&self, seen: Seen) -> Option<Latch> {
        let Channel { identity, receivers, last_receiver, .. } = &*self.0;
        let mut waited_for = last_receiver.lock();
        if waited_for.has_closed || receivers.load(Ordering::Relaxed) <= last_receiver.uncounted {
            return None;
        }
        let new = || Latch(Arc::new((Group::latch(identity.name().of_receivers(), identity.made_at()), false.into())));
        let latch = waited_for.latch.get_or_insert_with(new);
        latch.0.0.waits(seen, 1);
        Some(latch.clone())
    }
}

impl ReceivingEnd {
    /// Called just before the only receiver closes the channel, which it can do without being dropped.
    pub(crate) fn closes(&self, seen: Option<Seen>) {
        let mut waited_for = self.0.last_receiver.lock();
        waited_for.has_closed = true;
        self.0.open_latch(seen, &mut waited_for);
    }
}
