//! Tests that a check of a trace can be cancelled between any two steps. It must then start no more work and return no
//! verdict.

use std::sync::atomic::{AtomicUsize, Ordering};

use crate::detect::registry::{DETECTORS, Thresholds};
use crate::detect::run_unless;
use crate::facts::Facts;
use crate::testing::trace_from_jsonl;

#[test]
fn a_stopped_run_starts_nothing_more_and_has_no_verdict() {
    let trace = trace_from_jsonl(r#"{"ts":1,"peer":0,"kind":"log","msg":"x"}"#);
    let facts = Facts::new(&trace, &[]);
    let asked = AtomicUsize::new(0);
    let all = run_unless(&facts, &Thresholds::default(), |_| true, &|| {
        asked.fetch_add(1, Ordering::Relaxed);
        false
    });
    assert!(all.is_some_and(|verdict| verdict.idle.len() + verdict.clean.len() + verdict.gaps.len() > 0));
    let steps = asked.load(Ordering::Relaxed);
    assert!(steps > DETECTORS.len(), "asked {steps} times: before each fact and each detector");
    for last in 0..steps {
        let asked = AtomicUsize::new(0);
        let stops = || asked.fetch_add(1, Ordering::Relaxed) >= last;
        assert!(run_unless(&facts, &Thresholds::default(), |_| true, &stops).is_none(), "stopped after {last}");
    }
}
