//! Minimal versions of published `RwLock` deadlocks: a reader locks again after a writer has started to wait.

use std::fmt;

use peerscope::sync::{Condvar, Mutex, RwLock};

use super::stage::{shared, start};

/// A scan read-locks the store and queries each replica's state, which read-locks the store again.
pub(super) fn cockroach_3710(mistake: bool) {
    let (store, queue) = (shared(RwLock::named("store", 2)), Mutex::named("raft log queue", Vec::new()));
    let raft_status = || *store.read().unwrap();
    let replicas = store.read().unwrap();
    start("process raft", || *store.write().unwrap() += 1);
    let known = *replicas;
    if !mistake {
        drop(replicas); // the fix: do not hold the read lock during the scan
    }
    let mut queue = queue.lock().unwrap();
    queue.extend((0..known).map(|_| raft_status()));
}

/// A lookup logs the cache while it holds the read lock, and formatting the cache takes the read lock again.
pub(super) fn cockroach_6181(mistake: bool) {
    struct Cache(RwLock<u32>);
    impl fmt::Display for Cache {
        fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(out, "{} ranges", self.0.read().unwrap())
        }
    }
    let cache = shared(Cache(RwLock::named("range cache", 0)));
    let found = cache.0.read().unwrap();
    start("other lookup", || *cache.0.write().unwrap() += 1);
    if !mistake {
        drop(found); // the fix: release the lock, because `{cache}` read-locks it again
    }
    assert!(format!("looked up in {cache}").ends_with("ranges"));
}

/// Workers hold the controller's read lock while they wait for work. A reconfiguration then waits for the write lock,
/// which blocks the task that would give them work.
pub(super) fn kubernetes_58107(mistake: bool) {
    let controller = shared(RwLock::named("controller", 0));
    let (queue, filled) = (shared(Mutex::named("queue", 0)), shared(Condvar::named("filled")));
    start("worker", move || {
        let working = controller.read().unwrap();
        if !mistake {
            drop(working); // the fix: release the lock before waiting for work
        }
        drop(filled.wait_while(queue.lock().unwrap(), |jobs| *jobs == 0).unwrap());
    });
    start("reconfigure", || *controller.write().unwrap() += 1);
    let _working = controller.read().unwrap();
    *queue.lock().unwrap() += 1;
    filled.notify_one();
}

/// A function holds the state's read lock, and calls another function that read-locks it.
pub(super) fn kubernetes_62464(mistake: bool) {
    let assigned = shared(RwLock::named("CPU sets", None));
    let of_container = || *assigned.read().unwrap();
    let state = assigned.read().unwrap();
    start("remove container", || *assigned.write().unwrap() = Some(3));
    let default = 7;
    if !mistake {
        drop(state); // the fix: release the lock, because the callee read-locks it again
    }
    assert!(of_container().unwrap_or(default) > 0);
}
