//! How a search screens its scenarios, and when it examines those that fail.

use std::sync::atomic::{AtomicBool, Ordering};

use peerscope_explore::scenario::{SKIP_RECOVERY, TEST};
use peerscope_trace::parallel::lock;
use serde_json::json;

use super::*;
use crate::fake::Mishap;
use crate::results::search::Summary;
use crate::results::search::tests::{status_and_text, summarize};
use crate::verdict::Clarity;

const COST: Duration = Duration::from_millis(200);

fn scenario(failure: fn(&Circumstances) -> Option<u32>) -> FakeTest {
    FakeTest { cost: COST, ..FakeTest::new(TEST, failure) }
}

fn has(now: &Circumstances, action: &str) -> bool {
    now.steps.iter().any(|step| step == action)
}

fn fails_after_crash(now: &Circumstances) -> Option<u32> {
    has(now, "crash").then_some(10)
}

const ACTIONS: [&str; 4] = ["slow-service", "one-way", "lose", "crash"];

fn fails_in_four_ways(now: &Circumstances) -> Option<u32> {
    ACTIONS.iter().position(|action| has(now, action)).map(|at| 10 + at as u32)
}

fn explore(target: &Fake) -> Summary {
    let directory = tempfile::tempdir().unwrap();
    summarize(target, Options { explores_first: true, most_runs: u64::MAX, ..options(directory.path()) })
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn examinations_get_a_quarter_of_the_time_and_each_failure_is_shortened_in_the_end() {
    let target = Fake::new(&[scenario(fails_in_four_ways)]);
    let summary = explore(&target);

    let mut examining = Duration::ZERO;
    for run in lock(&target.finished).iter().filter(|run| run.is_experiment && run.at < TIME / 2) {
        examining += COST;
        assert!(examining <= run.at / 4, "{examining:?} of {:?}", run.at);
    }
    assert!(!examining.is_zero(), "some bugs are examined early");
    let failures = &summary.tests[0].failures;
    assert_eq!(failures.len(), ACTIONS.len());
    for found in failures {
        assert!(found.run.verdict.postponed.is_none());
        assert!(found.run.verdict.provocation.clarity.length <= 2, "{}", status_and_text(&summary).1);
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn drafts_skip_the_recovery_and_repeat_no_plan_but_the_saved_run_is_whole() {
    let target = Fake::new(&[scenario(|now| (has(now, "crash") && has(now, "isolate")).then_some(10))]);
    let summary = explore(&target);
    let finished = lock(&target.finished);
    let drafts = Vec::from_iter(finished.iter().filter(|run| run.is_experiment && run.is_lean).map(|run| &run.plan));
    assert!(drafts.len() > 3 && drafts.iter().all(|plan| plan.contains(SKIP_RECOVERY)));
    assert_eq!(BTreeSet::from_iter(&drafts).len(), drafts.len());

    let replay = finished.iter().rfind(|run| run.is_experiment).unwrap();
    assert!(!replay.is_lean && !replay.plan.contains(SKIP_RECOVERY));
    assert_eq!(summary.tests[0].failures.len(), 1);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_that_was_not_examined_counts_and_says_so() {
    let whole = Fake::new(&[scenario(fails_after_crash)]);
    explore(&whole);
    let first_experiment = lock(&whole.finished).iter().position(|run| run.is_experiment).unwrap();
    // Before the examination, in its first run, and in the middle of it.
    for run in [first_experiment - 10, first_experiment - 1, first_experiment + 2] {
        let mut target = Fake::new(&[scenario(fails_after_crash)]);
        target.mishap = Some((run, Mishap::IsInterrupted));
        let (status, text) = status_and_text(&explore(&target));
        assert_ne!(status, 0);
        assert!(text.contains("a_test.go:10") && text.contains("ended before it had examined this scenario"), "{text}");
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_that_does_not_repeat_says_so_and_does_not_blame_the_time() {
    static HAS_FAILED: AtomicBool = AtomicBool::new(false);
    let target = Fake::new(&[scenario(|_| (!HAS_FAILED.swap(true, Ordering::Relaxed)).then_some(10))]);
    let (status, text) = status_and_text(&explore(&target));
    assert_eq!(status, 1);
    assert!(text.contains("A second run of this scenario did not fail in this way"), "{text}");
    assert!(!text.contains("The search ended before"), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_shorter_scenario_does_not_replace_one_with_another_diagnosis() {
    let clarity = |length, advice: &str| Clarity { length, advice: advice.into() };
    let stale_read = clarity(9, "read through a majority");
    assert!(clarity(3, "read through a majority").exceeds(&stale_read));
    assert!(!clarity(3, "").exceeds(&stale_read));
    assert!(!clarity(3, "acknowledge after the commit").exceeds(&stale_read));
    assert!(stale_read.exceeds(&clarity(10, "")));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_lean_run_never_decides_the_diagnosis() {
    let target = Fake::new(&[scenario(|now| has(now, "crash").then_some(if now.is_lean { 99 } else { 10 }))]);
    let summary = explore(&target);
    let [found] = &summary.tests[0].failures[..] else { panic!() };
    assert_eq!(found.run.verdict.finding().1, Some("a_test.go:10"));
    assert!(found.run.verdict.provocation.clarity.length <= 2);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_known_bug_is_counted_without_a_full_run() {
    let two_leaders =
        |_| Vec::from([0, 1].map(|peer| json!({"kind": "role", "peer": peer, "term": 1, "role": "leader"})));
    let summary = explore(&Fake::new(&[FakeTest { more_events: two_leaders, ..scenario(passes) }]));
    let test = &summary.tests[0];
    assert_eq!(test.failed, test.runs);
    assert!(test.lean > test.runs * 3 / 4, "{} of {}", test.lean, test.runs);
    assert!(test.failures[0].run.verdict.replay.is_some());
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_scenario_that_fails_only_in_a_replay_counts_in_each_line() {
    let mut summary = explore(&Fake::new(&[scenario(fails_after_crash)]));
    summary.tests[0].failed = 0;
    let (_, text) = status_and_text(&summary);
    assert!(text.contains(" ran, and 1 failed;") && text.contains("\n1 of "), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_report_counts_both_kinds_of_run() {
    let target = Fake::new(&[scenario(passes)]);
    let summary = explore(&target);
    let full = lock(&target.finished).iter().filter(|run| !run.is_lean).count() as u64;
    let runs = summary.tests[0].runs;
    assert!((runs / 10..runs / 6).contains(&full), "{full} of {runs}");
    let (status, text) = status_and_text(&summary);
    assert_eq!(status, 0);
    let line = format!("scenarios: {runs} ran, and 0 failed; {full} full runs, and {} lean runs", runs - full);
    assert!(text.contains(&line), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_of_only_lean_runs_is_a_gap_that_does_not_exit_0() {
    let target = Fake::new(&[scenario(|now| now.is_lean.then_some(10))]);
    let (status, text) = status_and_text(&explore(&target));
    assert_ne!(status, 0);
    assert!(text.contains("not checked: a failed lean run of TestPeerscopeScenario"), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_of_only_a_batch_ends_the_batches() {
    let target = Fake::new(&[scenario(|now| now.is_in_batch.then_some(10))]);
    let summary = explore(&target);
    assert_eq!(lock(&target.finished).iter().filter(|run| run.is_in_batch).count(), 1);
    assert!(summary.tests[0].lean > 0 && summary.tests[0].failures.is_empty());
    assert!(status_and_text(&summary).1.contains("after other scenarios in one process"));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn scenarios_begin_among_long_first_runs_which_all_finish_in_the_same_total_time() {
    let long = |name| FakeTest { cost: TIME, ..FakeTest::new(name, passes) };
    let target = Fake::new(&[long("TestA"), long("TestB"), scenario(passes)]);
    let directory = tempfile::tempdir().unwrap();
    let usual = options(directory.path());
    let summary =
        summarize(&target, Options { explores_first: true, most_runs: u64::MAX, first_runs: 10 * TIME, ..usual });

    assert!(lock(&target.finished)[0].at < TIME / 10);
    assert!(summary.tests.iter().all(|test| test.result == TestResult::Passed));
    assert!(target.now().abs_diff(3 * TIME) <= 2 * COST, "{:?}", target.now());
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn scenarios_that_find_bugs_get_more_of_the_time() {
    let runs_of_course_test = |failure| {
        let course = FakeTest { cost: COST, ..FakeTest::new("TestCourse", passes) };
        explore(&Fake::new(&[course, scenario(failure)])).tests[0].runs
    };
    let with_bugs = runs_of_course_test(fails_in_four_ways);
    assert!((1..runs_of_course_test(passes) / 2).contains(&with_bugs), "{with_bugs}");
}
