//! Correct tests that need the simulator: they are slow in real time, or print values that depend on its seed.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, mpsc};
use std::thread::{scope, sleep, spawn};
use std::time::{Duration, Instant, SystemTime};

const HOUR: Duration = Duration::from_secs(3600);

#[test]
fn a_day_passes() {
    let (start, (sender, receiver)) = (Instant::now(), mpsc::channel());
    spawn(move || {
        for hour in 0..24 {
            sleep(HOUR);
            sender.send(hour).unwrap();
        }
    });
    assert_eq!(std::iter::from_fn(|| receiver.recv_timeout(2 * HOUR).ok()).count(), 24);
    assert_eq!(start.elapsed().as_secs(), 86_400);
}

#[test]
fn spinning_does_not_stop_the_clock() {
    let is_ready = AtomicBool::new(false);
    scope(|scope| {
        scope.spawn(|| {
            sleep(Duration::from_millis(20));
            is_ready.store(true, Ordering::SeqCst);
        });
        while !is_ready.load(Ordering::SeqCst) {
            std::hint::spin_loop();
        }
    });
    assert!(is_ready.into_inner());
}

#[test]
fn choices() {
    let (order, is_verbose) = (Mutex::new(Vec::new()), std::env::var_os("FLAKY_VERBOSE").is_some());
    let work = |id| {
        for round in 0..500 {
            if is_verbose {
                println!("worker {id} begins round {round}");
            }
            order.lock().unwrap().push(id);
        }
    };
    scope(|scope| (0..4).for_each(|id| drop(scope.spawn(move || work(id)))));
    let mut order = order.into_inner().unwrap();
    assert_eq!(order.len(), 2000);
    order.dedup();
    // SAFETY: it only reads a register.
    let ticks = unsafe { std::arch::x86_64::_rdtsc() };
    let (hashed, addresses) = (HashSet::<u8>::from_iter(0..20), (&raw const ticks, order.as_ptr()));
    println!("choices: {order:?} {hashed:?} {:?} {ticks} {addresses:?}", SystemTime::now());
}

/// Only an injected delay can make this test fail, which must not count as a failure.
#[test]
fn a_reply_comes_in_time() {
    let (state, (sender, receiver)) = (Mutex::new(1), mpsc::channel());
    scope(|scope| {
        scope.spawn(|| sender.send(*state.lock().unwrap()));
        sleep(Duration::from_millis(10));
        assert_eq!(receiver.try_recv(), Ok(1));
    });
}

/// The same, with the assertion in another thread.
#[test]
fn a_reply_comes_late_enough() {
    let (state, (sender, receiver)) = (&Mutex::new(1), mpsc::channel());
    scope(|scope| {
        scope.spawn(move || {
            drop(state.lock());
            assert!(receiver.try_recv().is_err());
            assert_eq!(receiver.recv(), Ok(1));
        });
        sleep(Duration::from_millis(10));
        sender.send(*state.lock().unwrap()).unwrap();
    });
}

#[test]
fn the_counter_is_calibrated_with_few_readings() {
    // SAFETY: it only reads a register.
    let read = || (Instant::now(), unsafe { std::arch::x86_64::_rdtsc() });
    let rate = || {
        let (begin, first) = read();
        let mut readings = std::iter::repeat_with(read).take(1000);
        let (end, last) = readings.find(|(now, _)| *now - begin > Duration::from_millis(10)).unwrap();
        (last - first) as f64 / (end - begin).as_secs_f64()
    };
    assert!((rate() / rate() - 1.0).abs() < 1e-5);
}
