//! Tests that the prediction of lock-order deadlocks finds exactly the cycles that an exhaustive search finds, on
//! random programs.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::Body;
use peerscope_trace::model::Trace;
use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::TestRunner;

use super::predicted;
use super::reference::Small;
use crate::finding::Finding;
use crate::test_support::campaign_size;
use crate::test_support::program::{crossing_programs, run_scheduled, schedules};
use crate::testing::trace_from_jsonl;

/// The locks that the tasks of a finding take.
fn locks(trace: &Trace, finding: &Finding) -> BTreeSet<String> {
    let lock = |event| match trace.event(event).body() {
        Body::LockWait(body) => body.lock,
        Body::LockAcquire(body) => body.lock,
        _ => None,
    };
    finding.witnesses.iter().filter_map(|witness| Some(lock(witness.event)?.to_string())).collect()
}

#[test]
fn it_finds_each_cycle_that_this_order_has() {
    /// The most reorderings to try for one program.
    const MOST: usize = 20_000;
    let mut runner = TestRunner::deterministic();
    let (mut programs, mut cycles) = (0, 0);
    while programs < campaign_size(400) {
        let new = (crossing_programs(), schedules()).new_tree(&mut runner);
        let (program, schedule) = new.expect("there are programs").current();
        let run = run_scheduled(&program, &schedule);
        let trace = trace_from_jsonl(&run.jsonl);
        let small = Small::new(&trace);
        // Other detectors report deadlocks that did occur.
        if !run.blocked.is_empty() || small.choices() > MOST {
            continue;
        }
        programs += 1;
        let found: BTreeSet<BTreeSet<String>> =
            predicted("lock-order-inversion", &trace).iter().map(|finding| locks(&trace, finding)).collect();
        let all = small.in_this_order(Small::cycles);
        // A cycle is not reported if a shorter one uses a subset of its locks.
        let is_least =
            |cycle: &&BTreeSet<String>| !all.iter().any(|other| other.len() < cycle.len() && other.is_subset(cycle));
        assert_eq!(found, all.iter().filter(is_least).cloned().collect(), "in\n{}", run.jsonl);
        cycles += found.len();
    }
    println!("{cycles} cycles in {programs} programs");
    assert!(cycles > campaign_size(100) as usize, "only {cycles} cycles: that proves little");
}
