//! Each test fails by a panic that later ones could hide. With the feature `recorded`, they also use the recorder.

use std::sync::Mutex;
use std::thread::{sleep, spawn};
use std::time::Duration;

static STATE: Mutex<u8> = Mutex::new(0);

struct Cleanup;

impl Drop for Cleanup {
    fn drop(&mut self) {
        drop(STATE.lock().unwrap());
    }
}

fn start_recorder() {
    #[cfg(feature = "recorded")]
    peerscope::dprintf!("begins");
}

fn poison() {
    let state = STATE.lock().unwrap();
    assert!(*state > 0, "the state is empty"); // first
}

fn poison_and_clean_up() {
    let _cleanup = Cleanup;
    poison();
}

#[test]
fn poisoned_by_a_thread() {
    start_recorder();
    let _ = spawn(poison).join();
    drop(Cleanup);
}

#[test]
fn poisoned_before_the_recorder_starts() {
    spawn(poison);
    sleep(Duration::from_secs(1));
    start_recorder();
    drop(Cleanup);
}

#[test]
fn poisoned_and_then_aborted() {
    start_recorder();
    let _ = spawn(poison).join();
    poison_and_clean_up();
}

#[test]
fn aborted_by_a_destructor() {
    start_recorder();
    assert!(std::panic::catch_unwind(|| panic!("as intended")).is_err());
    poison_and_clean_up();
}

#[test]
fn aborted_on_a_thread() {
    start_recorder();
    spawn(poison_and_clean_up).join().unwrap();
}
