//! Tracks the threads of a `thread::scope`, so that the implicit join at the end of the scope can be recorded.
//!
//! `std` waits for those threads internally, where the wait cannot be observed. So the wrapper first waits for them
//! itself, one at a time, and records each wait.

use std::ops::Deref;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use super::child::{joined, joins};
use crate::recording::globals::thread_scopes;
use crate::tracking::seen::Seen;

/// The recorded threads of one scope that have not been joined.
#[derive(Debug, Default)]
pub(crate) struct Children {
    lists: Mutex<Lists>,
    one_ended: Condvar,
}

#[derive(Debug, Default)]
struct Lists {
    running: Vec<u64>,
    ended: Vec<u64>,
}

/// A guard that keeps a scope in the global list of open scopes.
#[derive(Debug)]
pub(super) struct Registered {
    address: usize,
    children: Arc<Children>,
}

/// Locks `mutex`, ignoring poisoning. No code panics under these locks.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Children {
    /// Notes that the scope at this address is open.
    pub(super) fn register(address: usize) -> Registered {
        let children = Arc::<Children>::default();
        thread_scopes().push((address, children.clone()));
        Registered { address, children }
    }

    /// The threads of the scope at this address.
    pub(super) fn of(address: usize) -> Option<Arc<Children>> {
        thread_scopes()
            .iter()
            .find(|(other, _)| *other == address)
            .and_then(|(_, children)| children.clone().downcast().ok())
    }

    /// Notes that `child` is about to be spawned.
    pub(super) fn begins(&self, child: u64) {
        lock(&self.lists).running.push(child);
    }

    /// Notes that `child` has recorded its end.
    pub(super) fn ended(&self, child: u64) {
        let mut lists = lock(&self.lists);
        // A thread that was joined meanwhile is in neither list.
        if let Some(place) = lists.running.iter().position(|other| *other == child) {
            lists.running.remove(place);
            lists.ended.push(child);
        }
        drop(lists);
        self.one_ended.notify_all();
    }

    /// Removes `child`, so that the scope does not wait for it.
    pub(super) fn forget(&self, child: u64) {
        let mut lists = lock(&self.lists);
        lists.running.retain(|other| *other != child);
        lists.ended.retain(|other| *other != child);
    }

    /// Waits for each thread in turn, including threads that are spawned meanwhile, and records each wait.
    pub(crate) fn join_all(&self, seen: Option<Seen>) {
        let Some(seen) = seen else { return };
        let Children { lists, one_ended } = self;
        loop {
            let ended = std::mem::take(&mut lock(lists).ended);
            ended.into_iter().for_each(|child| joined(seen, child));
            let Some(child) = lock(lists).running.first().copied() else {
                // The last thread may have ended since the check above.
                if lock(lists).ended.is_empty() { return } else { continue }
            };
            joins(seen, child);
            let mut now = lock(lists);
            while now.running.contains(&child) {
                now = one_ended.wait(now).unwrap_or_else(PoisonError::into_inner);
            }
        }
    }
}

impl Deref for Registered {
    type Target = Children;

    fn deref(&self) -> &Children {
        &self.children
    }
}

impl Drop for Registered {
    fn drop(&mut self) {
        thread_scopes().retain(|(address, _)| *address != self.address);
    }
}
