//! A test helper for the detectors of Raft-based services. It builds variants of a detector's example trace.

use crate::detect::detector::Thresholds;
use crate::detect::registry;
use crate::facts::Facts;
use crate::testing::trace_from_jsonl;
use crate::testing::verdict::check;

/// Checks a detector's example without the lines that contain one of `removed`, and with `replaced` texts.
pub(super) fn variant(detector: &str, removed: &[&str], replaced: &[(&str, &str)], verdict: &str) {
    check(&format!("{}\n\n{verdict}", events(detector, removed, replaced)));
}

fn events(detector: &str, removed: &[&str], replaced: &[(&str, &str)]) -> String {
    let example = registry::find(detector).unwrap().explain.trace;
    let events = example.lines().filter(|line| line.starts_with('{') && !removed.iter().any(|it| line.contains(it)));
    let mut events = events.collect::<Vec<_>>().join("\n");
    for (old, new) in replaced {
        assert!(events.contains(old), "{old}");
        events = events.replace(old, new);
    }
    events
}

pub(super) const PASSES: (&str, &str) = (r#""verdict":"fail""#, r#""verdict":"pass""#);

/// Returns the advice of the first finding in such a variant.
fn advice(detector: &str, removed: &[&str], replaced: &[(&str, &str)]) -> String {
    let trace = trace_from_jsonl(&events(detector, removed, replaced));
    let run = registry::find(detector).unwrap().run;
    run(&Facts::new(&trace, &[]), &Thresholds::default()).findings.remove(0).fix.to_string()
}

#[test]
fn advice_needs_its_premise() {
    assert!(advice("replica-divergence", &[], &[]).starts_with("sort the keys"));
    assert_eq!(advice("replica-divergence", &[r#""service":"range""#], &[]), "");

    let dropped = (r#""outcome":"ok","src":"client.go:30""#, r#""outcome":"dropped","src":"client.go:30""#);
    assert!(advice("reply-contradicts-execution", &[], &[]).starts_with("before replying, check"));
    assert_eq!(advice("reply-contradicts-execution", &[], &[dropped]), "");

    assert!(advice("request-executed-twice", &[], &[]).contains("when applying an entry, skip it"));
    assert!(advice("wrong-operation-executed", &[], &[]).starts_with("set the command's `Kind`"));
    assert!(advice("state-not-restored", &[], &[]).ends_with("assign it when restoring"));
}
