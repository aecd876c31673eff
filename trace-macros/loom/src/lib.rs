//! Model-checks, with loom, the memory orderings by which the recorder publishes data to concurrent readers of a trace
//! file.
//!
//! ```text
//! cargo test --manifest-path trace-macros/loom/Cargo.toml
//! ```
//!
//! # What is real and what is modeled
//! `protocol.rs` is the recorder's own file, compiled against loom's atomics instead of `std`'s, so the orderings that
//! are checked are the ones that run. The parts that loom cannot run are reduced to what matters for ordering:
//! - **The bytes of the mapped file** are loom cells, one per record. Loom fails if one is read while it may be
//!   written. The bytes of a *pin* (a reusable cell for one record) are atomics, as in the recorder, because a reader
//!   may see them half written.
//! - **A reader** uses the `read` system call, so the loads within one call are unordered. The models' readers
//!   therefore use *relaxed* loads, with a fence between calls ([`pins::Look`]), which is weaker than what any kernel
//!   provides. Where a reader reads a flag and then the data behind it in two calls, the model uses an equivalent
//!   *acquire* load.
//! - **The locks** of the chunk pool and the definitions are loom mutexes around the same steps.
//!
//! # What the tests show
//! Each model holds in every interleaving, and for every value that the C11 memory model allows a load to return. For
//! each ordering in `protocol.rs`, some model fails without it. So the orderings are both sufficient and necessary.
#![cfg(test)]

mod atomics;
mod models;
mod pins;
#[path = "../../src/recording/recorder/protocol.rs"]
mod protocol;

use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;

/// A program of two or three threads, which loom runs in every possible interleaving.
type Model = (&'static str, fn());

const MODELS: &[Model] = &[
    ("a reader sees whole records", models::append),
    ("a chunk goes on with another thread", models::hand_over),
    ("a sealed chunk has its sum", models::seal),
    ("a chunk with a mark has a head", models::begin),
    ("a record's definition is there", models::define),
    ("a pin is one record", pins::refill),
    ("a hold is taken away by another thread", pins::take_away),
    ("a slot is another task's", pins::another_owner),
    ("a forked child knows a pin that was", pins::fork),
];

/// Returns whether the model holds with the ordering on line `weakened` of `protocol.rs` made *relaxed*, and the
/// orderings that it executed. It runs on its own thread, because a failure in loom leaves the thread unusable.
fn try_out(model: fn(), weakened: Option<u32>) -> (bool, BTreeSet<u32>) {
    let work = move || {
        weakened.into_iter().for_each(atomics::weaken);
        let holds = std::panic::catch_unwind(AssertUnwindSafe(|| loom::model(model))).is_ok();
        (holds, atomics::met())
    };
    std::thread::spawn(work).join().unwrap_or_default()
}

#[test]
fn every_model_holds() {
    for (name, model) in MODELS {
        let begin = std::time::Instant::now();
        assert!(try_out(*model, None).0, "{name}");
        println!("{name}: in all of its ways, {:.1} s", begin.elapsed().as_secs_f64());
    }
}

#[test]
fn every_order_is_needed() {
    let met: BTreeSet<u32> = MODELS.iter().flat_map(|(_, model)| try_out(*model, None).1).collect();
    let source = include_str!("../../src/recording/recorder/protocol.rs");
    let asks = |line: &str| line.contains("Ordering::") && !line.contains("Relaxed") && !line.starts_with("use");
    let asked: BTreeSet<u32> = (1..).zip(source.lines()).filter(|(_, line)| asks(line)).map(|(at, _)| at).collect();
    assert_eq!(met, asked, "the models cover every ordering in protocol.rs");
    for line in asked {
        let fails = |model: &&Model| !try_out(model.1, Some(line)).0;
        let noticed: Vec<_> = MODELS.iter().filter(fails).map(|(name, _)| *name).collect();
        println!("protocol.rs:{line} taken for relaxed: {noticed:?} fail");
        assert!(!noticed.is_empty(), "no model notices that line {line} is relaxed");
    }
}

#[test]
fn two_looks_at_a_pin_are_not_enough() {
    assert!(!try_out(pins::seen_twice, None).0);
}
