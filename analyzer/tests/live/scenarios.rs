//! Sample programs that hang, and others that only appear to. Every tool that detects hangs must agree on them.
//! `agreement.rs` checks the commands and the watchdog, and `samples/tests/checked` checks the `checked()` test guard.

use std::time::Duration;

use peerscope::sync::{Barrier, Condvar, Mutex, mpsc};
use peerscope::thread;

/// The name, whether it hangs, and the program. The others end by themselves.
pub(crate) const SCENARIOS: &[(&str, bool, fn())] = &[
    ("lock cycle", true, lock_cycle),
    ("lock cycle with a ticker", true, || with_ticker(lock_cycle)),
    ("channel cycle", true, channel_cycle),
    ("channel cycle with a ticker", true, || with_ticker(channel_cycle)),
    ("sender kept", true, sender_kept),
    ("leaked guard", true, leaked_guard),
    ("missed notification", true, missed_notification),
    ("quiet pool", false, quiet_pool),
    ("quiet pool with a ticker", false, || with_ticker(quiet_pool)),
    ("slow lock holder", false, slow_holder),
    ("untracked sender", false, untracked_sender),
    ("timed wait", false, timed_wait),
];

/// Longer than any consumer needs to declare a hang.
const QUIET: Duration = Duration::from_secs(3);

/// Runs the scenario called `name`.
pub(crate) fn play(name: &str) {
    SCENARIOS.iter().find(|(known, ..)| *known == name).unwrap_or_else(|| panic!("no scenario `{name}`")).2();
}

/// Calls `test` for all scenarios in parallel, with the name and whether it hangs.
pub(crate) fn for_each(test: fn(&str, bool)) {
    std::thread::scope(|scope| {
        for (name, hangs, _) in SCENARIOS {
            std::thread::Builder::new().name((*name).into()).spawn_scoped(scope, move || test(name, *hangs)).unwrap();
        }
    });
}

fn with_ticker(program: fn()) {
    thread::spawn(|| {
        loop {
            thread::sleep(Duration::from_millis(50));
        }
    });
    program();
}

fn lock_cycle() {
    let (locks, both) = (&[Mutex::new(()), Mutex::new(())], &Barrier::new(2));
    thread::scope(|scope| {
        for own in 0..2 {
            scope.spawn(move || {
                let _own = locks[own].lock().unwrap();
                both.wait();
                drop(locks[1 - own].lock());
            });
        }
    });
}

/// Each actor answers one message with two, until both mailboxes are full.
fn channel_cycle() {
    let ((to_a, a), (to_b, b)) = (mpsc::sync_channel(1), mpsc::sync_channel(1));
    to_a.send(()).unwrap();
    let actors = [(a, to_b), (b, to_a)].map(|(inbox, other)| {
        thread::spawn(move || inbox.iter().for_each(|()| (0..2).for_each(|_| other.send(()).unwrap())))
    });
    actors.into_iter().for_each(|actor| actor.join().unwrap());
}

fn sender_kept() {
    let (submit, jobs) = mpsc::channel();
    let worker = thread::spawn(move || jobs.iter().count());
    submit.send(1).unwrap();
    worker.join().unwrap();
}

fn leaked_guard() {
    let lock = Mutex::new(());
    thread::scope(|scope| drop(scope.spawn(|| std::mem::forget(lock.lock()))));
    drop(lock.lock());
}

fn missed_notification() {
    let (lock, ready) = (Mutex::new(()), Condvar::new());
    thread::scope(|scope| drop(scope.spawn(|| ready.notify_one())));
    drop(ready.wait(lock.lock().unwrap()));
}

fn quiet_pool() {
    let (submit, jobs) = mpsc::channel();
    let jobs = Mutex::new(jobs);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| while jobs.lock().unwrap().recv().is_ok() {});
        }
        (0..30).for_each(|_| thread::sleep(QUIET / 30));
        submit.send(1).unwrap();
        drop(submit);
    });
}

fn slow_holder() {
    let (lock, held) = (Mutex::new(()), Barrier::new(2));
    thread::scope(|scope| {
        scope.spawn(|| {
            let _guard = lock.lock().unwrap();
            held.wait();
            std::thread::sleep(QUIET);
        });
        held.wait();
        drop(lock.lock());
    });
}

fn untracked_sender() {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        std::thread::sleep(QUIET);
        sender.send(()).unwrap();
    });
    receiver.recv().unwrap();
}

fn timed_wait() {
    let (_sender, receiver) = mpsc::channel::<()>();
    thread::spawn(move || receiver.recv_timeout(QUIET).unwrap_err()).join().unwrap();
}
