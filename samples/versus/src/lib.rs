//! The bugs that shuttle uses as its examples, for `std` or, with the feature `shuttle`, for shuttle's primitives.
//!
//! `long_lead`, `check_then_use` and `lock_order` are figures 5, 1b and 1c of Burckhardt et al., ASPLOS 2010. The bounded
//! buffer is Tom Cargill's.

#![cfg(test)]

#[cfg(not(feature = "shuttle"))]
use std as library;

use library::sync::atomic::{AtomicU32, Ordering::SeqCst};
use library::sync::{Condvar, Mutex};
#[cfg(feature = "shuttle")]
use shuttle as library;

/// Runs each task on a thread of its own, with a shared state.
fn race<S: Default + Sync + 'static>(tasks: &'static [fn(&S)]) {
    let once = move || {
        let state = S::default();
        library::thread::scope(|scope| tasks.iter().for_each(|task| _ = scope.spawn(|| task(&state))));
    };
    #[cfg(feature = "shuttle")]
    match std::env::var("STRATEGY").as_deref() {
        Ok("pct") => shuttle::check_pct(once, 10_000, 3),
        _ => shuttle::check_random(once, 10_000),
    }
    #[cfg(not(feature = "shuttle"))]
    once();
}

/// Takes steps that affect no other thread.
fn work(steps: u32) {
    let own = AtomicU32::new(0);
    (0..steps).for_each(|step| own.store(step, SeqCst));
}

#[test]
fn early_write() {
    race::<Mutex<bool>>(&[|flag| assert!(!*flag.lock().unwrap()), |flag| *flag.lock().unwrap() = true]);
}

#[test]
fn long_lead() {
    race::<Mutex<bool>>(&[
        |flag| assert!(!*flag.lock().unwrap()),
        |flag| {
            work(20);
            *flag.lock().unwrap() = true;
        },
    ]);
}

#[test]
fn check_then_use() {
    race::<Mutex<bool>>(&[
        |is_freed| {
            work(5);
            *is_freed.lock().unwrap() = true;
            work(4);
        },
        |is_freed| {
            work(4);
            if !*is_freed.lock().unwrap() {
                assert!(!*is_freed.lock().unwrap());
            }
            work(4);
        },
    ]);
}

#[test]
fn lock_order() {
    fn nested(outer: &Mutex<()>, inner: &Mutex<()>) {
        work(4);
        let _outer = outer.lock().unwrap();
        work(4);
        let _inner = inner.lock().unwrap();
        work(4);
    }
    race::<[Mutex<()>; 2]>(&[|[a, b]| nested(a, b), |[a, b]| nested(b, a)]);
}

/// One slot, two readers and a writer. A reader's notification can wake the other reader instead of the writer.
#[test]
fn bounded_buffer() {
    fn set((slot, changed): &(Mutex<bool>, Condvar), is_full: bool, times: u32) {
        for _ in 0..times {
            let mut slot = changed.wait_while(slot.lock().unwrap(), |was_full| *was_full == is_full).unwrap();
            *slot = is_full;
            changed.notify_one();
        }
    }
    race(&[|buffer| set(buffer, false, 5), |buffer| set(buffer, false, 5), |buffer| set(buffer, true, 10)]);
}
