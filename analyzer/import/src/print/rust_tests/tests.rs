//! Tests that the importer extracts the right test names, verdicts and failure messages from the output of `cargo test`
//! and nextest.

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::rules::Rule;
use crate::test_support::import_with;

const CARGO: &str = "
running 5 tests
test a::passes ... ok
test a::slow ... ignored, takes long
test a::calm - should panic ... FAILED
test a::fails ... FAILED
test src/lib.rs - f (line 1) - compile ... ok

failures:

---- a::calm stdout ----
note: test did not panic as expected
---- a::fails stdout ----
S0 leads T1
thread 'worker' (7) panicked at src/net.rs:3:1:
closed

thread 'a::fails' (8) panicked at src/lib.rs:8:80:
two leaders
  left: 1

failures:
    a::calm
    a::fails

test result: FAILED. 2 passed; 2 failed; 1 ignored
error: test failed, to rerun pass `--lib`
";

const NEXTEST: &str = "
    Starting 3 tests across 1 binary (1 test skipped)
        SKIP [         ] (───) lab a::slow
  TRY 1 FAIL [   0.007s] (───) lab a::flaky
  stdout ───
    running 1 test
    S0 leads T1
    test a::flaky ... FAILED
    test result: FAILED. 0 passed; 1 failed
  stderr ───
    thread 'a::flaky' panicked at 'no leader', src/lib.rs:13:26
  TRY 2 PASS [   0.008s] (1/3) lab a::flaky
        SLOW [>  0.300s] (───) lab a::hangs
     TIMEOUT [   0.603s] (2/3) lab a::hangs
    running 1 test
    S1 leads T1
        PASS [   0.005s] lab::other a::passes
     Summary [   0.604s] 3 tests run: 2 passed (1 flaky), 1 timed out, 1 skipped
   FLAKY 2/2 [   0.008s] (1/3) lab a::flaky
     TIMEOUT [   0.603s] (2/3) lab a::hangs
    running 1 test
    S1 leads T1
error: test run failed
";

/// The given fields of each event of one kind, and the gaps.
fn read(text: &str, kind: &str, fields: &[&str]) -> (Value, Vec<String>) {
    let rule = json!({"pattern": r"^S(?<peer>\d+) leads T(?<term>\d+)", "kind": "role", "role": "leader"});
    let rules = [Rule::new(rule.as_object().unwrap().clone()).unwrap()];
    let (events, summary) = import_with(crate::detect(text.as_bytes(), &[]).unwrap(), text, &rules);
    let events = events.iter().filter(|event| event["kind"] == kind);
    (events.map(|event| fields.iter().map(|&name| event[name].clone()).collect::<Value>()).collect(), summary.gaps)
}

fn verdicts(text: &str) -> Value {
    read(text, "test.end", &["test", "verdict", "why", "src"]).0
}

#[test]
fn cargo_test_gives_each_failure_its_own_panic() {
    let expected = json!([
        ["a::passes", "pass", null, null],
        ["a::slow", "skip", null, null],
        ["src/lib.rs - f (line 1)", "pass", null, null],
        ["a::calm", "fail", "test did not panic as expected", null],
        ["a::fails", "fail", "two leaders left: 1", "src/lib.rs:8"],
    ]);
    assert_eq!(verdicts(CARGO), expected);
    assert_eq!(verdicts(&CARGO.replace(" stdout", "\u{a0}stdout")), expected);
    assert_eq!(read(CARGO, "role", &["test"]).0, json!([["a::fails"]]));
}

#[test]
fn nextest_reports_each_attempt_once() {
    let expected = json!([
        ["lab a::slow", "skip", null, null],
        ["lab a::flaky#2", "pass", null, null],
        ["lab::other a::passes", "pass", null, null],
        ["lab a::flaky", "fail", "no leader", "src/lib.rs:13"],
        ["lab a::hangs", "fail", "it timed out", null],
    ]);
    assert_eq!(verdicts(NEXTEST), expected);
    assert_eq!(read(NEXTEST, "role", &["test", "peer"]).0, json!([["lab a::flaky", 0], ["lab a::hangs", 1]]));
}

#[test]
fn a_crash_fails_the_running_test_or_the_run() {
    let crash = "error: test failed, to rerun pass `--lib`\n  process didn't exit successfully: `lab` (signal: 6)\n";
    for (start, test) in [("", Value::Null), ("test a ... \n", json!("a"))] {
        assert_eq!(verdicts(&format!("running 2 tests\n{start}{crash}")), json!([[test, "fail", "signal: 6", null]]));
    }
}

#[test]
fn uncaptured_output_is_checked_only_if_its_test_is_known() {
    let output = "S0 leads T1\nthread 'a' panicked at a.rs:1:2:\nno\ntest a ... FAILED\n";
    let (single, parallel) = (format!("running 1 test\n{output}"), format!("running 2 tests\n{output}"));
    assert_eq!(read(&single, "role", &["test"]), (json!([["a"]]), Vec::new()));
    let (roles, gaps) = read(&parallel, "role", &["test"]);
    assert!(roles == json!([]) && gaps[0].contains("--test-threads=1"), "{roles} {gaps:?}");
    for text in [single, parallel] {
        assert_eq!(verdicts(&text), json!([["a", "fail", "no", "a.rs:1"]]));
    }
}

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn both_runners_give_the_printed_verdicts(
        tests in prop::collection::btree_map("[a-zé_]{1,6}(::[a-z0-9]{1,6})?", 0..3_usize, 1..6),
        noise in "S[0-9] [ -~]{0,20}",
        prefix in "|lab-1  \\| |2026-01-02T10:00:00Z ",
    ) {
        for (binary, words) in [("", ["ok", "ignored", "FAILED"]), ("lab ", ["PASS", "SKIP", "SIGSEGV"])] {
            let line = |(name, &verdict): (&String, &usize)| match binary {
                "" => format!("{prefix}test {name} ... {}\n{prefix}{noise}\n", words[verdict]),
                _ => format!("{prefix}{:>12} [   0.1s] (1/9) lab {name}\n{prefix}{noise}\n", words[verdict]),
            };
            let found = read(&tests.iter().map(line).collect::<String>(), "test.end", &["name", "verdict"]).0;
            prop_assert_eq!(found.as_array().unwrap().len(), tests.len());
            for (name, &verdict) in &tests {
                let expected = json!([format!("{binary}{name}"), (["pass", "skip", "fail"][verdict])]);
                prop_assert!(found.as_array().unwrap().contains(&expected), "{found}");
            }
        }
    }

    #[test]
    fn damage_never_hides_a_failed_run(cuts: [prop::sample::Index; 2], noise in "\\PC{0,6}") {
        for text in [CARGO, NEXTEST] {
            let [end, start] = cuts.map(|cut| text.floor_char_boundary(cut.index(text.len())));
            let text = [&text[..end], &noise, &text[start..], "\nerror: test run failed\n"].concat();
            prop_assert!(read(&text, "test.end", &["verdict"]).0.as_array().unwrap().contains(&json!(["fail"])));
        }
    }
}
