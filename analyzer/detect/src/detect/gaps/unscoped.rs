//! Adds a coverage gap for peers that the trace does not assign to a test, because they started on untracked threads.
//!
//! A detector that compares the peers of a cluster could otherwise mix peers of different tests, or miss part of a
//! cluster. Findings that may mix tests are removed.

use peerscope_format::header::{UNSCOPED_ONE_TEST, UNSCOPED_PEERS};
use peerscope_format::value::Value;

use crate::detect::detector::Detector;
use crate::detect::registry;
use crate::facts::Facts;
use crate::finding::{Gap, Outcome};

/// Adds the gap to a detector that checks whole clusters, and removes the findings that may combine different tests.
pub(crate) fn apply(facts: &Facts<'_>, detector: &Detector, outcome: &mut Outcome) {
    let trace = facts.trace();
    let marks: Vec<_> = trace.sources().iter().filter_map(|source| source.header.meta(UNSCOPED_PEERS)).collect();
    let checks_clusters = || detector.matches("raft") || detector.matches(registry::NOT_LINEARIZABLE);
    if marks.is_empty() || !checks_clusters() || outcome.findings.is_empty() && (detector.idle)(facts).is_some() {
        return;
    }
    let (unscoped, scoped): (Vec<_>, Vec<_>) =
        trace.peers().ids().partition(|peer| trace.peers().scope(*peer).test.is_none());
    let may_mix_tests = marks.iter().any(|mark| **mark != Value::from(UNSCOPED_ONE_TEST));
    if unscoped.is_empty() || !may_mix_tests && scoped.is_empty() {
        return;
    }
    if may_mix_tests {
        outcome.findings.retain(|finding| trace.event(finding.key_event).test().is_some());
    }
    let gap = Gap::of(unscoped, "peers were started on untracked threads, so their test is unknown");
    outcome
        .gaps
        .push(gap.advise("spawn these threads with `peerscope::thread`, or create each `Peer` on the test's thread"));
}

#[cfg(test)]
mod tests {
    use crate::test_support::fixture::{END, detect_all};
    use crate::testing::trace_from_jsonl;

    #[test]
    fn leaders_are_compared_only_within_one_known_test() {
        let test = r#""test":"a","#;
        for (mark, first, second, expected) in [
            ("one-test", "", "", (true, false)),
            ("unknown", "", "", (false, true)),
            ("one-test", test, "", (false, true)),
            ("unknown", test, test, (true, false)),
        ] {
            let trace = trace_from_jsonl(&format!(
                r#"{{"peerscope":1,"unit":"ns","meta":{{"unscoped_peers":"{mark}"}}}}
                {{"ts":1,{first}"peer":0,"term":1,"kind":"role","role":"leader"}}
                {{"ts":2,{second}"peer":1,"term":1,"kind":"role","role":"leader"}}
                {END}"#
            ));
            let verdict = detect_all(&trace, &[]);
            let found = verdict.findings.iter().any(|finding| finding.detector == "two-leaders-in-term");
            let has_gap = verdict.gaps.iter().any(|(name, _)| *name == "two-leaders-in-term");
            assert_eq!((found, has_gap), expected, "{mark} {first} {second}");
        }
    }
}
