//! Infers where async tasks are suspended, so that the report of a hang can show their `.await`.
//!
//! A future clones its task's waker before it returns `Pending`. That raises a reference count, whose address identifies
//! the task. As with locks, a wrong guess must lose a suspended task and never add one.

#![forbid(unsafe_code)]

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::protocol::WakerCall;
use crate::queue::ThreadId;
use crate::stack::Site;

/// The latest clone of a task's waker.
#[derive(Clone, Copy)]
pub(crate) struct Await {
    pub(crate) site: Site,
    pub(crate) thread: ThreadId,
    pub(crate) since: u64,
    /// Whether it is the first waker that its thread cloned. In `block_on`, that is the waker of the main future.
    pub(crate) is_first: bool,
    /// Whether the executor has updated the task right after the clone, as it does when a poll returns.
    pub(crate) has_returned: bool,
    clones: u32,
}

/// The wakers that one thread has cloned.
#[derive(Default)]
pub(crate) struct Cloned {
    first: Option<usize>,
    /// The one whose poll may not have returned yet.
    latest: Option<usize>,
}

/// The tasks that have not been woken since they cloned their waker, by the address of its count.
#[derive(Default)]
pub(crate) struct Wakers(BTreeMap<usize, Await>);

impl Wakers {
    /// Notes an atomic operation on `address`.
    pub(crate) fn observe(&mut self, (thread, own): (ThreadId, &mut Cloned), site: &Site, address: usize, now: u64) {
        match site.place.waker {
            WakerCall::Clone => {
                let is_first = *own.first.get_or_insert(address) == address;
                let clones = self.0.get(&address).map_or(0, |old| old.clones).saturating_add(1);
                self.0
                    .insert(address, Await { site: *site, thread, since: now, is_first, has_returned: false, clones });
                own.latest = Some(address);
            }
            WakerCall::Drop => match self.0.get_mut(&address) {
                Some(task) if task.clones > 1 => task.clones -= 1,
                _ => _ = self.0.remove(&address),
            },
            WakerCall::Wake => _ = self.0.remove(&address),
            WakerCall::None => {
                let Some((latest, task)) = own.latest.take().and_then(|it| Some((it, self.0.get_mut(&it)?))) else {
                    return;
                };
                task.has_returned = address == latest;
                // At another line the task has continued, as after a `select!` in which another branch was ready.
                own.latest = (!task.has_returned && site.place.line == task.site.place.line).then_some(latest);
            }
        }
    }

    /// The awaits that are in the user's code.
    pub(crate) fn awaits(&self) -> Vec<Await> {
        self.0.values().filter(|task| task.site.place.line != 0).copied().collect()
    }
}
