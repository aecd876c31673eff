//! Minimal versions of published deadlocks in which a task blocks on a channel while holding a lock its partner needs.

use peerscope::crossbeam::channel::select;
use peerscope::sync::{Mutex, RwLock};

use super::stage::{channel, shared, start};

/// A task takes the lock to merge each update. The task that stops it holds the lock while it waits for it to end.
pub(super) fn etcd_6873(mistake: bool) {
    let (updates, done) = (channel("updates", 1), channel::<()>("done", 0));
    let merged = shared(Mutex::named("broadcasts", 0));
    start("merge", || {
        while updates.receive().is_some() {
            *merged.lock().unwrap() += 1;
        }
        done.close();
    });
    let broadcasts = merged.lock().unwrap();
    updates.send("update");
    updates.close();
    if !mistake {
        drop(broadcasts); // the fix: release the lock before waiting
    }
    done.receive();
}

/// A balancer sends addresses under its lock. The receiver tears down connections, which needs the same lock. A task
/// that closes the balancer blocks too.
pub(super) fn etcd_7443(mistake: bool) {
    let (addresses, pinned) = (channel("addresses", 1), shared(Mutex::named("balancer", 0)));
    let balancer = pinned.lock().unwrap();
    start("tear down", || {
        while addresses.receive().is_some() {
            *pinned.lock().unwrap() = 0;
        }
    });
    start("close", || drop(pinned.lock().unwrap()));
    if !mistake {
        drop(balancer); // the fix: release the lock before sends that may block
    }
    (0..3).for_each(|address| addresses.send(address));
    addresses.close();
}

/// New tokens are sent to a keeper task under a lock. The keeper takes the same lock to delete old tokens.
pub(super) fn etcd_7492(mistake: bool) {
    let (added, tokens) = (channel("added tokens", 1), shared(Mutex::named("tokens", 3)));
    let assign = move || {
        let assigned = tokens.lock().unwrap();
        if !mistake {
            drop(assigned); // the fix: release the lock before sending
        }
        added.send("token");
    };
    assign();
    start("authenticate", assign);
    // The keeper's timer fires, so it deletes the old tokens.
    *tokens.lock().unwrap() = 0;
    added.take(2);
}

/// Clients advance in rounds, and the leader opens each. A follower waits for that while holding the shared lock.
pub(super) fn etcd_7902(mistake: bool) {
    let (next, round) = (channel::<()>("next round", 0), shared(Mutex::named("round", 1)));
    start("follower", move || {
        let release = round.lock().unwrap();
        if !mistake {
            drop(release); // the fix: release the lock, which the leader needs
        }
        next.receive();
    });
    *round.lock().unwrap() += 1;
    next.close();
}

/// Addresses are sent under a lock, which the receiver takes between two receives.
pub(super) fn grpc_1353(mistake: bool) {
    let (addresses, balancer) = (channel("addresses", 0), shared(Mutex::named("round robin", 0)));
    let updates = start("updates", move || {
        for address in 0..2 {
            let watch = balancer.lock().unwrap();
            if !mistake {
                drop(watch); // the fix: release the lock before sending
            }
            addresses.send(address);
        }
    });
    addresses.receive();
    updates.until_asleep();
    *balancer.lock().unwrap() += 1;
    addresses.receive();
}

/// While a connection has no streams, its keepalive task waits to be woken by the next one.
pub(super) fn grpc_1460(mistake: bool) {
    let (awaken, streams) = (channel("awaken", 0), shared(Mutex::named("client", 0)));
    start("keep alive", move || {
        let client = streams.lock().unwrap();
        if *client == 0 {
            if !mistake {
                drop(client); // the fix: release the lock, which a new stream needs
            }
            awaken.receive();
        }
    });
    let mut client = streams.lock().unwrap();
    *client += 1;
    awaken.send("there is a stream");
}

/// A handler holds a lock while it signals that it was called. The task that waits for the signal takes the lock first.
pub(super) fn istio_16224(mistake: bool) {
    let (called, handled) = (channel("called", 0), shared(Mutex::named("test", 0)));
    start("handler", || {
        let _handled = handled.lock().unwrap();
        called.send("configuration changed");
    });
    if !mistake {
        called.receive(); // the fix: receive before taking the lock
    }
    *handled.lock().unwrap() += 1;
    if mistake {
        called.receive();
    }
}

/// A breaker admits one request at a time. Each waits for a lock, and the test releases those in a fixed order.
pub(super) fn serving_2137(mistake: bool) {
    let (active, accepted) = (channel("active requests", 1), channel("accepted", 1));
    let (first, second) = (shared(Mutex::named("first request", 0)), shared(Mutex::named("second request", 0)));
    let (hold_first, hold_second) = (first.lock().unwrap(), second.lock().unwrap());
    let request = |lock: &'static Mutex<u32>| {
        active.send("request");
        *lock.lock().unwrap() += 1;
        active.receive();
    };
    start("second request", move || request(second));
    start("first request", move || {
        request(first);
        accepted.send("ok");
    });
    drop(hold_first);
    if !mistake {
        drop(hold_second); // the fix: also release the second request, which got in first
    }
    accepted.receive();
}

/// Events are distributed to all watchers under the lock that a watcher takes to leave.
pub(super) fn kubernetes_1321(mistake: bool) {
    let (results, stopped) = (channel("results", 0), channel::<()>("stopped", 0));
    let watchers = shared(Mutex::named("watchers", 1));
    start("distribute", move || {
        let _all = watchers.lock().unwrap();
        if mistake {
            return results.send("event"); // the mistake: the send ignores `stopped`
        }
        select! {
            send(results.sender(), "event") -> _ => {}
            recv(stopped.receiver) -> _ => {}
        }
    });
    stopped.close();
    *watchers.lock().unwrap() = 0;
    results.close();
}

/// Each frame sends an idle timer reset under a lock. After the connection closes, no task receives the resets.
pub(super) fn kubernetes_6632(mistake: bool) {
    let (resets, frames) = (channel("resets", 0), shared(Mutex::named("write lock", 0)));
    start("write frame", || {
        let _frame = frames.lock().unwrap();
        resets.send("busy");
    });
    if !mistake {
        start("drain", || while resets.receive().is_some() {}); // the fix: keep receiving the resets
    }
    *frames.lock().unwrap() += 1;
    resets.close();
}

/// A pod's status is set and sent under a lock. The receiver takes the same lock for each status.
pub(super) fn kubernetes_10182(mistake: bool) {
    let (announced, statuses) = (channel("statuses", 0), shared(RwLock::named("pod statuses", 0)));
    let set_status = move || {
        let status = statuses.write().unwrap();
        if !mistake {
            drop(status); // the fix: release the lock before sending
        }
        announced.send("running");
    };
    let first = start("set status", set_status);
    announced.receive();
    first.until_asleep();
    start("set status again", set_status);
    *statuses.write().unwrap() = 0;
    announced.receive();
}

/// A task holds the lock while it waits for shutdown, but shutdown comes only after another task has taken that lock.
pub(super) fn kubernetes_26980(mistake: bool) {
    let (stop, added) = (channel::<()>("stop", 0), channel::<()>("added", 0));
    let pending = shared(Mutex::named("notifications", 1));
    start("pop", move || {
        let notifications = pending.lock().unwrap();
        if !mistake {
            drop(notifications); // the fix: release the lock before waiting
        }
        stop.receive();
    });
    start("add", || {
        *pending.lock().unwrap() += 1;
        added.close();
    });
    added.receive();
    stop.close();
}

/// A container that changes its state stops its health monitor, which needs the container for each probe.
pub(super) fn moby_28462(mistake: bool) {
    let (stop, state) = (channel("stop", 0), shared(Mutex::named("container", "running")));
    start("change state", move || {
        let mut container = state.lock().unwrap();
        *container = "paused";
        if mistake {
            stop.send(()); // the mistake: blocks on the send while holding the lock
        } else {
            stop.close();
        }
    });
    assert_eq!(*state.lock().unwrap(), "paused");
    stop.receive();
}
