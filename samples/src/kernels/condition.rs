//! Minimal versions of published condition variable bugs: a waiter is never notified, or its condition never holds.

use peerscope::sync::{Condvar, Mutex, Shared};

use super::stage::{channel, shared, start};

/// Plugins are marked inactive when a new plugin type is registered, and are never activated again.
pub(super) fn moby_29733(mistake: bool) {
    let (is_active, changed) = (shared(Mutex::named("plugin", true)), shared(Condvar::named("activated")));
    *is_active.lock().unwrap() = false;
    start("use", || drop(changed.wait_while(is_active.lock().unwrap(), |active| !*active).unwrap()));
    if !mistake {
        *is_active.lock().unwrap() = true; // the fix: activate the plugin again
        changed.notify_all();
    }
}

/// A plugin fails to start. Its waiters are notified, but check only whether it has started.
pub(super) fn moby_30408(mistake: bool) {
    #[derive(Default)]
    struct Plugin {
        manifest: Option<&'static str>,
        error: Option<&'static str>,
    }
    let (plugin, changed) = (shared(Mutex::named("plugin", Plugin::default())), shared(Condvar::named("activated")));
    start("use", move || {
        // The mistake: the condition ignores the error.
        let is_open = |it: &mut Plugin| it.manifest.is_none() && (mistake || it.error.is_none());
        drop(changed.wait_while(plugin.lock().unwrap(), is_open).unwrap());
    });
    plugin.lock().unwrap().error = Some("no such file");
    changed.notify_all();
}

/// A service waits for work on its own thread. To stop, it notifies that thread, which may not be waiting yet.
pub(super) fn kubernetes_11298(mistake: bool) {
    let (aborted, changed) = (shared(Mutex::named("notifier", false)), shared(Condvar::named("changed")));
    let woken = channel::<()>("woken", 0);
    let mut service = aborted.lock().unwrap();
    start("wait", move || {
        let service = aborted.lock().unwrap();
        if mistake || !*service {
            drop(changed.wait(service).unwrap()); // the mistake: does not check the flag before waiting
        }
        woken.close();
    });
    *service = true;
    changed.notify_one();
    drop(service);
    woken.receive();
}

/// A file's follower stops, and waits for its watch to be removed. That needs the events that it no longer receives.
pub(super) fn moby_27782(mistake: bool) {
    let (is_watched, removed) = (shared(Mutex::named("watch", true)), shared(Condvar::named("removed")));
    let events = channel("events", 0);
    start("watcher", || {
        events.send("written");
        *is_watched.lock().unwrap() = false;
        removed.notify_all();
    });
    if !mistake {
        events.receive(); // the fix: keep receiving events
    }
    drop(removed.wait_while(is_watched.lock().unwrap(), |watched| *watched).unwrap());
}

/// A latch is set without the waiters' lock, just after a waiter has checked it and before that waiter blocks.
pub(super) fn rayon_latch(mistake: bool) {
    let (lock, changed) = (shared(Mutex::named("latch", ())), shared(Condvar::named("latch is set")));
    let is_set = shared(Shared::named("set", false));
    let set = move || {
        let _held = (!mistake).then(|| lock.lock().unwrap()); // the mistake: no lock
        is_set.set(true);
        changed.notify_all();
    };
    let mut held = lock.lock().unwrap();
    let mut moment = Some(set);
    while !is_set.get() {
        moment.take().into_iter().for_each(|set| drop(start("set", set)));
        held = changed.wait(held).unwrap();
    }
}
