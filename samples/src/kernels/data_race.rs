//! Minimal versions of published data races: two threads access a variable without synchronization, and one writes.
//!
//! `Shared` stands in for Go's plain variables. Each thread here happens to end before the next one starts, but the
//! trace shows that nothing in the program enforces that order.

use std::fmt::Debug;

use peerscope::sync::{Mutex, MutexGuard, Once, RwLock, Shared, WaitGroup};

use super::stage::{channel, shared, start};

/// A plain variable, and the lock that should protect it.
struct Guarded<T> {
    lock: Mutex<()>,
    value: Shared<T>,
}

#[track_caller]
fn guarded<T: Debug>(name: &'static str, value: T) -> &'static Guarded<T> {
    shared(Guarded { lock: Mutex::named("mu", ()), value: Shared::named(name, value) })
}

impl<T> Guarded<T> {
    #[track_caller]
    fn lock(&self) -> MutexGuard<'_, ()> {
        self.lock.lock().unwrap()
    }
}

/// A test shortens the report interval of watches after one has already started.
pub(super) fn etcd_4876(mistake: bool) {
    let interval = shared(Shared::named("report interval", 10));
    if !mistake {
        interval.set(3);
    }
    start("watch", || {
        interval.get();
    });
    if mistake {
        interval.set(3); // the mistake: races with the watch's read
    }
}

/// A test lowers the rate at which leases are revoked, while the previous test's lessor is still running.
pub(super) fn etcd_8194(mistake: bool) {
    let (rate, lessor) = (shared(Shared::named("revoke rate", 1000)), shared(WaitGroup::named("lessor")));
    lessor.add(1);
    start("lessor", || {
        rate.get();
        lessor.done();
    });
    if !mistake {
        lessor.wait(); // the fix: wait for the lessor to end
    }
    rate.set(10);
}

/// The buffer of read transactions is emptied, while one of them reads from it.
pub(super) fn etcd_9446(mistake: bool) {
    let buffer = guarded("buffer", vec![1]);
    let lock = move || (!mistake).then(|| buffer.lock()); // the mistake: the buffer has no lock
    start("reset", move || {
        let _held = lock();
        buffer.value.set(Vec::new());
    });
    start("range", move || {
        let _held = lock();
        buffer.value.with(Vec::len);
    });
}

/// A test restores the minimum connect timeout when it ends, while one of its connections is still connecting.
pub(super) fn grpc_1748(mistake: bool) {
    let (time_out, connections) =
        (shared(Shared::named("connect time-out", 1)), shared(WaitGroup::named("connections")));
    connections.add(1);
    start("connect", || {
        time_out.get();
        connections.done();
    });
    if !mistake {
        connections.wait(); // the fix: wait for the connection before restoring the timeout
    }
    time_out.set(20);
}

/// A resolver reports as soon as it is built, and is called again before its creator has stored it.
pub(super) fn grpc_3090(mistake: bool) {
    let resolver = guarded("resolver", None::<u32>);
    start("resolve now", || {
        let _held = resolver.lock();
        resolver.value.get();
    });
    let _held = (!mistake).then(|| resolver.lock()); // the mistake: stores it without the lock
    resolver.value.set(Some(1));
}

/// A workload's labels are replaced under a read lock only, and the task that pushes routes reads them with no lock.
pub(super) fn istio_16742(mistake: bool) {
    let (clients, labels) = (shared(RwLock::named("clients", ())), shared(Shared::named("labels", "old")));
    start("push routes", move || {
        let _held = (!mistake).then(|| clients.read().unwrap()); // the mistake: reads without a lock
        labels.get();
    });
    let reads = mistake.then(|| clients.read().unwrap());
    let writes = (!mistake).then(|| clients.write().unwrap());
    labels.set("new");
    drop((reads, writes));
}

/// A cache calls back for each expired entry. A test counts the callbacks, and reads the count concurrently.
pub(super) fn istio_8144(mistake: bool) {
    let count = guarded("callbacks", 0);
    let lock = move || (!mistake).then(|| count.lock()); // the mistake: the count has no lock
    start("evict", move || {
        let _held = lock();
        count.value.update(|count| count + 1);
    });
    let _held = lock();
    count.value.get();
}

/// A cache counts its writes atomically, but returns its statistics with plain reads. Rust cannot mix the two, so here
/// only the increment takes the lock.
pub(super) fn istio_8214(mistake: bool) {
    let writes = guarded("writes", 0);
    let check = move || {
        let held = writes.lock();
        writes.value.update(|writes| writes + 1);
        drop(held);
        let _held = (!mistake).then(|| writes.lock()); // the mistake: only the write is protected
        writes.value.get();
    };
    start("first check", check);
    start("second check", check);
}

/// A test checks whether its handler was called, without waiting for the call.
pub(super) fn kubernetes_49404(mistake: bool) {
    let (called, answered) = (shared(Shared::named("called", false)), channel::<()>("answered", 0));
    start("handler", || {
        called.set(true);
        answered.close();
    });
    if !mistake {
        answered.receive(); // the fix: wait for the handler first
    }
    called.get();
}

/// Dispatches an event to the watchers through a shared buffer, which it first clears.
fn dispatch(buffer: &'static Guarded<u32>, mistake: bool) {
    let held = buffer.lock();
    buffer.value.set(0);
    let _held = (!mistake).then_some(held); // the mistake: releases the lock before the read
    buffer.value.get();
}

/// A cache's events are dispatched by several threads, which share a buffer.
pub(super) fn kubernetes_77796(mistake: bool) {
    let buffer = guarded("watcher buffer", 2);
    for _event in 0..2 {
        start("dispatch", move || dispatch(buffer, mistake));
    }
}

/// A test waits for each of its own events to be dispatched, but the cache's thread dispatches events too.
pub(super) fn kubernetes_89164(mistake: bool) {
    let buffer = guarded("watcher buffer", 2);
    start("cache", move || dispatch(buffer, mistake));
    dispatch(buffer, mistake);
}

/// A thread removes the entries whose backoff has expired from a queue, while a test looks one of them up.
pub(super) fn kubernetes_79631(mistake: bool) {
    let queue = guarded("backoff queue", vec!["pod"]);
    start("flush", || {
        let _held = queue.lock();
        queue.value.set(Vec::new());
    });
    let _held = (!mistake).then(|| queue.lock()); // the mistake: reads without the queue's lock
    queue.value.with(|pods| pods.contains(&"pod"));
}

/// A thread removes expired entries from the same queue, while a test reads its length.
pub(super) fn kubernetes_88331(mistake: bool) {
    let queue = guarded("backoff queue", vec!["pod", "other pod"]);
    start("flush", || {
        let _held = queue.lock();
        queue.value.update(|mut pods| {
            pods.pop();
            pods
        });
    });
    let _held = (!mistake).then(|| queue.lock()); // the mistake: reads without the queue's lock
    queue.value.with(Vec::len);
}

/// Two clients share the same credentials, and each stores its callback for their rotation.
pub(super) fn kubernetes_80284(mistake: bool) {
    let on_rotate = guarded("on rotate", "nothing");
    for client in ["close first", "close second"] {
        start("update transport", move || {
            let _held = (!mistake).then(|| on_rotate.lock()); // the mistake: writes a shared field with no lock
            on_rotate.value.set(client);
        });
    }
}

/// A scheduler plugin counts its calls, but it is called for several nodes in parallel.
pub(super) fn kubernetes_81091(mistake: bool) {
    let calls = guarded("filter calls", 0);
    for _node in 0..2 {
        start("check node", move || {
            let _held = (!mistake).then(|| calls.lock()); // the mistake: the count has no lock
            calls.value.update(|calls| calls + 1);
        });
    }
}

/// A test backdates a pod's timestamp, while a thread scans for old pods.
pub(super) fn kubernetes_81148(mistake: bool) {
    let added = guarded("timestamp", 60);
    start("flush", || {
        let _held = added.lock();
        added.value.get();
    });
    let _held = (!mistake).then(|| added.lock()); // the mistake: writes without the queue's lock
    added.value.set(0);
}

/// A test annotates a volume that it has given to a controller, which copies it.
pub(super) fn kubernetes_82239(mistake: bool) {
    let volume = shared(Shared::named("annotations", 2));
    start("controller", || {
        volume.get();
    });
    if mistake {
        volume.set(3); // the mistake: modifies a volume that the controller now uses
    } else {
        Shared::named("copy", volume.get()).set(3);
    }
}

/// The first task that needs credentials creates their provider, and several tasks do so at once.
pub(super) fn kubernetes_82550(mistake: bool) {
    let (provider, made) = (shared(Shared::named("provider", None)), shared(Once::named("provider is made")));
    let make = || {
        if provider.get().is_none() {
            provider.set(Some("registry"));
        }
    };
    for _image in 0..2 {
        start("pull", move || {
            if mistake {
                make(); // the mistake: the check and the write are not synchronized
            } else {
                made.call_once(make);
            }
            provider.get();
        });
    }
}

/// A test configures a fake client's reactions after the controller that uses the client has started.
pub(super) fn serving_3148(mistake: bool) {
    let reactions = shared(Shared::named("reactions", 0));
    if !mistake {
        reactions.set(1);
    }
    start("controller", || {
        reactions.get();
    });
    if mistake {
        reactions.set(1); // the mistake: races with the controller's read
    }
}

/// Work is queued and then counted. The worker may decrement the count before it has been incremented.
pub(super) fn serving_6472(mistake: bool) {
    let (queue, pending) = (shared(Mutex::named("queue", Vec::new())), shared(Shared::named("pending", 0)));
    let count = || pending.update(|pending| pending + 1);
    if !mistake {
        count();
    }
    queue.lock().unwrap().push("probe");
    start("worker", || {
        let probe = queue.lock().unwrap().pop();
        pending.update(|pending| pending - i32::from(probe.is_some()));
    });
    if mistake {
        count(); // the mistake: the worker may already have taken the item
    }
}
