//! Tests whose result depends on one choice of the simulator, or on another test.

use std::collections::HashSet;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

#[test]
fn lease_is_held_halfway() {
    let end = Instant::now() + Duration::from_millis(10);
    thread::sleep(Duration::from_millis(5)); // the sleep
    assert!(Instant::now() < end); // the reading
}

#[test]
fn prints_its_choices() {
    let order = HashSet::<u32>::from_iter(0..12); // the keys
    let millisecond = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap().subsec_millis();
    println!("choices: {millisecond} {order:?}");
}

static VOLUME: AtomicU32 = AtomicU32::new(0);

fn play_at(volume: u32) -> u32 {
    VOLUME.store(volume, SeqCst);
    thread::sleep(Duration::from_millis(volume.into()));
    VOLUME.swap(0, SeqCst)
}

#[test]
fn volume_is_high() {
    assert_eq!(play_at(9), 9); // the high volume
}

#[test]
fn volume_is_reset() {
    play_at(1);
    assert_eq!(VOLUME.load(SeqCst), 0);
}

#[test]
fn calls_a_helper() {
    let account = flaky::Account::new(100);
    thread::scope(|scope| {
        scope.spawn(|| account.withdraw(10)); // the first caller
        account.withdraw(20); // the second caller
    });
}
