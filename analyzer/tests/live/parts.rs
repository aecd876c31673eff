//! Tests how `peerscope` runs a simulated Go lab with its tests in separate processes: the order of results,
//! crashes, timeouts and replay. Shell scripts stand in for Go and for the test binary.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::json;

use crate::common::Stage;
use crate::simulation::{test, write};
use crate::test_command::{calls, expect, with_go};

/// Runs the test that its arguments select, or `all`. It first evaluates the variable of that name.
const BINARY: &str = r#"#!/bin/sh
    name=all; case $* in *^Test*) name=$(echo "$*" | sed 's/.*^\(Test.\).*/\1/') ;; esac
    echo "binary $name" >>"$CALLS"; echo "output of $name"; eval "eval \"\$$name\""
    "$CLI" convert $name.jsonl "${PEERSCOPE_TRACE%/*}/lab.test.$$.pscope"
    if grep -q '"fail"' $name.jsonl; then echo FAIL; exit 1; else echo PASS; fi"#;

/// Prepares three tests. `TestB` has these verdicts when it runs alone and in the suite.
fn suite(alone: &str, together: &str) -> Stage {
    let stage = Stage::new();
    for (name, verdict) in [("TestA", "pass"), ("TestB", alone), ("TestC", "pass")] {
        write(&stage, &format!("{name}.jsonl"), &test(name, 1, 5, verdict));
    }
    let all = [test("TestA", 1, 5, "pass"), test("TestB", 2, 5, together), test("TestC", 3, 5, "pass")];
    write(&stage, "all.jsonl", &all.concat());
    fs::write(stage.path("lab.test"), BINARY).unwrap();
    fs::set_permissions(stage.path("lab.test"), fs::Permissions::from_mode(0o700)).unwrap();
    stage
}

fn run(stage: &Stage, arguments: &str) -> Command {
    with_suite(stage, &format!("test --simulate --seed 1 {arguments}"))
}

fn with_suite(stage: &Stage, arguments: &str) -> Command {
    let mut command = with_go(stage, arguments, "./lab.test \"$@\"");
    let build = r#"eval "${2#-exec=} ./lab.test $FLAGS"; printf 'ok  \tlab\t0s\n'"#;
    let (dir, tests) = (stage.path("").canonicalize().unwrap(), ["TestA", "TestB", "TestC"]);
    let imports = if stage.path("no-lab").exists() { vec![] } else { vec!["labrpc"] };
    let package = json!({"path": "lab", "dir": dir, "tests": tests, "independent": true, "imports": imports});
    let manifest = json!({"packages": [package]});
    command.env("BUILD", build).env("MANIFEST", manifest.to_string());
    command
}

#[test]
fn results_and_output_are_in_order_when_a_later_test_ends_first() {
    let stage = suite("pass", "pass");
    assert!(Command::new("mkfifo").arg(stage.path("gate")).status().unwrap().success());
    let mut command = run(&stage, "-j 2 -o out go test");
    command.env("TestA", "cat gate").env("TestC", ": >gate");
    let lines = "ok    TestA (900 ns)\nok    TestB (900 ns)\nok    TestC (900 ns)\n";
    expect(&mut command, 0, &[lines, "3 passed in 3 s of simulated time", "open:   peerscope view out\n"]);
    let output = fs::read_to_string(stage.path("out/output.txt")).unwrap();
    assert_eq!(output, "output of TestA\noutput of TestB\noutput of TestC\nPASS\n\nok  \tlab\t(simulated)\n");
    let files = stage.files("out");
    assert!(files.len() == 5 && files[1].starts_with("lab.TestB."), "{files:?}");
}

#[test]
fn one_process_runs_all_tests_on_request() {
    for arguments in ["-j 1 go test", "go test -failfast", "go test -shuffle=on", "go test -json"] {
        let stage = suite("pass", "pass");
        expect(&mut run(&stage, arguments), 0, &["3 passed"]);
        assert_eq!(calls(&stage, "binary"), ["binary all"], "{arguments}");
    }
}

#[test]
fn tests_outside_the_labs_share_a_process() {
    let stage = suite("pass", "fail");
    fs::write(stage.path("no-lab"), "").unwrap();
    expect(&mut run(&stage, "-j 2 go test"), 1, &["FAIL  TestB", "--seed 1 -- go test\n"]);
}

#[test]
fn a_failure_counts_unless_the_test_passes_in_its_suite() {
    let parts = ["FAIL  TestB", "ok    TestC", "-- go test -run '^TestB$'\n", "verified", "view out/lab.TestB."];
    expect(&mut run(&suite("fail", "fail"), "-o out go test"), 1, &parts);
    let stage = suite("fail", "pass");
    expect(&mut run(&stage, "-o out go test"), 0, &["TestB fails only in a process of its own", "3 passed"]);
    assert_eq!(stage.files("out").len(), 3);
}

#[test]
fn a_bug_in_several_tests_is_described_once_and_each_test_is_replayed() {
    let stage = suite("pass", "fail");
    for name in ["TestB", "TestC"] {
        let mut events = test(name, 1, 5, "pass");
        for peer in [1, 2] {
            let leads =
                json!({"ts": 1_000_000_000, "test": name, "peer": peer, "term": 1, "kind": "role", "role": "leader"});
            events.insert(1, leads);
        }
        write(&stage, &format!("{name}.jsonl"), &events);
    }
    let parts = [
        "2 times in 2 tests",
        "peerscope lines out/lab.TestB.",
        "'^TestB$'\n        verified",
        "'^TestC$'\n        verified",
    ];
    expect(run(&stage, "-j 2 -o out go test").env("all", "exit 2"), 1, &parts);
}

#[test]
fn a_failure_that_needs_other_tests_is_replayed_in_one_process() {
    expect(&mut run(&suite("pass", "fail"), "-j 1 go test"), 1, &["--seed 1 -j 1 -- go test\n", "verified"]);
}

#[test]
fn the_runs_of_a_soak_are_replayed_in_one_process() {
    let stage = suite("fail", "fail");
    expect(
        &mut with_suite(&stage, "soak --simulate -n 2 -j 1 --format json go test"),
        1,
        &["--seed 2 -j 1 -- go test"],
    );
}

#[test]
fn a_crash_fails_the_run_and_later_tests_get_a_verdict() {
    let stage = suite("pass", "pass");
    let mut command = run(&stage, "go test");
    command.env("TestA", "echo 'panic: early'; exit 2").env("all", "exit 2");
    expect(&mut command, 1, &["panic: early", "ok    TestB", "ok    TestC"]);
}

#[test]
fn the_timeout_of_go_applies_to_the_sum_of_the_tests() {
    let stage = suite("pass", "fail");
    expect(run(&stage, "go test").env("FLAGS", "-test.timeout=-4s"), 0, &[]);
    expect(run(&stage, "go test").env("FLAGS", "-test.timeout=-2s"), 1, &["reach the -timeout", "FAIL  TestB"]);
}
