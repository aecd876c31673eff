//! Property tests of the detectors on correct Raft runs, with crashes, snapshots and changes of members, whose traces
//! have torn lines.

use proptest::prelude::*;
use proptest::sample::Index;

use crate::finding::Severity;
use crate::test_support::fixture::detect_all;
use crate::test_support::program::cases;
use crate::test_support::raft;
use crate::testing::trace_and_problems;

fn kind(line: &str) -> Option<&str> {
    line.split_once(r#""kind":""#)?.1.split('"').next()
}

proptest! {
    #![proptest_config(cases(300))]

    /// Each tear is of one kind, so that rare kinds are torn as often as frequent ones.
    #[test]
    fn torn_lines_give_no_error(seed in any::<u16>(), tears in prop::collection::vec(any::<(Index, Index)>(), 1..12)) {
        let jsonl = raft::run(seed.into(), None).jsonl;
        let mut lines: Vec<&str> = jsonl.lines().collect();
        for (of_kinds, of_lines) in tears {
            let mut kinds: Vec<_> = lines.iter().copied().filter_map(kind).collect();
            kinds.sort_unstable();
            kinds.dedup();
            let wanted = Some(*of_kinds.get(&kinds));
            let places: Vec<_> = (0..lines.len()).filter(|at| kind(lines[*at]) == wanted).collect();
            lines[*of_lines.get(&places)] = r#"{"ts":"#;
        }
        let (trace, problems) = trace_and_problems(&[&lines.join("\n")]);
        let findings = detect_all(&trace, &problems).findings.into_iter();
        let errors = findings.filter(|found| found.finding.severity() == Severity::Error);
        let errors: Vec<_> = errors.map(|found| format!("{}: {}", found.detector, found.finding.title)).collect();
        prop_assert_eq!(errors, [""; 0]);
    }
}
