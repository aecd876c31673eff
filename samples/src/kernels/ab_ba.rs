//! Minimal versions of published AB-BA deadlocks, in which two tasks acquire the same two locks in opposite orders.

use peerscope::sync::{Mutex, RwLock};

use super::stage::{shared, start};

/// Starts a thread that takes one lock, and then another.
#[track_caller]
fn start_taking(name: &str, [first, second]: [&'static Mutex<u32>; 2]) {
    start(name, || {
        let _first = first.lock().unwrap();
        *second.lock().unwrap() += 1;
    });
}

/// A lookup locks the name cache and then the lease. Releasing the lease locks them in the opposite order.
pub(super) fn cockroach_7504(mistake: bool) {
    let (names, lease) = (shared(Mutex::named("name cache", 0)), shared(Mutex::named("lease", 0)));
    let _names = names.lock().unwrap();
    start_taking("release", if mistake { [lease, names] } else { [names, lease] }); // the mistake: the lease first
    *lease.lock().unwrap() += 1;
}

/// Heartbeats are sent under the queue's lock and lock each replica. A ticking replica locks itself and then the queue.
pub(super) fn cockroach_10214(mistake: bool) {
    let (heartbeats, raft) = (shared(Mutex::named("heartbeats", 0)), shared(Mutex::named("raft", 0)));
    let queued = heartbeats.lock().unwrap();
    start_taking("tick", [raft, heartbeats]);
    if !mistake {
        drop(queued); // the fix: release the queue before locking the replica
    }
    *raft.lock().unwrap() += 1;
}

/// Each URL has a lock, stored in a map that has its own lock. A task holds the map's lock while it waits for a URL.
/// The URL's holder needs the map to release it.
pub(super) fn hugo_3251(mistake: bool) {
    let (urls, url) = (shared(RwLock::named("URLs", 1)), shared(Mutex::named("URL", 0)));
    let fetched = url.lock().unwrap();
    start("fetch again", move || {
        let map = urls.write().unwrap();
        if !mistake {
            drop(map); // the fix: release the map before waiting for the URL
        }
        *url.lock().unwrap() += 1;
    });
    let _map = urls.read().unwrap();
    drop(fetched);
}

/// A cacher fills the cache while holding its own lock. The cache calls the cacher back under the cache's lock.
pub(super) fn kubernetes_13135(mistake: bool) {
    let (cacher, cache) = (shared(Mutex::named("cacher", 0)), shared(Mutex::named("watch cache", 0)));
    let listing = cacher.lock().unwrap();
    start("add event", move || {
        let event = cache.lock().unwrap();
        if !mistake {
            drop(event); // the fix: release the cache's lock before the callback
        }
        *cacher.lock().unwrap() += 1;
    });
    *cache.lock().unwrap() += *listing;
}

/// An informer holds its lock while it asks its queue whether it is synced. The queue holds its own lock while it calls
/// the informer for each item. A task that tries to stop the informer blocks too.
pub(super) fn kubernetes_30872(mistake: bool) {
    let (informer, queue) = (shared(Mutex::named("informer", 0)), shared(Mutex::named("queue", 0)));
    let _in_step = informer.lock().unwrap();
    start_taking("pop", if mistake { [queue, informer] } else { [informer, queue] }); // the mistake: the queue first
    start("stop", || *informer.lock().unwrap() += 1);
    *queue.lock().unwrap() += 1;
}

/// Deleting a device is slow, so the task releases the lock of the device set and later acquires it again. It holds the
/// device's own lock the whole time.
pub(super) fn moby_4951(mistake: bool) {
    let (devices, device) = (shared(Mutex::named("devices", 0)), shared(Mutex::named("device", 0)));
    let set = devices.lock().unwrap();
    let _deleted = device.lock().unwrap();
    drop(set);
    start_taking("delete again", if mistake { [devices, device] } else { [device, devices] }); // the mistake: the set first
    *devices.lock().unwrap() += 1;
}

/// The best block and the best ancient block each have a lock. Readers and writers take them in opposite orders.
pub(super) fn parity_9952(mistake: bool) {
    let (block, ancient) = (shared(RwLock::named("best block", 9)), shared(RwLock::named("best ancient block", 3)));
    let best = block.read().unwrap();
    start("commit", move || {
        let [first, second] = if mistake { [ancient, block] } else { [block, ancient] }; // the mistake: the ancient one first
        let mut first = first.write().unwrap();
        *first += 1;
        *second.write().unwrap() += 1;
    });
    assert!(*best > *ancient.read().unwrap());
}
