//! The tasks of an unmodified tokio, in the trace and in the search.

use std::fs;

use super::{Done, marked, sample, shell, simulate};

const TESTS: &str = "--features libraries --test tasks";

fn search(tests: &str) -> Done {
    shell(
        &format!("peerscope search -o \"$OUT\" --seed 1 -j 1 -n 120 --for 60min -- cargo test {TESTS} -- {tests}"),
        &[],
    )
}

fn line(comment: &str) -> String {
    marked("tests/tasks.rs", comment)
}

fn race() -> String {
    let [check, update] = ["the check", "the update"].map(line);
    format!(
        "`RwLock::read` at {check} before another task runs `RwLock::write` at {update}; this order needs a multi-threaded runtime"
    )
}

#[test]
#[ignore = "builds tokio"]
fn a_race_between_tasks_on_one_thread_is_found_and_replayed() {
    let split = format!("the server at {} is read in two pieces", line("the server"));
    let done = search("racy").expect(1, &[&race(), &split, "2 flaky", "verified"]);
    assert!(!done.text.contains("differ"), "{}", done.text);
}

#[test]
#[ignore = "builds tokio"]
fn an_order_that_the_test_assumes_is_only_listed() {
    let listed =
        ["assumes_that_a_yield", "assumes_the_order"].map(|it| format!("fails only with reordered tasks: {it}"));
    search("assumes").expect(0, &[&listed[0], &listed[1], "today's `LocalSet` does not use this order", "2 passed"]);
}

#[test]
#[ignore = "builds tokio"]
fn correct_tests_are_not_disturbed() {
    let gaps = ["in tests that pause tokio's clock", "on an executor other than tokio", "races on plain memory"];
    let done = search("correct_poll correct_with correct_waits").expect(0, &["3 passed", gaps[0], gaps[2]]);
    assert!(!done.text.contains("fails only") && !done.text.contains(gaps[1]), "{}", done.text);
    search("another_executor").expect(0, &[gaps[1]]);
}

#[test]
#[ignore = "builds tokio"]
fn the_trace_has_holds_sleeps_and_log_lines() {
    let run = format!("peerscope test -o \"$OUT\" --simulate --seed 1 -- cargo test {TESTS} blocking_lock");
    let done = shell(&format!("{run}; peerscope check \"$OUT\"; peerscope log \"$OUT\""), &[]);
    let warning = format!("warning [lock-held-across-await/1] {}", line("the sleep"));
    let printed = format!("the state is 0  {}", line("the log line"));
    let done =
        done.expect(0, &[&warning, &line("the blocking lock"), &printed, "task.spawn", "task.poll", "task.joined"]);
    assert!(done.line(" sleep ").contains("for=20000000"), "{}", done.text);
    let cycle = format!("root cause: deadlock-cycle at {}", line("the second lock"));
    simulate("", &format!("{TESTS} -- --ignored async_locks")).expect(1, &[&cycle, "verified"]);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn older_versions_of_tokio_are_searched_or_reported() {
    let source = fs::read_to_string(sample().join("tests/tasks.rs")).unwrap();
    let (start, _) = source.split_once("/// Assumes that a message").unwrap();
    let newest = if std::env::var_os("PEERSCOPE_TEST_THOROUGH").is_some() { 55 } else { 32 };
    let race = race();
    let supported = (32..=newest).map(|minor| (minor, 1, &*race));
    for (minor, status, part) in supported.chain([(28, 0, "on tokio 1.28.2, which this release does not support")]) {
        let directory = tempfile::tempdir().unwrap();
        let tokio =
            format!("tokio = {{ version = '~1.{minor}', features = ['io-util', 'macros', 'rt', 'sync', 'time'] }}");
        let manifest = format!(
            "[workspace]\n[package]\nname = 'old'\nversion = '0.1.0'\nedition = '2021'\n[dependencies]\n{tokio}"
        );
        fs::create_dir(directory.path().join("tests")).unwrap();
        fs::write(directory.path().join("Cargo.toml"), manifest).unwrap();
        fs::write(directory.path().join("tests/tasks.rs"), start).unwrap();
        let search = "peerscope search -o \"$OUT\" --seed 1 -j 1 -n 60 --for 60min -- cargo test";
        shell(&format!("cd '{}' && {search}", directory.path().display()), &[]).expect(status, &[part]);
    }
}
