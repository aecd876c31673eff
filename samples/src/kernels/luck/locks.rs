//! Programs that could deadlock or hang in another interleaving, each with a safe twin. They test bug prediction.

use peerscope::sync::atomic::{AtomicBool, Ordering};
use peerscope::sync::{Condvar, Mutex, RwLock};
use peerscope::thread;

use super::super::stage::{channel, shared, start};

type Lock = &'static Mutex<u32>;

fn locks<const COUNT: usize>(names: [&'static str; COUNT]) -> [Lock; COUNT] {
    names.map(|name| shared(Mutex::named(name, 0)))
}

/// Takes one lock, and then the other.
#[track_caller]
fn take([first, second]: [Lock; 2]) {
    let _first = first.lock().unwrap();
    *second.lock().unwrap() += 1;
}

/// Two transfers lock the same two accounts in opposite orders.
pub(super) fn transfers(mistake: bool) {
    let [bank, one, other] = locks(["bank", "account 1", "account 2"]);
    for (name, accounts) in [("there", [one, other]), ("back", [other, one])] {
        start(name, move || {
            let _bank = (!mistake).then(|| bank.lock().unwrap()); // the mistake: no outer lock
            take(accounts);
        });
    }
}

/// Three dining philosophers each take two forks.
pub(super) fn philosophers(mistake: bool) {
    let [one, two, three] = locks(["fork 1", "fork 2", "fork 3"]);
    let last = if mistake { [three, one] } else { [one, three] }; // the mistake: all take the left one first
    for (name, forks) in [("Kant", [one, two]), ("Hume", [two, three]), ("Mill", last)] {
        start(name, move || take(forks));
    }
}

/// A task starts a worker that takes the same two locks in the opposite order.
pub(super) fn begin(mistake: bool) {
    let [queue, log] = locks(["queue", "log"]);
    if mistake {
        start("worker", move || take([log, queue])); // the mistake: the worker may overlap with this task
    }
    take([queue, log]);
    if !mistake {
        start("worker", move || take([log, queue]));
    }
}

/// A worker takes two locks, and then the main task takes them in the opposite order.
pub(super) fn end(mistake: bool) {
    let [queue, log] = locks(["queue", "log"]);
    if mistake {
        start("worker", move || take([log, queue])); // the mistake: the worker is not joined
    } else {
        thread::spawn(move || take([log, queue])).join().unwrap();
    }
    take([queue, log]);
}

/// Two tasks lock two tables in opposite orders. The safe twin only reads.
pub(super) fn readers(mistake: bool) {
    let [rates, totals] = ["rates", "totals"].map(|name| shared(RwLock::named(name, 1)));
    for (name, [first, second]) in [("add up", [rates, totals]), ("adjust", [totals, rates])] {
        start(name, move || {
            let first = first.read().unwrap();
            if mistake {
                *second.write().unwrap() += *first; // the mistake: writes while holding the other table
            } else {
                assert_eq!(*first, *second.read().unwrap());
            }
        });
    }
}

/// Two tasks traverse a list with hand-over-hand locking.
pub(super) fn list(mistake: bool) {
    let nodes = locks(["node 1", "node 2", "node 3"]);
    let back = if mistake { [nodes[2], nodes[1], nodes[0]] } else { nodes }; // the mistake: opposite order
    for (name, nodes) in [("insert", nodes), ("remove", back)] {
        start(name, move || {
            let mut hand = nodes[0].lock().unwrap();
            for node in &nodes[1..] {
                hand = node.lock().unwrap();
            }
            *hand += 1;
        });
    }
}

/// Two locks are taken in both orders. In the safe twin, a single task does both.
pub(super) fn alone(mistake: bool) {
    let [index, store] = locks(["index", "store"]);
    start("insert", move || {
        take([index, store]);
        if !mistake {
            take([store, index]);
        }
    });
    if mistake {
        start("compact", move || take([store, index])); // the mistake: a second task uses the opposite order
    }
}

/// A task needs a second lock. The safe twin uses `try_lock`.
pub(super) fn try_second(mistake: bool) {
    let [own, victim] = locks(["own queue", "victim's queue"]);
    start("work", move || take([victim, own]));
    start("steal", move || {
        let _own = own.lock().unwrap();
        let victim = if mistake { Some(victim.lock().unwrap()) } else { victim.try_lock().ok() }; // the mistake: waits
        drop(victim);
    });
}

/// Two tasks take two locks in opposite orders, and a message is meant to order the tasks.
pub(super) fn message(mistake: bool) {
    let ([disk, cache], flushed) = (locks(["disk", "cache"]), channel("flushed", 1));
    start("flush", move || {
        if mistake {
            flushed.send(()); // the mistake: signals before the flush
        }
        take([cache, disk]);
        if !mistake {
            flushed.send(());
        }
    });
    start("load", move || {
        flushed.receive();
        take([disk, cache]);
    });
}

/// A channel of capacity 1 serves as a mutex.
pub(super) fn token(mistake: bool) {
    let ([left, right], room) = (locks(["left", "right"]), channel("room", 1));
    start("there", move || {
        room.send(());
        take([left, right]);
        room.receive();
    });
    start("back", move || {
        if !mistake {
            room.send(()); // the fix: take the token here too
        }
        take([right, left]);
        if !mistake {
            room.receive();
        }
    });
}

/// A state machine sends its changes on a channel, and the receiver locks the state before it receives.
pub(super) fn events(mistake: bool) {
    let ([state], events, ready) = (locks(["state"]), channel("events", 0), channel("ready", 0));
    start("watch", move || {
        *state.lock().unwrap() += 1;
        ready.receive();
        events.receive();
    });
    start("apply", move || {
        let mut applied = state.lock().unwrap();
        *applied += 1;
        if !mistake {
            drop(applied); // the fix: release the lock before sending
        }
        events.send(1);
    });
    ready.send(());
}

/// A service waits until it is told to stop.
pub(super) fn notify(mistake: bool) {
    let ([service], stop, changed) =
        (locks(["service"]), shared(AtomicBool::new(false)), shared(Condvar::named("changed")));
    start("serve", move || {
        let mut service = service.lock().unwrap();
        while !stop.load(Ordering::Acquire) {
            service = changed.wait(service).unwrap();
        }
    });
    let held = (!mistake).then(|| service.lock().unwrap()); // the mistake: sets the flag without the lock
    stop.store(true, Ordering::Release);
    drop(held);
    changed.notify_all();
}
