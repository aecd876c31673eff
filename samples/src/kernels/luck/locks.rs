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

/// Money goes there, and back.
pub(super) fn transfers(mistake: bool) {
    let [bank, one, other] = locks(["bank", "account 1", "account 2"]);
    for (name, accounts) in [("there", [one, other]), ("back", [other, one])] {
        start(name, move || {
            let _bank = (!mistake).then(|| bank.lock().unwrap()); // the mistake: nothing around both
            take(accounts);
        });
    }
}

/// Three philosophers eat, each with the forks at his left and at his right.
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
        start("worker", move || take([log, queue])); // the mistake: it may be as fast as we are
    }
    take([queue, log]);
    if !mistake {
        start("worker", move || take([log, queue]));
    }
}

/// A worker has done its part before we do ours.
pub(super) fn end(mistake: bool) {
    let [queue, log] = locks(["queue", "log"]);
    if mistake {
        start("worker", move || take([log, queue])); // the mistake: nobody waits for its end
    } else {
        thread::spawn(move || take([log, queue])).join().unwrap();
    }
    take([queue, log]);
}

/// Two tasks look at two tables.
pub(super) fn readers(mistake: bool) {
    let [rates, totals] = ["rates", "totals"].map(|name| shared(RwLock::named(name, 1)));
    for (name, [first, second]) in [("add up", [rates, totals]), ("adjust", [totals, rates])] {
        start(name, move || {
            let first = first.read().unwrap();
            if mistake {
                *second.write().unwrap() += *first; // the mistake: writes with the other table in hand
            } else {
                assert_eq!(*first, *second.read().unwrap());
            }
        });
    }
}

/// Two tasks walk along a list, and have two of its nodes at a time.
pub(super) fn list(mistake: bool) {
    let nodes = locks(["node 1", "node 2", "node 3"]);
    let back = if mistake { [nodes[2], nodes[1], nodes[0]] } else { nodes }; // the mistake: from its end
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

/// A task does one thing, and then another.
pub(super) fn alone(mistake: bool) {
    let [index, store] = locks(["index", "store"]);
    start("insert", move || {
        take([index, store]);
        if !mistake {
            take([store, index]);
        }
    });
    if mistake {
        start("compact", move || take([store, index])); // the mistake: two tasks do so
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

/// A task waits for a word from another one.
pub(super) fn message(mistake: bool) {
    let ([disk, cache], flushed) = (locks(["disk", "cache"]), channel("flushed", 1));
    start("flush", move || {
        if mistake {
            flushed.send(()); // the mistake: says so before it is true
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
            room.send(()); // the mistake: forgets it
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
            drop(applied); // the mistake: sends with the lock in hand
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
    let held = (!mistake).then(|| service.lock().unwrap()); // the mistake: changes what is waited for without the lock
    stop.store(true, Ordering::Release);
    drop(held);
    changed.notify_all();
}
