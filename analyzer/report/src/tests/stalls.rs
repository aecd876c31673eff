//! Tests that a stall blames no line of its round trips.

use peerscope_detect::detect::registry;
use peerscope_detect::facts::Facts;
use peerscope_trace::testing::trace_from_jsonl;

use crate::report::{self, Options};

#[test]
fn a_stall_has_steps_with_lines_but_no_line_of_its_own() {
    for detector in ["commit-stalled", "apply-stalled", "higher-term-ignored", "votes-without-leader"] {
        let (events, _) = registry::find(detector).unwrap().explain.trace.split_once("\n\n").unwrap();
        let with_line = |event: &str| {
            if event.contains(r#""src""#) {
                event.into()
            } else {
                event.replace(r#""kind""#, r#""src":"a.go:1","kind""#)
            }
        };
        let trace = trace_from_jsonl(&Vec::<String>::from_iter(events.lines().map(with_line)).join("\n"));
        let report = report::check_facts(&Facts::new(&trace, &[]), &Options::default());
        let stall = report.findings.iter().find(|finding| finding.detector == detector).unwrap();
        assert!(stall.witnesses.iter().any(|witness| witness.src.is_some()), "{detector}");
        assert_eq!(stall.src(), None, "{detector}");
    }
}
