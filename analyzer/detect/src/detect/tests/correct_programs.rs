//! A property test against false positives: randomly generated correct programs must give no observed or predicted bug,
//! under any schedule.

use proptest::prelude::*;

use crate::detect::detector::Thresholds;
use crate::detect::run as run_detectors;
use crate::facts::Facts;
use crate::finding::Class;
use crate::test_support::program::{cases, correct_programs, run_scheduled, schedules};
use crate::testing::trace_from_jsonl;

proptest! {
    #![proptest_config(cases(1_000))]

    #[test]
    fn correct_programs_have_no_observed_or_predicted_bug(program in correct_programs(), schedule in schedules()) {
        let run = run_scheduled(&program, &schedule);
        prop_assert!(run.blocked.is_empty(), "that program can hang:\n{}", run.jsonl);
        let end = format!(r#"{{"ts":{},"task":0,"kind":"process.end","how":"exit 0"}}"#, run.jsonl.lines().count());
        let trace = trace_from_jsonl(&format!("{}{end}\n", run.jsonl));
        let verdict = run_detectors(&Facts::new(&trace, &[]), &Thresholds::predicting(), |_| true);
        for linked in &verdict.findings {
            prop_assert!(linked.finding.class == Class::Suspected, "{}\n{}", linked.finding.title, run.jsonl);
        }
        let is_checked = |detector: &str| verdict.clean.contains(&detector) || verdict.idle.iter().any(|(name, _)| *name == detector);
        for detector in ["data-race", "lock-order-inversion", "deadlock-cycle"] {
            prop_assert!(is_checked(detector), "{detector} has no result: {:?}", verdict.gaps);
        }
    }
}
