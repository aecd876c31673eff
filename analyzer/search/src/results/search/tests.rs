//! The whole loop of a search and its report, on a fake target where one run goes wrong.

use std::time::Duration;

use peerscope_run::captured::Tail;
use peerscope_run::target::{Meeting, Target};
use proptest::prelude::*;
use proptest::sample::select;

use super::Summary;
use crate::campaign::Done;
use crate::fake::{Fake, FakeTest, Mishap};
use crate::results::run::RunResults;
use crate::suite::{Options, Suite};

/// Returns the exit status and the report of a search in the default mode.
fn search(target: &Fake, time: Duration) -> (u8, String) {
    search_as(target, time, false)
}

fn search_as(target: &Fake, time: Duration, is_lab: bool) -> (u8, String) {
    let directory = tempfile::tempdir().unwrap();
    let options = Options {
        time,
        workers: 1,
        most_runs: u64::MAX,
        has_plain_runs: true,
        seed: 1,
        pause: Duration::from_millis(100),
        directory: directory.path().into(),
        ..Options::default()
    };
    let mut summary = summarize(target, options);
    summary.tests.iter_mut().for_each(|test| test.is_lab = is_lab);
    assert!(summary.stopped.iter().all(|runs| runs.longest.folder.is_dir()), "a run that was cut off is kept");
    status_and_text(&summary)
}

pub(crate) fn status_and_text(summary: &Summary) -> (u8, String) {
    let mut text = Vec::new();
    crate::results::text::search::write(summary, peerscope_report::report::Style::Plain, &mut text).unwrap();
    (summary.exit().status(), String::from_utf8(text).unwrap())
}

pub(crate) fn summarize(target: &Fake, options: Options) -> Summary {
    let suite = Suite::new(target, target.tests().unwrap(), &[], options);
    suite.search(&|| {}).unwrap();
    let results = |done: Done| {
        Ok((RunResults::new(done.outcome, Tail(String::new()), Default::default(), target.session())?, done.verdict))
    };
    Summary::of(&suite, target.session(), results).ok().unwrap()
}

fn passing(name: &'static str) -> FakeTest {
    FakeTest::new(name, |_| None)
}

/// Healthy suites, which together get every kind of run.
fn suite(shape: usize, writes: bool) -> Fake {
    let mut tests = match shape {
        0 => vec![FakeTest { choices: "", ..passing("TestA") }],
        1 => vec![passing("TestA"), passing("TestB")],
        2 => vec![passing("TestA/a"), passing("TestA/b")],
        3 => vec![FakeTest { refusal: Some("it forks"), ..passing("TestA") }, passing("TestB")],
        4 => vec![FakeTest { cost: Duration::from_millis(300), ..passing("TestA") }, passing("TestB")],
        _ => ["TestA", "TestB", "TestC", "TestD", "TestE", "TestF", "TestG", "TestH", "TestI"]
            .map(|name| FakeTest {
                cost: Duration::from_millis(if name == "TestA" { 100 } else { 30 }),
                ..passing(name)
            })
            .into(),
    };
    tests.iter_mut().for_each(|test| test.writes = writes);
    let mut target = Fake::new(&tests);
    target.meeting = Meeting::InOrder;
    target
}

proptest! {
    #![proptest_config(ProptestConfig { cases: peerscope_test_support::campaign_size(400), ..peerscope_test_support::seeded() })]

    #[test]
    fn the_report_mentions_whatever_goes_wrong_in_any_run(
        shape in 0..6_usize,
        writes: bool,
        number in prop_oneof![0..4_usize, 0..30_usize],
        mishap in select(&[Mishap::Fails, Mishap::Hangs, Mishap::BreaksRuleAndHangs, Mishap::IsInterrupted][..]),
    ) {
        let mut target = suite(shape, writes);
        target.mishap = Some((number, mishap));
        let (status, text) = search(&target, Duration::from_secs(2));
        let has_line = |starts: &[&str], name: &str| {
            text.lines().any(|line| starts.iter().any(|start| line.starts_with(start)) && line.contains(name))
        };
        let Some(victim) = target.victim.get() else {
            prop_assert_eq!(status, 0, "{}", text);
            return Ok(());
        };
        let is_counted = status == 1 && has_line(&["  "], victim);
        let is_listed = has_line(&["fails only", "failed beside", "not checked: whether", "unfinished"], victim);
        let is_mentioned = match mishap {
            Mishap::Fails => is_counted || is_listed,
            Mishap::Hangs => has_line(&["set aside"], victim),
            Mishap::BreaksRuleAndHangs => is_counted && text.contains("two-leaders-in-term") || is_listed,
            Mishap::IsInterrupted => status == 130 && text.contains("then interrupted"),
        };
        prop_assert!(is_mentioned, "{}: {}", victim, text);
    }
}

#[test]
fn a_test_that_fails_only_until_it_has_written_a_file_does_not_pass() {
    // The second run of the last suite is a survey.
    for (shape, number) in [(0, 0), (1, 0), (2, 0), (3, 0), (5, 1)] {
        let mut target = suite(shape, true);
        target.mishap = Some((number, Mishap::Fails));
        let (status, text) = search(&target, Duration::from_secs(2));
        assert_eq!(status, 1, "{shape}: {text}");
    }
}

#[test]
fn only_a_neighbor_that_writes_files_can_excuse_a_first_run() {
    for (writes, expected, line) in [(true, 0, "failed beside another test"), (false, 1, "flaky")] {
        let slow = FakeTest { cost: Duration::from_millis(300), writes, ..passing("TestA") };
        let mut target = Fake::new(&[slow, FakeTest { writes: true, ..passing("TestB") }]);
        target.mishap = Some((1, Mishap::Fails));
        let (status, text) = search(&target, Duration::from_secs(2));
        assert!(status == expected && text.contains(line), "{text}");
        assert_eq!(text.contains("\n  fix: Give each test its own files.\n"), writes, "{text}");
    }
}

#[test]
fn a_safety_error_counts_although_its_run_never_ends() {
    let mut target = suite(0, false);
    target.mishap = Some((0, Mishap::BreaksRuleAndHangs));
    let (status, text) = search(&target, Duration::from_secs(2));
    assert!(status == 1 && text.contains("two-leaders-in-term"), "{text}");
}

#[test]
fn a_run_that_still_hangs_at_the_end_is_no_pass() {
    let mut target = Fake::new(&[FakeTest { refusal: Some("it forks"), ..passing("TestA") }]);
    target.mishap = Some((15, Mishap::Hangs));
    let (status, text) = search(&target, Duration::from_secs(12));
    assert!(status == 2 && text.contains("unfinished: TestA: a run may hang"), "{text}");
    assert_eq!(text.matches("--for").count(), 1, "{text}");
}

#[test]
fn failures_without_time_for_a_control_count() {
    let broken = FakeTest::new("TestA", |_| Some(10));
    let target = Fake::new(&[FakeTest { refusal: Some("it forks"), cost: Duration::from_secs(5), ..broken }]);
    let (status, text) = search(&target, Duration::from_secs(12));
    assert!(status == 1 && text.contains("2 of 2 runs failed"), "{text}");
}

/// Tests that fail at three lines, one of them only with a pause.
fn failing_in_three_ways() -> Vec<FakeTest> {
    let paused = FakeTest::new("TestA", |now| (now.paused.as_millis() >= 3).then_some(10));
    vec![passing("TestC"), paused, FakeTest::new("TestB", |_| Some(20)), FakeTest::new("TestD", |_| Some(30))]
}

#[test]
fn a_broken_rule_is_the_only_entry_of_a_lab_with_unexplained_failures() {
    let mut target = Fake::new(&failing_in_three_ways());
    target.mishap = Some((0, Mishap::BreaksRuleAndHangs));
    let (status, text) = search_as(&target, Duration::from_secs(30), true);
    assert!(status == 1 && text.lines().next().unwrap().contains("two-leaders"), "{text}");
    assert!(text.contains("This is bug 1. It breaks a rule in TestC") && !text.contains("This is bug 2"), "{text}");
    assert!(text.contains("\nand 3 other failures, with no proven link to the bug above:\n"), "{text}");
    assert!(text.contains("Without added faults, 2 of 4 tests failed: Test"), "{text}");
}

#[test]
fn without_a_proof_a_lab_has_one_entry_for_a_failure_of_a_course_test() {
    let (status, text) = search_as(&Fake::new(&failing_in_three_ways()), Duration::from_secs(30), true);
    assert!(status == 1 && text.contains("This is bug 1. It appears in failed runs of TestB"), "{text}");
    assert!(text.contains("\nand 2 other failures, with no proven link to the bug above:\n  TestA: "), "{text}");
    assert!(text.lines().next().unwrap().ends_with(": test-failed") && !text.contains("This is bug 2"), "{text}");
}

#[test]
fn each_folded_test_keeps_its_own_message() {
    let tests = [
        FakeTest::new("TestA", |_| Some(10)),
        FakeTest { message: Some("half of 5 is 2".into()), ..FakeTest::new("TestB", |_| Some(20)) },
        FakeTest { message: Some("the log is empty".into()), ..FakeTest::new("TestC", |_| Some(30)) },
    ];
    let (_, text) = search_as(&Fake::new(&tests), Duration::from_secs(2), true);
    assert!(text.contains("above:\n  TestB: half of 5 is 2 (bug 2, in "), "{text}");
    assert!(text.contains(" plain runs)\n  TestC: the log is empty (bug 3, in "), "{text}");
}

/// A vote for two candidates in one term.
fn double_vote() -> Vec<serde_json::Value> {
    let vote = |candidate| serde_json::json!({"kind": "vote", "peer": 2, "term": 1, "for": candidate});
    Vec::from([0, 1].map(vote))
}

#[test]
fn a_folded_test_shows_the_failure_of_its_plain_runs() {
    let proved = FakeTest { more_events: |_| double_vote(), ..passing("TestA") };
    let in_two_ways = FakeTest::new("TestB", |now| Some(if now.delayed.is_empty() { 20 } else { 10 }));
    let (_, text) = search_as(&Fake::new(&[proved, in_two_ways]), Duration::from_secs(30), true);
    let line = regex::Regex::new(r"\n  TestB: .* \(bug \d, in (\d+) of (\d+) plain runs").unwrap().captures(&text);
    assert!(line.is_some_and(|counts| counts[1] == counts[2]), "{text}");
}

#[test]
fn a_folded_scenario_has_no_plain_runs() {
    let proved = FakeTest { more_events: |_| double_vote(), ..passing("TestA") };
    let target = Fake::new(&[proved, FakeTest::new("TestB", |_| Some(20))]);
    let directory = tempfile::tempdir().unwrap();
    let time = Duration::from_secs(2);
    let mut summary =
        summarize(&target, Options { time, workers: 1, directory: directory.path().into(), ..Options::default() });
    summary.tests.iter_mut().for_each(|test| test.is_lab = true);
    let folded_line = |text: &str| text.split_once("above:\n").expect(text).1.lines().next().unwrap().to_owned();
    assert!(folded_line(&status_and_text(&summary).1).contains("plain run"));

    summary.tests.iter_mut().for_each(|test| test.is_scenario = true);
    assert!(!folded_line(&status_and_text(&summary).1).contains("plain run"));
}

#[test]
fn a_delay_is_no_condition_of_a_bug_that_plain_runs_have_too() {
    let target = Fake::new(&[FakeTest { more_events: |_| double_vote(), ..passing("TestA") }]);
    let directory = tempfile::tempdir().unwrap();
    let time = Duration::from_secs(2);
    let mut summary =
        summarize(&target, Options { time, workers: 1, directory: directory.path().into(), ..Options::default() });
    let provocation = &mut summary.tests[0].failures[0].run.verdict.provocation;
    provocation.delays = vec!["a request is delayed".into()];
    provocation.needed = 1;
    provocation.has_faults = true;
    summary.tests[0].is_lab = true;

    let (_, text) = status_and_text(&summary);
    assert!(text.contains("in this run, a request is delayed") && text.contains("adds no faults"), "{text}");

    summary.tests[0].sightings = Default::default();
    let (_, text) = status_and_text(&summary);
    assert!(text.contains("fails when a request is delayed") && !text.contains("adds no faults"), "{text}");
}

#[test]
fn an_entry_leads_with_an_overdue_wait_and_names_the_failure() {
    let more_events = |_| {
        let send = serde_json::json!({"kind": "chan.send", "task": 3, "chan": 1, "src": "b.go:5"});
        vec![send, serde_json::json!({"kind": "log", "task": 1, "msg": "later", "idle_ns": 2_000_000_000})]
    };
    let test = FakeTest { more_events, ..FakeTest::new("TestA", |_| Some(10)) };
    let (_, text) = search(&Fake::new(&[test]), Duration::from_secs(2));
    let headline = text.lines().next().unwrap();
    assert!(headline.ends_with(": overdue-wait at b.go:5; it may have led to test-failed"), "{text}");
}

#[test]
fn an_entry_leads_with_a_broken_rule_that_has_no_link_to_its_failure() {
    let test = FakeTest { more_events: |_| double_vote(), ..FakeTest::new("TestA", |_| Some(10)) };
    let (_, text) = search(&Fake::new(&[test]), Duration::from_secs(2));
    let headline = text.lines().next().unwrap();
    assert!(headline.ends_with(": double-vote; with no proven link to it: test-failed"), "{text}");
}

#[test]
fn a_headline_does_not_call_the_story_of_a_request_unlinked() {
    let target = Fake::new(&[FakeTest { more_events: |_| double_vote(), ..FakeTest::new("TestA", |_| Some(10)) }]);
    let directory = tempfile::tempdir().unwrap();
    let time = Duration::from_secs(2);
    let mut summary =
        summarize(&target, Options { time, workers: 1, directory: directory.path().into(), ..Options::default() });
    let run = &mut summary.tests[0].failures[0].run;
    let cause = crate::causes::Cause::Found { detector: "double-vote".into(), src: None };
    run.verdict.failure = Some((cause, "peer 2 votes twice".into()));
    run.request = Some("peer 2 votes twice".into());
    let (_, text) = status_and_text(&summary);
    assert!(text.lines().next().unwrap().ends_with("with no proven link to it: test-failed"), "{text}");
}

#[test]
fn the_tests_of_a_library_stay_apart() {
    let (_, text) = search(&Fake::new(&failing_in_three_ways()), Duration::from_secs(30));
    assert!(text.contains("This is bug 3") && !text.contains("other failure"), "{text}");
}

#[test]
fn a_bug_has_its_line_and_its_message_once() {
    let (_, text) = search(&Fake::new(&[FakeTest::new("TestA", |_| Some(10))]), Duration::from_secs(2));
    let entry = text.split("\n\n").next().unwrap();
    assert!(entry.starts_with("fails in every") && entry.lines().count() <= 30, "{text}");
    assert_eq!(text.matches("test-failed at a_test.go:10").count(), 1, "{text}");
}

#[test]
fn one_of_two_failures_of_a_test_is_not_said_to_be_in_every_run() {
    let test = FakeTest::new("TestA", |now| Some(if now.seed.is_some_and(|seed| seed % 2 == 0) { 10 } else { 20 }));
    let (_, text) = search(&Fake::new(&[test]), Duration::from_secs(2));
    assert!(text.contains("a_test.go:10") && text.contains("a_test.go:20"), "{text}");
    assert!(text.starts_with("found in a failing") && !text.contains("fails in every"), "{text}");

    // Each entry has its own count, and together they have all runs.
    let counts = Vec::from_iter(text.lines().filter_map(|line| line.strip_prefix("  TestA (")));
    let numbers = |line: &str| Vec::from_iter(line.split(' ').filter_map(|word| word.parse::<u64>().ok()));
    let [first, second] = [counts[0], counts[1]].map(numbers);
    assert!(counts[0].contains("runs failed in this way, and"), "{text}");
    assert_eq!(first, [second[2], first[0] + second[0], second[0]], "{text}");
}

#[test]
fn two_tests_that_fail_at_a_shared_assertion_have_one_entry_and_two_numbers() {
    let tests = ["TestA", "TestB"].map(|name| FakeTest::new(name, |_| Some(10)));
    let (_, text) = search(&Fake::new(&tests), Duration::from_secs(2));
    assert_eq!(text.matches("This is bug").count(), 1, "{text}");
    assert!(text.contains("This is bug 1") && text.contains("; this may be another defect, bug 2\n"), "{text}");
}

#[test]
fn the_headline_of_a_scenario_keeps_the_end_of_a_long_message() {
    let message = Some(format!("{}peer 0 stays behind", "a node lacks a write; ".repeat(10)));
    let test = FakeTest { message, ..FakeTest::new("TestPeerscopeScenario", |_| Some(10)) };
    let (_, text) = search(&Fake::new(&[test]), Duration::from_secs(2));
    assert!(text.lines().next().unwrap().ends_with("peer 0 stays behind"), "{text}");
    assert!(!text.contains('…'), "{text}");
}

#[test]
fn a_run_that_only_a_detector_fails_says_that_its_assertions_passed() {
    let more_events = |_| {
        let leader = |peer| serde_json::json!({"kind": "role", "peer": peer, "term": 1, "role": "leader"});
        Vec::from([0, 1].map(leader))
    };
    let (status, text) = search(&Fake::new(&[FakeTest { more_events, ..passing("TestA") }]), Duration::from_secs(2));
    assert!(status == 1 && text.contains("; in this run its assertions passed, but a detector found a bug"), "{text}");

    let (_, text) = search(&Fake::new(&[FakeTest::new("TestA", |_| Some(10))]), Duration::from_secs(2));
    assert!(!text.contains("assertions passed"), "{text}");
}
