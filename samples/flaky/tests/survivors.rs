//! Tests that pass although a thread panics. With the feature `recorded`, they also use the recorder.

use std::panic::catch_unwind;
use std::sync::mpsc;
use std::thread::{sleep, spawn};
use std::time::Duration;

fn log() {
    #[cfg(feature = "recorded")]
    peerscope::dprintf!("a line");
}

/// Logs while its thread unwinds, which must not pass for a sign of life.
struct Farewell;

impl Drop for Farewell {
    fn drop(&mut self) {
        log();
    }
}

#[test]
fn a_thread_dies() {
    log();
    let thread = spawn(|| {
        let _farewell = Farewell;
        panic!("the thread dies"); // dies
    });
    while !thread.is_finished() {
        sleep(Duration::from_millis(1));
    }
    // A join would receive the panic. The recorder cannot see one, and there it waits until the thread's end is recorded.
    #[cfg(feature = "recorded")]
    drop(thread.join());
}

#[test]
fn a_thread_catches_its_panic() {
    log();
    let work = || {
        assert!(catch_unwind(|| panic!("caught")).is_err());
        log();
    };
    spawn(work).join().unwrap();
}

#[test]
fn a_panic_is_received_after_its_thread_has_ended() {
    #[cfg(feature = "recorded")]
    use peerscope::thread::spawn;
    let (sender, receiver) = mpsc::channel::<()>();
    let thread = spawn(move || {
        let _sender = sender;
        panic!("received");
    });
    assert!(receiver.recv().is_err());
    sleep(Duration::from_millis(1));
    assert!(thread.join().is_err());
}

#[test]
#[should_panic(expected = "expected")]
fn a_panic_is_expected() {
    #[cfg(feature = "recorded")]
    let _test = peerscope::Test::begin("a_panic_is_expected");
    panic!("expected");
}
