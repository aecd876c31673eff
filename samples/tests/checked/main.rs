//! End-to-end tests of the `checked()` guard in `peerscope_analyzer::testing`, which records a test and fails it if the
//! trace has findings. Each runs a small test suite in a child process, and checks its output, its exit status and the
//! files that it leaves.

#[path = "../../../analyzer/tests/live/scenarios.rs"]
mod scenarios;
mod stage;
mod suites;

use peerscope_format::header::StopReason;
use scenarios::Fate;
use stage::{Stage, marked};

#[test]
fn a_passing_test_prints_nothing_and_leaves_no_file() {
    let ended = Stage::new().run("passes::");
    assert!(ended.has_passed(), "{ended}");
    assert!(!ended.text.contains("peerscope"), "{ended}");
    assert_eq!(ended.files, [""; 0], "{ended}");
}

#[test]
fn a_finding_fails_the_test_with_a_report_and_a_readable_trace() {
    for (suite, finding, words) in [
        ("fails::two_leaders", "two-leaders-in-term/1", "peers 0 and 1 both claim to lead term 1"),
        ("fails::race", "data-race/1", "`balance`"),
        ("tokio::two_leaders", "two-leaders-in-term/1", "peers 0 and 1 both claim to lead term 1"),
    ] {
        let ended = Stage::new().run(suite);
        assert!(ended.has_failed_in_order(), "{ended}");
        assert!(ended.text.contains(&format!("error [{finding}]")) && ended.text.contains(words), "{ended}");
        let [trace] = &ended.files[..] else { panic!("one trace: {ended}") };
        assert_eq!(*trace, format!("peerscope_samples.checked.suites.{}.pscope", suite.replace("::", ".")));
        let look = format!("peerscope view {} --at finding:{finding}\n", ended.path(trace).display());
        assert!(ended.text.contains(&look), "{ended}");
        assert_eq!(ended.errors_in(trace), [finding], "the trace has the test's finding");
    }
}

#[test]
fn a_deadlock_is_reported_with_both_locks_and_lines_and_ends_the_process() {
    for suite in ["hangs::deadlock", "tokio::deadlock"] {
        let ended = Stage::new().run(suite);
        assert!(ended.was_aborted(), "{ended}");
        assert!(ended.text.contains(&format!("test `suites::{suite}` is blocked forever")), "{ended}");
        assert!(ended.text.contains("error [deadlock-cycle/1]"), "{ended}");
        for said in ["lock `alice`", "lock `bob`", &marked(suite, "then bob"), &marked(suite, "then alice")] {
            assert!(ended.text.contains(said), "{said} is missing: {ended}");
        }
        let [trace] = &ended.files[..] else { panic!("one trace: {ended}") };
        assert_eq!(ended.errors_in(trace), ["deadlock-cycle/1"]);
    }
}

#[test]
fn a_test_that_blocks_forever_is_aborted() {
    let ended = Stage::new().run("hangs::alone");
    assert!(ended.was_aborted(), "{ended}");
    assert!(
        ended.text.contains("is blocked forever") && ended.text.contains(&marked("hangs::alone", "waits")),
        "{ended}"
    );
}

#[test]
fn a_panic_is_reported_with_its_cause_and_without_a_second_panic() {
    let ended = Stage::new().run("panics::two_leaders");
    assert!(ended.has_failed_in_order(), "{ended}");
    let place = |text: &str| ended.text.find(text).unwrap_or_else(|| panic!("{text} is missing: {ended}"));
    assert!(place("one leader is enough") < place("error [two-leaders-in-term/1]"), "{ended}");
    assert_eq!(ended.files.len(), 1, "{ended}");

    let ended = Stage::new().run("panics::for_another_reason");
    assert!(ended.has_failed_in_order(), "{ended}");
    assert!(ended.text.contains("2 and 2 is 4") && ended.text.contains("no finding explains"), "{ended}");
    assert_eq!(ended.errors_in(&ended.files[0]), ["test-failed/1"]);
}

#[test]
fn a_returned_error_is_reported_with_its_cause() {
    let ended = Stage::new().run("returns::");
    assert!(ended.has_failed_in_order(), "{ended}");
    assert!(ended.text.contains("Error: \"the votes were split\""), "{ended}");
    assert!(ended.text.contains("error [two-leaders-in-term/1]"), "{ended}");
}

#[test]
fn only_the_faulty_one_of_two_concurrent_tests_fails() {
    let ended = Stage::new().run("at_once::");
    assert!(ended.has_failed_in_order(), "{ended}");
    assert!(ended.text.contains("test suites::at_once::guilty ... FAILED"), "{ended}");
    assert!(ended.text.contains("test suites::at_once::innocent ... ok"), "{ended}");
    assert_eq!(ended.files, ["peerscope_samples.checked.suites.at_once.guilty.pscope"]);
    assert!(!ended.text.contains("\"suites::at_once::innocent\""), "{ended}");
    let trace = ended.read(&ended.files[0]);
    let tests: Vec<_> = trace.tests().ids().map(|test| trace.tests().name(test).into_owned()).collect();
    assert_eq!(tests, ["suites::at_once::guilty"]);
}

#[test]
fn a_panic_that_is_expected_passes_and_leaves_no_file() {
    let ended = Stage::new().run("expected::");
    assert!(ended.has_passed(), "{ended}");
    assert_eq!(ended.files, [""; 0], "{ended}");
}

#[test]
fn an_explicitly_requested_trace_is_kept() {
    let stage = Stage::new();
    let own = stage.folder().join("own.pscope");
    let ended = stage.env("PEERSCOPE_TRACE", &own).run("passes::");
    assert!(ended.has_passed(), "{ended}");
    let (trace, problems) = peerscope_trace::read::read(&[own]).expect("it is there");
    assert!(!trace.is_empty() && problems.is_empty(), "{problems:?}");
}

#[test]
fn the_guard_aborts_only_hung_tests_early_and_records_why() {
    scenarios::for_each(|name, fate| {
        let ended = Stage::new().env(suites::SCENARIO, name.as_ref()).run("scenario");
        let (reason, words) = match fate {
            Fate::Hangs => (StopReason::Hang, "is blocked forever"),
            Fate::Overdue => (StopReason::TimeLimit, "warning [overdue-wait/1]"),
            Fate::Slow | Fate::Ends => return assert!(ended.has_passed(), "{ended}"),
        };
        assert!(ended.was_aborted() && ended.text.contains(words), "{ended}");
        let stopped = ended.read(&ended.files[0]).sources()[0].header.stopped();
        assert_eq!(stopped.map(|stopped| stopped.why), Some(reason));
        let errors = ended.errors_in(&ended.files[0]);
        let has_proof = errors.iter().any(|error| !error.starts_with("test-failed"));
        assert_eq!(has_proof, fate == Fate::Hangs, "{ended}");
    });
}

#[test]
fn the_kept_trace_and_the_whole_one_have_the_failure_message() {
    for (suite, message) in [
        ("panics::for_another_reason", "2 and 2 is 4"),
        ("returns::", "the votes were split"),
        ("fails::unsaved_vote", "answer-before-persist/1"),
    ] {
        let stage = Stage::new();
        let whole = stage.folder().join("whole.pscope");
        let ended = stage.env("PEERSCOPE_TRACE", &whole).run(suite);
        assert!(ended.has_failed_in_order(), "{ended}");
        for trace in [ended.read(&ended.files[0]), peerscope_trace::read::read(&[whole]).expect("a trace").0] {
            let ends = trace.events().filter(|event| event.kind_name() == "test.end");
            let ends = ends.filter(|event| event.src().is_some_and(|src| src.contains("suites.rs")));
            let ends: Vec<_> = ends.map(|event| format!("{:?}", event.body())).collect();
            assert!(matches!(&ends[..], [end] if end.contains("\"fail\"") && end.contains(message)), "{ends:?}");
        }
    }
}

#[test]
fn a_cause_in_threads_of_no_test_is_reported_while_other_tests_run() {
    let ended = Stage::new().run("shared_pool::");
    assert!(ended.was_aborted() && ended.text.contains("error [self-deadlock/1]"), "{ended}");
}
