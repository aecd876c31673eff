//! Tests the tracked atomics of the `atomic` feature. Each access must be recorded with its memory ordering and value,
//! and a spin loop's repeated reads must be recorded only once.

#![cfg(all(feature = "record", feature = "tracing", unix))]

#[allow(dead_code, unused_imports, reason = "the scenarios of the other test binaries use the rest")]
#[path = "common/mod.rs"]
mod common;

use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release};

use peerscope::sync::atomic::{AtomicBool, AtomicI32};
use peerscope::thread;

use common::{marked, recorded};

#[test]
fn each_access_records_its_ordering_and_value() {
    let trace = recorded(|| {
        let votes = AtomicI32::named("votes", 1);
        votes.store(-2, Release); // line: stored
        assert_eq!(votes.fetch_add(5, AcqRel), -2);
        assert_eq!(votes.compare_exchange(7, 8, AcqRel, Relaxed), Err(3));
    });
    let accesses: Vec<_> = trace.of_topic("var").iter().map(|event| event.says()).collect();
    assert_eq!(
        accesses,
        [
            "var.write var=1 name=votes value=-2 atomic=release",
            "var.read var=1 value=-2 atomic=acqrel",
            "var.write var=1 value=3 atomic=acqrel",
            "var.read var=1 value=3 atomic=relaxed",
        ]
    );
    assert_eq!(trace.of_topic("var")[0].src(), marked(file!(), "stored"));
}

#[test]
fn a_spin_loop_records_a_repeated_read_once() {
    let trace = recorded(|| {
        static READY: AtomicBool = AtomicBool::new(false);
        let spinner = thread::spawn(|| {
            while !READY.load(Acquire) {
                thread::yield_now();
            }
        });
        while !READY.load(Relaxed) {
            READY.store(true, Release);
        }
        spinner.join().expect("it ends well");
    });
    let mut reads: Vec<_> = trace.story(trace.children()[0], &["var"]).into_iter().map(|(says, _)| says).collect();
    // A read may or may not precede the other thread's write, so ignore those that saw `false`.
    reads.retain(|line| !line.contains("value=false"));
    assert_eq!(reads.len(), 1, "{reads:?}");
    assert!(reads[0].ends_with("value=true atomic=acquire"), "{reads:?}");
}

#[test]
fn a_read_after_a_write_is_recorded_again() {
    let trace = recorded(|| {
        let busy = AtomicBool::named("busy", false);
        for _ in 0..2 {
            assert!(!busy.swap(true, Acquire));
            busy.store(false, Release);
        }
    });
    let lines: Vec<_> = trace.of_topic("var").iter().map(|event| event.says()).collect();
    let round = [
        "var.read var=1 value=false atomic=acquire",
        "var.write var=1 value=true atomic=acquire",
        "var.write var=1 value=false atomic=release",
    ];
    assert_eq!(lines[1..], [&round[1..], &round[..]].concat());
}
