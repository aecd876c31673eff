//! Where a search without failures spends its time, and what its report then says.

use peerscope_explore::scenario::TEST;
use peerscope_explore::tuning::suite::RUNS_WITHOUT_CONCURRENCY;

use super::*;
use crate::results::search::Summary;
use crate::results::search::tests::{status_and_text, summarize};
use crate::suite::memory::Tally;

fn searched(tests: &[FakeTest], most_runs: u64) -> Summary {
    let directory = tempfile::tempdir().unwrap();
    let is_timed = most_runs == u64::MAX;
    let options =
        Options { explores_first: is_timed, has_plain_runs: is_timed, most_runs, ..options(directory.path()) };
    let mut summary = summarize(&Fake::new(tests), options);
    summary.invocation = Some((vec!["-j".into(), "1".into()], vec!["go".into(), "test".into()]));
    summary
}

fn costing(ms: u64, name: &'static str) -> FakeTest {
    FakeTest { cost: Duration::from_millis(ms), ..FakeTest::new(name, passes) }
}

#[test]
fn the_statement_counts_all_searches_of_the_build_and_only_what_each_run_has_checked() {
    let mut summary = searched(&[costing(100, TEST)], 30);
    summary.tests[0].earlier = Tally { runs: 270, full: 30, ..Tally::default() };
    let (status, text) = status_and_text(&summary);
    assert_eq!(status, 0);
    let statement = "No failure in 300 scenarios since the last edit. \
        A bug could still hide if it shows in fewer than 1 of 100 such scenarios. \
        For a bug that only a full run checks, that is 1 of 20.\n\
        For ten times as many: peerscope search -j 1 --for 5min -- go test\n";
    assert!(text.contains(statement), "{text}");

    summary.tests[0].earlier.failed = 1;
    let (_, text) = status_and_text(&summary);
    assert!(!text.contains("No failure"), "{text}");
}

#[test]
fn the_statement_admits_the_failures_that_do_not_count() {
    let needs_long_pause = FakeTest::new("TestA", |now| (now.paused > Duration::from_millis(500)).then_some(10));
    let (status, text) = status_and_text(&searched(&[needs_long_pause], 30));
    assert_eq!(status, 0, "{text}");
    assert!(text.contains("fails only with delays: TestA") && !text.contains("No failure"), "{text}");
    assert!(text.contains("Apart from failures that do not count, none in "), "{text}");
}

#[test]
fn the_statement_is_about_the_test_with_the_fewest_runs() {
    let slow = FakeTest { cost: TIME / 4, ..FakeTest::new("TestSlow", passes) };
    let (_, text) = status_and_text(&searched(&[costing(100, "TestQuick"), slow], 30));
    assert!(text.contains(" of TestSlow since the last edit; each other test"), "{text}");
    assert!(text.contains("Even a frequent bug could still hide in so few runs."), "{text}");

    let (_, text) = status_and_text(&searched(&[FakeTest { choices: "", ..costing(100, "TestFixed") }], 30));
    assert!(!text.contains("could still hide"), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn scenarios_get_most_of_the_time_once_the_tests_of_the_course_have_passed() {
    let summary = searched(&[costing(200, "TestA"), costing(400, "TestB"), costing(200, TEST)], u64::MAX);
    let scenarios = summary.tests.iter().find(|test| test.is_scenario).unwrap();
    let share = scenarios.spent.as_secs_f64() / summary.elapsed.as_secs_f64();
    assert!((0.8..0.92).contains(&share), "{share}");
    let (_, text) = status_and_text(&summary);
    assert!(text.contains(" That does not cover your tests.\n"), "{text}");
    assert!(text.lines().count() <= 10 && !text.contains("few runs"), "{text}");
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_test_without_concurrency_leaves_its_time_to_the_others() {
    let table = FakeTest { choices: "map-order", ..costing(100, "TestTable") };
    let beside_other = searched(&[table.clone(), costing(1000, "TestServer")], u64::MAX);
    assert_eq!(beside_other.tests[0].runs, RUNS_WITHOUT_CONCURRENCY);
    assert!(searched(&[table], u64::MAX).tests[0].runs > RUNS_WITHOUT_CONCURRENCY);
}

#[test]
fn a_scenario_that_does_not_end_is_no_pass() {
    let (status, text) = status_and_text(&searched(&[FakeTest { hangs: |seed| seed == 5, ..costing(100, TEST) }], 30));
    assert_eq!(status, 2, "{text}");
    assert!(text.contains("a run may hang") && !text.contains("No failure"), "{text}");

    // The next search of this build must not say that none has failed.
    let test = FakeTest { hangs: |seed| seed == 5, ..costing(100, TEST) };
    search(&[test], |tests, _| assert_eq!(tests[0].tally().failed, 1));
}

#[test]
fn only_under_peerscope_needs_a_plain_run_that_passed() {
    let busy = FakeTest { cost: TIME.mul_f64(0.6), is_slowed: true, ..FakeTest::new("A", |_| Some(10)) };
    let (status, text) = status_and_text(&searched(std::slice::from_ref(&busy), u64::MAX));
    assert_eq!(status, 2, "{text}");
    assert!(text.contains("fails in simulation: A") && !text.contains("--accept"), "{text}");
    assert!(text.contains("To get a verdict, search this test alone"), "{text}");

    let quick_in_real_time = FakeTest { real_cost: Some(TIME / 1000), ..busy };
    assert_eq!(status_and_text(&searched(&[quick_in_real_time], u64::MAX)).0, 1);
}

#[test]
fn undecided_tests_share_one_remedy() {
    let tests = ["A", "B"].map(|name| FakeTest::new(name, |now| now.seed.map(|_| 10)));
    let (_, text) = status_and_text(&searched(&tests, 5));
    assert_eq!(text.matches("fails only under Peerscope").count(), 2, "{text}");
    assert_eq!(text.matches("--accept").count(), 1, "{text}");
}

#[test]
fn a_stress_test_whose_passing_runs_are_too_slow_to_simulate_is_flaky() {
    let loses_race = FakeTest::new("A", |now| now.seed.map(|_| 10));
    let stress = FakeTest { hangs: |seed| seed == peerscope_explore::order::calm_seed(seed), ..loses_race.clone() };
    let (status, text) = status_and_text(&searched(&[stress], 5));
    assert_eq!(status, 1, "{text}");
    assert!(text.contains("1 flaky") && !text.contains("--accept"), "{text}");

    let (status, text) = status_and_text(&searched(&[loses_race], 5));
    assert!(status == 2 && text.contains("fails only under Peerscope"), "{text}");
}
