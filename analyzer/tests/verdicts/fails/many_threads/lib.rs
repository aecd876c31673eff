//! A lost update that nearly every simulated run shows.

use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

#[test]
fn counts() {
    let total = AtomicU32::new(0);
    let start = std::sync::Barrier::new(4);
    std::thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| {
                start.wait();
                (0..200).for_each(|_| add(&total));
            });
        }
    });
    assert_eq!(total.into_inner(), 800);
}

pub fn add(total: &AtomicU32) {
    total.store(total.load(SeqCst) + 1, SeqCst);
}
