//! How long a comparison searches for what is left of a rare failure.

use peerscope_explore::change::Change;
use peerscope_explore::scenario::TEST;

use super::{TIME, compare, comparison, passes, race};
use crate::fake::{Circumstances, Fake, FakeTest};
use crate::judge::fix;
use crate::saved::{Examination, Saved};

/// Fails in one of twelve runs, whatever they inject.
fn rare(now: &Circumstances) -> Option<u32> {
    now.seed?.is_multiple_of(12).then_some(10)
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_rare_failure_gets_ten_times_the_runs_that_found_it() {
    let old = [FakeTest::new("A", rare)];
    let (evidence, _) = compare(&old, &[FakeTest::new("A", passes)], &[]);
    let remainder = fix::gone(&evidence).next().unwrap().observed.remainder.as_ref().unwrap();
    assert_eq!((remainder.runs, remainder.rarer_than()), (120, Some(40)));
    assert!(evidence.notes.is_empty(), "{:?}", evidence.notes);

    // No earlier step gets as far as this seed.
    let rarer = FakeTest::new("A", |now| (now.seed == Some(410)).then_some(10));
    let (evidence, failure) = compare(&old, &[rarer], &[]);
    assert_eq!(failure, Some(("test-failed at a_test.go:10".into(), true)));
    assert!(fix::gone(&evidence).next().is_none());
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_search_that_is_too_short_for_a_rare_failure_says_so() {
    let old = [FakeTest::new("A", race)];
    let new = [FakeTest::new("A", passes)];
    let (common, _) = compare(&old, &new, &[]);
    assert_eq!((common.suite_runs, common.notes.len()), (100, 0));

    let mut saved = Saved::new(String::new(), common.known[0].saved.clone(), None);
    saved.runs_to_find = 500;
    let (evidence, _) = compare(&old, &new, &[saved]);
    assert!(fix::gone(&evidence).next().is_some());
    assert!(evidence.notes[0].starts_with("the search of A had 200 of the 5000 runs"), "{:?}", evidence.notes);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_rare_failure_of_a_scenario_gets_new_scenarios_of_the_same_parts() {
    fn has(now: &Circumstances, action: &str) -> bool {
        now.steps.iter().any(|step| step == action)
    }
    let old = [FakeTest::new(TEST, |now| has(now, "one-way").then_some(10))];
    let (found, _) = compare(&old, &old, &[]);
    let mut saved = Saved::new(String::new(), found.known[0].saved.clone(), None);
    saved.runs_to_find = 10;

    // This solution does not persist yet, and the failure has no crash.
    let mut new = Fake::new(&[FakeTest::new(TEST, |now| has(now, "crash").then_some(20))]);
    new.keeps_scenarios_apart = true;
    let directory = tempfile::tempdir().unwrap();
    let comparison = comparison(directory.path());
    let change = Change::default();
    let mut evidence = comparison.examine_old(&Fake::new(&old), &[saved], 25 * TIME, &change).unwrap();
    let failures = comparison.examine_new(&new, &change, &mut evidence).unwrap();
    assert!(failures.is_empty());
    assert_eq!(evidence.known[0].observed.remainder.as_ref().unwrap().runs, 100);
}

#[test]
fn an_examination_of_an_earlier_release_has_no_count_of_runs() {
    let stored = r#"{"deciding":null,"is_race_in_program":false,"certain_runs":3}"#;
    let examination: Examination = serde_json::from_str(stored).unwrap();
    assert_eq!((examination.certain_runs, examination.runs_to_find), (3, 0));
}
