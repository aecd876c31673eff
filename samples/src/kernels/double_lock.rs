//! Minimal versions of published bugs in which a task acquires a lock that it already holds or that was leaked.

use std::mem;

use peerscope::sync::{Mutex, Once, RwLock};

use super::stage::{shared, start};

/// Two loops lock at the start of an iteration and unlock at its end. A `break` in between leaves the lock held.
pub(super) fn cockroach_584(mistake: bool) {
    let closed = Mutex::named("gossip", true);
    for _loop in ["bootstrap", "manage"] {
        let gossip = closed.lock().unwrap();
        if *gossip && mistake {
            mem::forget(gossip); // the mistake: the `break` skips the unlock
        }
    }
}

/// A logger fails to create its file, and tries to log that failure while it holds its own lock.
pub(super) fn cockroach_9935(mistake: bool) {
    let log = Mutex::named("log", Vec::new());
    let exit = |why| log.lock().unwrap().push(why);
    let mut entries = log.lock().unwrap();
    entries.push("an entry");
    if !mistake {
        drop(entries); // the fix: release the lock, because `exit` takes it too
    }
    exit("cannot create the file");
}

/// A statement read-locks the system configuration, and so does a cache that it calls. A writer arrives in between. The
/// lock had two names, which hid that it was the same lock.
pub(super) fn cockroach_16167(mistake: bool) {
    let config = shared(RwLock::named("system config", 0));
    let condition = config;
    let statement = condition.read().unwrap();
    start("update", || *config.write().unwrap() += 1);
    if !mistake {
        drop(statement); // the fix: release the first read lock before taking the second
    }
    drop(config.read().unwrap());
}

/// A caller that finds the client closed returns without unlocking it.
pub(super) fn etcd_5509(mistake: bool) {
    let client = shared(RwLock::named("client", None::<u32>));
    start("get", move || {
        let connection = client.read().unwrap();
        if connection.is_none() && mistake {
            mem::forget(connection); // the mistake: the error return skips the unlock
        }
    });
    *client.write().unwrap() = Some(1);
}

/// A client holds its write lock to update the endpoints, and calls one of its own methods, which read-locks it.
pub(super) fn etcd_6708(mistake: bool) {
    let endpoints = RwLock::named("endpoints", vec![1, 2]);
    let leader = || endpoints.read().unwrap().first().copied();
    if mistake {
        endpoints.write().unwrap().extend(leader()); // the mistake: read-locks while holding the write lock
    } else {
        let leader = leader();
        endpoints.write().unwrap().extend(leader);
    }
}

/// A lease is renewed under the lock, and the checkpoint that this triggers takes the same lock.
pub(super) fn etcd_10492(mistake: bool) {
    struct Lessor {
        leases: Mutex<u32>,
        checkpoint: fn(&Lessor),
    }
    let checkpoint = |lessor: &Lessor| drop(lessor.leases.lock().unwrap());
    let lessor = Lessor { leases: Mutex::named("lessor", 0), checkpoint };
    let mut leases = lessor.leases.lock().unwrap();
    *leases += 1;
    if !mistake {
        drop(leases); // the fix: release the lock, because the callback takes it too
    }
    (lessor.checkpoint)(&lessor);
}

/// A timer deletes an unused connection. If the connection is in use again, the timer returns without unlocking.
pub(super) fn grpc_3017(mistake: bool) {
    let is_used = shared(Mutex::named("connection cache", true));
    start("timer", move || {
        let mut cached = is_used.lock().unwrap();
        if *cached && mistake {
            return mem::forget(cached); // the mistake: an early return skips the unlock
        }
        *cached = false;
    });
    *is_used.lock().unwrap() = true;
}

/// A server is told to stop twice, and the first call never releases its lock.
pub(super) fn grpc_795(mistake: bool) {
    let is_draining = shared(Mutex::named("server", false));
    let stop = || {
        let mut server = is_draining.lock().unwrap();
        *server = true;
        if mistake {
            mem::forget(server); // the mistake: no unlock at all
        }
    };
    stop();
    start("serve", || drop(is_draining.lock().unwrap()));
    stop();
}

/// A page's words are counted once, under its lock. Rendering short codes holds that lock, and also counts the words.
pub(super) fn hugo_5379(mistake: bool) {
    let content = shared(Mutex::named("content", ()));
    let counted = shared(Once::named("word count"));
    let count_words = move |takes_lock: bool| counted.call_once(|| drop(takes_lock.then(|| content.lock().unwrap())));
    start("render short codes", move || {
        let _content = content.lock().unwrap();
        count_words(mistake); // the mistake: takes the lock that this task already holds
    });
    count_words(true);
}

/// If there is no deleted device, the cleanup returns while still holding the lock.
pub(super) fn moby_17176(mistake: bool) {
    let deleted = shared(Mutex::named("devices", 0));
    let clean_up = || {
        let devices = deleted.lock().unwrap();
        if *devices == 0 && mistake {
            mem::forget(devices); // the mistake: an early return skips the unlock
        }
    };
    clean_up();
    start("delete device", || *deleted.lock().unwrap() += 1);
}

/// A task holds a virtual machine's lock to add disks, and calls a cleanup function that takes the same lock.
pub(super) fn moby_36114(mistake: bool) {
    let disks = shared(Mutex::named("service VM", vec!["left over"]));
    let remove_all = move || disks.lock().unwrap().clear();
    start("add disks", move || {
        if !mistake {
            remove_all();
        }
        let mut machine = disks.lock().unwrap();
        if mistake {
            remove_all(); // the mistake: the callee takes the same lock
        }
        machine.push("new");
    });
}

/// A proxy retries after a failed connection without unlocking, and takes its lock again.
pub(super) fn moby_7559(mistake: bool) {
    let connections = shared(Mutex::named("connections", 0));
    start("proxy", move || {
        for is_reachable in [false, true] {
            let mut tracked = connections.lock().unwrap();
            if is_reachable {
                *tracked += 1;
            } else if mistake {
                mem::forget(tracked); // the mistake: `continue` skips the unlock
            }
        }
    });
}

/// Addresses are cleared under the write lock, and the listeners that are notified then read-lock them.
pub(super) fn syncthing_4829(mistake: bool) {
    let addresses = RwLock::named("mapping", vec!["external"]);
    let notify = || drop(addresses.read().unwrap());
    let mut mapping = addresses.write().unwrap();
    mapping.clear();
    if !mistake {
        drop(mapping); // the fix: release the lock before notifying
    }
    notify();
}

/// A temporary in the scrutinee of a `match` lives through all arms. Here it is a read guard, and an arm write-locks.
pub(super) fn tikv_match(mistake: bool) {
    let client = RwLock::named("client", 2);
    let connect = |members: u32| if members > 1 { Ok(members) } else { Err("nobody to talk to") };
    let reconnected = |members| *client.write().unwrap() = members;
    if mistake {
        match connect(*client.read().unwrap()) {
            Ok(members) => reconnected(members), // the mistake: the read guard is still alive
            Err(why) => panic!("{why}"),
        }
    } else {
        let connection = connect(*client.read().unwrap());
        reconnected(connection.unwrap());
    }
}

/// The initializer of a lazy value uses that same value.
pub(super) fn lazy_static_once(mistake: bool) {
    let made = Once::named("value");
    made.call_once(|| {
        if mistake {
            made.call_once(|| {}); // the mistake: waits for the call that it is part of
        }
    });
}
