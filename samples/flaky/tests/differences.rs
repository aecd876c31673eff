//! Correct tests that a simulation would fail, because it differs from `cargo test`.

use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

#[test]
fn computing_takes_time() {
    let start = Instant::now();
    (0..1_000_000).for_each(|number| _ = black_box(number));
    assert!(start.elapsed() > Duration::from_micros(10)); // computing_takes_time
}

#[test]
fn computing_can_be_cancelled() {
    let is_cancelled = AtomicBool::new(false);
    assert!((0..31_000_000).all(|_| !is_cancelled.load(Relaxed)));
}
