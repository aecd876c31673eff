//! Tests the in-process watchdog. It must report a deadlock on stderr while the program keeps running, and must not
//! report an ordinary wait.

use std::sync::{Arc, Barrier};
use std::time::Duration;

use peerscope::sync::Mutex;
use peerscope::{Peer, thread};
use peerscope_format::vocabulary::Kind;

use crate::common::{Stage, eventually, marked, until_recorded_times};

#[test]
fn a_deadlock_is_reported_with_names_and_lines() {
    let stage = Stage::new(|| {
        let locks = Arc::new((Mutex::new(()), Mutex::named("other", ()))); // line: locks
        let both_hold = Arc::new(Barrier::new(2));
        for number in [0, 1_u64] {
            let (locks, both_hold) = (Arc::clone(&locks), Arc::clone(&both_hold));
            let take = move || {
                let _in = Peer::new(number).enter();
                let (first, second) = if number == 0 { (&locks.0, &locks.1) } else { (&locks.1, &locks.0) };
                let _first = first.lock().expect("nobody panics"); // line: first
                both_hold.wait();
                drop(second.lock().expect("nobody panics")); // line: second
            };
            thread::Builder::new().name(format!("taker-{number}")).spawn(take).expect("a thread");
        }
        // Wait for both, or the watchdog could report before the second thread has started to wait.
        until_recorded_times(Kind::LockWait, 2);
        let watchdog = peerscope::watchdog(Duration::from_millis(20));
        eventually("that is told", || (watchdog.reports() > 0).then_some(()));
    });
    let ended = stage.run_ok();
    let report = &ended.stderr;
    assert!(report.contains("waited for 20ms and cannot make progress ---\n"), "{report}");
    assert!(report.contains("  task `taker-0` (2) of peer 0 waits for lock `other`"), "{report}");
    assert!(report.contains(&format!("waits for lock `Mutex<()> at {}`", marked(file!(), "locks"))), "{report}");
    assert!(report.contains(", held by task `taker-1` (3) of peer 1\n"), "{report}");
    for mark in ["first", "second"] {
        assert!(report.contains(&format!(" at {}\n", marked(file!(), mark))), "{report}");
    }
}

#[test]
fn a_watchdog_that_is_dropped_or_has_no_trace_prints_nothing() {
    let stage = Stage::new(|| {
        let lock = Arc::new(Mutex::new(()));
        let held = lock.lock().expect("nobody panics");
        let watchdog = peerscope::watchdog(Duration::from_millis(1));
        drop(watchdog);
        let waits = Arc::clone(&lock);
        let waiter = thread::spawn(move || drop(waits.lock().expect("nobody panics")));
        drop(held);
        waiter.join().expect("it ends");
    });
    assert_eq!(stage.run().stderr, "");
    let stage = Stage::new(|| {
        let watchdog = peerscope::watchdog(Duration::from_millis(1));
        assert_eq!(watchdog.reports(), 0);
    });
    assert_eq!(stage.untraced().run().stderr, "");
}
