//! The tasks of an unmodified tokio, in the trace and in the search.

use std::collections::BTreeSet;
use std::fs;

use peerscope_test_support::is_thorough;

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

/// A package with one racy test, and with a version of tokio that can be changed.
struct WithTokio(tempfile::TempDir);

impl WithTokio {
    fn new() -> WithTokio {
        let directory = tempfile::tempdir().unwrap();
        let source = fs::read_to_string(sample().join("tests/tasks.rs")).unwrap();
        let (start, _) = source.split_once("/// Assumes that a message").unwrap();
        fs::create_dir(directory.path().join("tests")).unwrap();
        fs::write(directory.path().join("tests/tasks.rs"), start).unwrap();
        WithTokio(directory)
    }

    fn run(&self, line: &str) -> Done {
        shell(&format!("cd '{}' && {line}", self.0.path().display()), &[])
    }

    /// Selects the newest release that meets `requirement`, and returns its version.
    fn require(&self, requirement: &str) -> String {
        let manifest = format!(
            "[workspace]\n[package]\nname = 'old'\nversion = '0.1.0'\nedition = '2021'\n[dependencies]\n\
             tokio = {{ version = '{requirement}', features = ['fs', 'io-util', 'macros', 'rt', 'sync', 'time'] }}"
        );
        fs::write(self.0.path().join("Cargo.toml"), manifest).unwrap();
        self.run("cargo generate-lockfile --quiet && cargo pkgid tokio").expect(0, &[]).line("tokio@").to_owned()
    }

    fn search(&self, version: &str) -> Done {
        let search = "peerscope search -o \"$OUT\" --seed 1 -j 1 -n 60 --for 60min -- cargo test";
        // Unlike a requirement, this also selects a release that has been yanked.
        self.run(&format!("cargo update tokio --precise {version} && {search}"))
    }
}

/// With `PEERSCOPE_TEST_THOROUGH`, it tries the first and the last patch of each minor release, up to the newest in the
/// registry. A patch may undo a change that our edit does not fit.
#[test]
#[ignore = "slow; .ci/long runs it"]
fn older_versions_of_tokio_are_searched_or_reported() {
    const OLDEST_MINOR: u32 = 32;
    let package = WithTokio::new();
    let newest = package.require("1");
    let mut versions = BTreeSet::from([format!("1.{OLDEST_MINOR}.0"), "1.53.1".into(), newest.clone()]);
    if is_thorough() {
        let newest_minor = newest.split('.').nth(1).unwrap().parse().unwrap();
        for minor in OLDEST_MINOR..=newest_minor {
            versions.extend([format!("1.{minor}.0"), package.require(&format!("~1.{minor}"))]);
        }
    }
    package.require("1");
    for version in &versions {
        println!("tokio {version}");
        package.search(version).expect(1, &[&race()]);
    }
    for _ in ["compiled", "reused"] {
        package.search("1.28.2").expect(0, &["on tokio 1.28.2, which this release does not support"]);
    }
}
