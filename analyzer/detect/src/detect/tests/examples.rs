//! Tests that each detector finds its bug in the example trace that `peerscope explain` shows, and reports the findings
//! listed there.

use crate::detect::detector::Thresholds;
use crate::detect::registry::{self, DETECTORS};
use crate::facts::Facts;
use crate::testing::trace_from_jsonl;
use crate::testing::verdict::check;

#[test]
fn each_detector_finds_something_in_its_example() {
    for detector in DETECTORS {
        let finds = |line: &str| {
            let mut words = line.split([' ', ':']);
            matches!(words.next(), Some("error" | "warning" | "info")) && words.next() == Some(detector.name)
        };
        assert!(detector.explain.trace.lines().any(finds), "{}: its example expects no finding", detector.name);
        check(detector.explain.trace);
    }
}

#[test]
fn a_finding_about_entries_has_their_indexes() {
    let cases: [(&str, &[u64]); 10] = [
        ("apply-divergence", &[4]),
        ("apply-gap", &[4, 2]),
        ("commit-beyond-log", &[5, 3]),
        ("commit-without-quorum", &[1]),
        ("committed-entry-lost", &[3]),
        ("leader-misses-committed-entry", &[2]),
        ("vote-for-stale-log", &[2, 9]),
        ("replica-divergence", &[5]),
        ("snapshot-regression", &[50, 60]),
        ("double-vote", &[]),
    ];
    for (name, expected) in cases {
        let example = registry::find(name).unwrap().explain.trace;
        let events = Vec::from_iter(example.lines().filter(|line| line.starts_with('{')));
        let trace = trace_from_jsonl(&events.join("\n"));
        let verdict = crate::detect::run(&Facts::new(&trace, &[]), &Thresholds::default(), |it| it.name == name);
        assert_eq!(verdict.findings[0].finding.indexes, expected, "{name}");
    }
}
