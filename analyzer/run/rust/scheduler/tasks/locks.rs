//! Records the holds of tokio's `Mutex` and `RwLock`. Both are a semaphore inside, and so is a channel. The function that
//! the user's code has called says which it is.

#![forbid(unsafe_code)]

use crate::protocol::{Awaited, Kind, Operation};
use crate::simulation::Simulation;

impl Simulation {
    /// Follows an attempt to acquire the semaphore at `address`. If that has failed, the running task waits for it.
    pub(super) fn acquire_async(&mut self, address: usize, is_acquired: bool) {
        let Some(site) = self.site_in_task().filter(|site| site.place.line != 0 && self.recorder.is_none()) else {
            return;
        };
        let on = match site.place.operation {
            Operation::AsyncLock => Awaited::Lock,
            Operation::AsyncRead => Awaited::SharedLock,
            _ => return,
        };
        let running = self.running;
        if !is_acquired {
            let waiting = self.current_task().filter(|(_, task)| task.hold.is_none());
            waiting.into_iter().for_each(|(_, task)| task.lock = Some((on, address)));
        } else if self.has_room() {
            let holder = (running, self.recorded_task(running));
            self.tasks.lock_holders.entry(address).or_default().push(holder);
            self.record_for(running, site.origin, Kind::Acquire, [address as u64, (on != Awaited::Lock).into(), 0]);
        }
    }

    /// Ends the hold of the running task, or else another, because a guard can be sent.
    pub(super) fn release_async(&mut self, address: usize) {
        let (running, task) = (self.running, self.recorded_task(self.running));
        let Some(holders) = self.tasks.lock_holders.get_mut(&address) else { return };
        let own = holders.iter().position(|holder| holder.1 == task && (task != 0 || holder.0 == running));
        let holder = holders.remove(own.unwrap_or(0));
        if holders.is_empty() {
            self.tasks.lock_holders.remove(&address);
        }
        let origin = self.site_in_task().unwrap_or_default().origin;
        if self.has_room() {
            self.record_of_task(holder, origin, Kind::Release, [address as u64, 1, 0]);
        }
    }
}
