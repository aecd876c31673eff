//! Sample programs that hang, and others that only appear to. Every tool that detects hangs must agree on them.
//! `agreement.rs` checks the commands and the watchdog, and `samples/tests/checked` checks the `checked()` test guard.

use std::time::Duration;

use peerscope::sync::{Barrier, Condvar, Mutex, mpsc};
use peerscope::thread;

/// What the tools must report about a scenario.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// Nothing can end its waits, which is an error.
    Hangs,
    /// It never ends, but a task can still run. That gets a warning, and stops no run.
    Overdue,
    /// It ends, after a wait that may get a warning.
    Slow,
    /// It ends, and gets no report.
    Ends,
}

const SCENARIOS: &[(&str, Fate, fn())] = &[
    ("lock cycle", Fate::Hangs, lock_cycle),
    ("lock cycle with a ticker", Fate::Hangs, || with_ticker(lock_cycle)),
    ("channel cycle", Fate::Hangs, channel_cycle),
    ("sender kept", Fate::Hangs, sender_kept),
    ("leaked guard", Fate::Hangs, leaked_guard),
    ("missed notification", Fate::Hangs, missed_notification),
    ("channel cycle with a ticker", Fate::Overdue, || with_ticker(channel_cycle)),
    ("request under a lock", Fate::Overdue, || with_ticker(request_under_lock)),
    ("silent lock holder", Fate::Overdue, || untracked_sleep_under_lock(Duration::from_secs(3_600))),
    ("slow lock holder", Fate::Slow, || untracked_sleep_under_lock(QUIET)),
    ("quiet pool", Fate::Ends, quiet_pool),
    ("quiet pool with a ticker", Fate::Ends, || with_ticker(quiet_pool)),
    ("untracked sender", Fate::Ends, untracked_sender),
    ("timed wait", Fate::Ends, timed_wait),
    ("marked senders", Fate::Ends, marked_senders),
];

/// Longer than any consumer needs to declare a hang.
const QUIET: Duration = Duration::from_secs(3);

fn find(name: &str) -> &'static (&'static str, Fate, fn()) {
    SCENARIOS.iter().find(|(known, ..)| *known == name).unwrap_or_else(|| panic!("no scenario `{name}`"))
}

/// Runs the scenario called `name`.
pub(crate) fn play(name: &str) {
    find(name).2();
}

/// The time limit for the scenario called `name`, in seconds. Only one that stays overdue reaches it.
pub(crate) fn time_limit(name: &str) -> u64 {
    if find(name).1 == Fate::Overdue { 6 } else { 60 }
}

/// Calls `test` for all scenarios in parallel, with the name and the fate of each.
pub(crate) fn for_each(test: fn(&str, Fate)) {
    std::thread::scope(|scope| {
        for (name, fate, _) in SCENARIOS {
            std::thread::Builder::new().name((*name).into()).spawn_scoped(scope, move || test(name, *fate)).unwrap();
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

/// The client holds the lock that the server needs for its reply.
fn request_under_lock() {
    let (accounts, (submit, requests)) = (&Mutex::named("accounts", 0), mpsc::channel::<mpsc::Sender<u32>>());
    thread::scope(|scope| {
        let _held = accounts.lock().unwrap();
        scope.spawn(move || requests.iter().for_each(|reply| reply.send(*accounts.lock().unwrap()).unwrap()));
        let (reply, response) = mpsc::channel();
        submit.send(reply).unwrap();
        response.recv().unwrap();
    });
}

/// A daemon and a sender on an external channel both wait long for room.
fn marked_senders() {
    let ((to_plain, plain), (to_external, external)) = (mpsc::sync_channel(0), mpsc::sync_channel(0));
    external.mark_external();
    thread::scope(|scope| {
        scope.spawn(move || {
            peerscope::mark_daemon();
            to_plain.send(()).unwrap();
        });
        scope.spawn(move || to_external.send(()).unwrap());
        thread::sleep(QUIET);
        plain.recv().unwrap();
        external.recv().unwrap();
    });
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

fn untracked_sleep_under_lock(length: Duration) {
    let (lock, held) = (Mutex::new(()), Barrier::new(2));
    thread::scope(|scope| {
        scope.spawn(|| {
            let _guard = lock.lock().unwrap();
            held.wait();
            std::thread::sleep(length);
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
