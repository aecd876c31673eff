//! Tests that hang or fail on purpose, as input for the simulator. A comment marks the line that each report must show.

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::SeqCst};
use std::sync::{Arc, Condvar, Mutex, mpsc};
use std::thread::{scope, sleep, spawn};
use std::time::Duration;

fn start_ticker() {
    spawn(|| {
        loop {
            sleep(Duration::from_millis(10));
        }
    });
}

fn transfer(from: &Mutex<i32>, to: &Mutex<i32>) {
    let mut from = from.lock().unwrap();
    let mut to = to.lock().unwrap(); // rare_lock_order
    (*from, *to) = (*from - 1, *to + 1);
}

#[test]
fn rare_lock_order() {
    let (one, other) = (Mutex::new(5), Mutex::new(5));
    scope(|scope| {
        scope.spawn(|| transfer(&one, &other));
        scope.spawn(|| transfer(&other, &one));
    });
    assert_eq!(one.into_inner().unwrap(), 5);
}

#[test]
fn rare_lost_update() {
    let count = AtomicU32::new(0);
    let increment = || count.store(count.load(SeqCst) + 1, SeqCst); // rare_lost_update
    scope(|scope| (0..2).for_each(|_| drop(scope.spawn(increment))));
    assert_eq!(count.into_inner(), 2);
}

#[test]
fn missed_signal() {
    let (lock, condition) = (Mutex::new(()), Condvar::new());
    scope(|scope| drop(scope.spawn(|| condition.notify_one())));
    assert!(condition.wait(lock.lock().unwrap()).is_ok()); // missed_signal
}

#[test]
fn silent_sender() {
    let (_sender, receiver) = mpsc::channel::<u8>();
    assert!(receiver.recv().is_ok()); // silent_sender
}

#[test]
fn join_of_a_library_thread() {
    assert!(spawn(std::thread::park).join().is_ok()); // join_of_a_library_thread
}

#[test]
fn leaked_guard_beside_a_ticker() {
    start_ticker();
    let state = Arc::new(Mutex::new(0));
    let shared = state.clone();
    let leak = move || std::mem::forget(shared.lock().unwrap()); // leaked_guard_beside_a_ticker
    spawn(leak).join().unwrap();
    assert_eq!(*state.lock().unwrap(), 0);
}

#[test]
fn endless_polling() {
    let is_done = AtomicBool::new(false);
    while !is_done.load(SeqCst) {
        sleep(Duration::from_millis(10)); // endless_polling
    }
}

#[test]
fn endless_spinning() {
    let is_done = AtomicBool::new(false);
    let is_waiting = || !is_done.load(SeqCst); // endless_spinning
    while is_waiting() {
        std::hint::spin_loop();
    }
}

#[test]
fn panic_of_a_worker() {
    let worker = spawn(|| Vec::<u8>::new()[0]); // panic_of_a_worker
    assert!(worker.join().is_ok());
}

#[test]
fn failure_after_an_intended_panic() {
    let outcome = spawn(|| panic!("as intended")).join();
    assert_eq!(outcome.map_or(1, |()| 0), 2); // failure_after_an_intended_panic
}

#[test]
fn returned_error() -> Result<(), String> {
    Err("no such account".into())
}

#[test]
fn stack_overflow() {
    fn depth(level: u64) -> u64 {
        if std::hint::black_box(level) == u64::MAX { 0 } else { 1 + depth(level + 1) }
    }
    assert_eq!(depth(0), 0);
}

#[test]
fn rare_race_after_equal_sleeps() {
    let count = AtomicU32::new(0);
    let increment = || {
        sleep(Duration::from_secs(1));
        count.store(count.load(SeqCst) + 1, SeqCst);
    };
    scope(|scope| (0..2).for_each(|_| drop(scope.spawn(increment))));
    assert_eq!(count.into_inner(), 2); // rare_race_after_equal_sleeps
}

#[test]
fn rare_failure_despite_a_yield() {
    let count = AtomicU32::new(0);
    scope(|scope| {
        scope.spawn(|| count.store(1, SeqCst));
        std::thread::yield_now();
        assert_eq!(count.load(SeqCst), 1); // rare_failure_despite_a_yield
    });
}

#[test]
fn rare_race_after_a_long_lead() {
    let (count, is_open) = (AtomicU32::new(0), AtomicBool::new(false));
    scope(|scope| {
        scope.spawn(|| assert!(!is_open.load(SeqCst))); // rare_race_after_a_long_lead
        (0..500).for_each(|_| _ = count.fetch_add(1, SeqCst));
        is_open.store(true, SeqCst);
        is_open.store(false, SeqCst);
    });
}

/// The test has released the lock twice, so only the other thread holds it.
#[test]
fn reader_that_never_leaves() {
    static LOCK: std::sync::RwLock<()> = std::sync::RwLock::new(());
    drop(LOCK.write());
    drop(LOCK.read());
    std::thread::spawn(|| std::mem::forget(LOCK.read())).join().unwrap(); // reader_that_never_leaves
    assert!(LOCK.write().is_ok());
}

/// The lock is replaced while the thread that acquired it is blocked.
#[test]
fn wait_of_a_former_holder() {
    let (mut lock, (sender, receiver)) = (Box::new(Mutex::new(())), std::sync::mpsc::channel::<()>());
    std::mem::forget((lock.lock(), sender));
    std::thread::spawn(move || {
        std::thread::sleep(Duration::from_secs(1));
        *lock = Mutex::new(());
        drop(lock.lock());
    });
    assert!(receiver.recv().is_ok()); // wait_of_a_former_holder
}

#[test]
fn limited_endless_counting() {
    let count = Mutex::new(0_u64);
    loop {
        *count.lock().unwrap() += 1;
    }
}

#[test]
fn limited_quick_test() {
    assert!(std::thread::spawn(|| ()).join().is_ok());
}
