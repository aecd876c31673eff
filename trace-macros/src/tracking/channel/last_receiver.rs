//! Senders that wait until nobody receives any more, as `closed` does. In the trace that is a latch, `receivers of jobs`, which is
//! done when the last receiver has gone, or has said that it takes nothing more.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::{Channel, ReceivingEnd, SendingEnd};
use crate::tracking::group::Group;
use crate::tracking::seen::Seen;

/// What is known of a channel's receivers for those who wait for the last one to go.
#[derive(Debug, Default)]
pub(super) struct LastReceiver {
    /// So many more are counted than there are.
    uncounted: usize,
    waited_for: Mutex<WaitedFor>,
}

#[derive(Debug, Default)]
struct WaitedFor {
    /// While somebody waits, or did. Receivers that come later have another.
    latch: Option<Latch>,
    /// The only receiver takes nothing more.
    has_closed: bool,
}

impl LastReceiver {
    /// Of a channel to which receivers subscribe.
    pub(super) fn of_subscribers() -> Self {
        LastReceiver { uncounted: 1, ..LastReceiver::default() }
    }

    /// The recorder alone works under this lock.
    fn lock(&self) -> MutexGuard<'_, WaitedFor> {
        self.waited_for.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What opens when the last receiver goes.
#[derive(Clone, Debug)]
pub(crate) struct Latch(Arc<(Group, AtomicBool)>);

/// The only change that there is.
const GONE: u64 = 1;

impl Latch {
    fn opens(&self, seen: Seen) {
        let (group, is_open) = &*self.0;
        group.done(seen, 1, 0, GONE);
        is_open.store(true, Ordering::Release);
    }

    /// The task that waited goes on.
    pub(crate) fn passes(&self, seen: Seen) {
        let (group, is_open) = &*self.0;
        if is_open.load(Ordering::Acquire) {
            group.passes(seen, GONE);
        } else {
            // One came while the last one went: to the original, but not to us, there was a moment without any.
            group.gives_up(seen);
        }
    }

    /// The task waits no more, though there are receivers.
    pub(crate) fn gives_up(&self, seen: Seen) {
        self.0.0.gives_up(seen);
    }
}

impl Channel {
    /// One of the receivers goes, and so many are still counted.
    pub(super) fn receiver_leaves(&self, counted: usize) {
        if counted == self.last_receiver.uncounted {
            // Nobody knows the line at which a value is dropped.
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
    /// The task is about to wait until there is no receiver; `None` if the last one is going at this moment.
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
    /// The only receiver is about to say that it takes nothing more, and may stay.
    pub(crate) fn closes(&self, seen: Option<Seen>) {
        let mut waited_for = self.0.last_receiver.lock();
        waited_for.has_closed = true;
        self.0.open_latch(seen, &mut waited_for);
    }
}
