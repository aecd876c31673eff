//! Programs that could have a data race in another interleaving, each with a safe twin. They test bug prediction.

use peerscope::sync::atomic::{AtomicBool, Ordering};
use peerscope::sync::{Barrier, Mutex, RwLock, Shared};
use peerscope::thread;

use super::super::stage::{channel, shared, start};

type Lock = &'static Mutex<()>;
type Variable = &'static Shared<u32>;

fn lock(name: &'static str) -> Lock {
    shared(Mutex::named(name, ()))
}

fn variable(name: &'static str) -> Variable {
    shared(Shared::named(name, 0))
}

/// Two tasks take the lock of a log. One writes a variable, and the other reads it.
pub(super) fn turns(mistake: bool) {
    let (log, leader) = (lock("log"), variable("leader"));
    start("elect", move || {
        let held = (!mistake).then(|| log.lock().unwrap());
        leader.set(1);
        drop(held.unwrap_or_else(|| log.lock().unwrap())); // the mistake: locks only after the write
    });
    start("serve", move || {
        let held = log.lock().unwrap();
        if mistake {
            drop(held);
        }
        leader.get();
    });
}

/// A task updates a protected variable, and then reads it.
pub(super) fn early(mistake: bool) {
    let (mu, balance) = (lock("mu"), variable("balance"));
    let deposit = move |amount: u32| {
        let held = mu.lock().unwrap();
        balance.update(|balance| balance + amount);
        if mistake {
            drop(held); // the mistake: releases the lock before the read
        }
        assert!(balance.get() >= amount);
    };
    start("deposit", move || deposit(10));
    start("deposit more", move || deposit(20));
}

/// Double-checked locking: the first task creates a table, and later ones use it without the lock.
pub(super) fn lazy(mistake: bool) {
    let (making, table) = (lock("making"), variable("table"));
    let (is_made, flag) = (shared(AtomicBool::new(false)), shared(Shared::named("is made", false)));
    let is_there = move || if mistake { flag.get() } else { is_made.load(Ordering::Acquire) };
    for name in ["first", "second"] {
        start(name, move || {
            if !is_there() {
                let _making = making.lock().unwrap();
                if !is_there() {
                    table.set(1);
                    flag.set(true); // the mistake: a plain flag does not publish the table
                    is_made.store(true, Ordering::Release);
                }
            }
            table.get();
        });
    }
}

/// Each of two tasks computes one half, and then reads the other half.
pub(super) fn halves(mistake: bool) {
    let (halves, both) = (["left", "right"].map(variable), shared(Barrier::named("both", 2)));
    for (name, [own, other]) in [("left", halves), ("right", [halves[1], halves[0]])] {
        start(name, move || {
            own.set(1);
            if !mistake {
                both.wait(); // the fix: wait until the other half is computed
            }
            other.get();
        });
    }
}

/// A task computes a result that another task reads.
pub(super) fn result(mistake: bool) {
    let sum = variable("sum");
    if mistake {
        start("add up", move || sum.set(5050)); // the mistake: the thread is not joined before the read
    } else {
        thread::spawn(move || sum.set(5050)).join().unwrap();
    }
    sum.get();
}

/// Readers of a table also increment its use count.
pub(super) fn shared_lock(mistake: bool) {
    let (table, uses) = (shared(RwLock::named("table", ())), variable("uses"));
    for name in ["first", "second"] {
        start(name, move || {
            let reads = mistake.then(|| table.read().unwrap()); // the mistake: writes under a read lock
            let writes = (!mistake).then(|| table.write().unwrap());
            uses.update(|uses| uses + 1);
            drop((reads, writes));
        });
    }
}

/// A task fills a buffer, and hands it over to another task.
pub(super) fn given(mistake: bool) {
    let (buffer, full) = (variable("buffer"), channel("full", 1));
    start("fill", move || {
        buffer.set(1);
        full.send(());
        if mistake {
            buffer.set(0); // the mistake: writes after handing the buffer over
        }
    });
    start("drain", move || {
        full.receive();
        buffer.update(|bytes| bytes + 1);
    });
}

/// Two tasks read a setting, each under a lock of its own; a third one changes it.
pub(super) fn two_locks(mistake: bool) {
    let (locks, setting) = (["votes", "log"].map(lock), variable("setting"));
    for (name, lock) in [("count votes", locks[0]), ("append", locks[1])] {
        start(name, move || {
            let _held = lock.lock().unwrap();
            setting.get();
        });
    }
    start("configure", move || {
        let _votes = locks[0].lock().unwrap();
        let _log = (!mistake).then(|| locks[1].lock().unwrap()); // the mistake: one of the two is not enough
        setting.set(1);
    });
}
