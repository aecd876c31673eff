//! Which panics are findings. The first one leads a report, whatever panics after it.

use super::{marked, shell};

const TESTS: [&str; 5] = [
    "poisoned_by_a_thread",
    "poisoned_and_then_aborted",
    "aborted_by_a_destructor",
    "aborted_on_a_thread",
    "poisoned_before_the_recorder_starts",
];

fn check(tests: &[&str], options: &str, features: &str) {
    for test in tests {
        let line = format!("peerscope test -o \"$OUT\" {options} -- cargo test {features} --test panics {test}");
        let done = shell(&line, &[]).expect(1, &["the state is empty"]);
        assert!(done.line("error [").contains(&marked("tests/panics.rs", "first")), "{test}: {}", done.text);
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_first_panic_leads_without_the_recorder() {
    check(&TESTS[..4], "--simulate --seed 1", "");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn the_first_panic_leads_beside_the_recorder() {
    check(&TESTS, "--simulate --seed 1", "--features recorded");
}

/// Runs the passing tests of `survivors.rs`.
fn only_the_dead_thread_is_a_warning(options: &str, features: &str) {
    let line = format!("peerscope test -o \"$OUT\" {options} -- cargo test {features} --test survivors");
    let parts = ["4 passed", "1 warning", "the thread dies", &marked("tests/survivors.rs", "dies")];
    let done = shell(&line, &[]).expect(0, &parts);
    assert!(done.line("warning [").starts_with("task-panicked/"), "{}", done.text);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_dead_thread_is_a_warning_in_a_simulation() {
    only_the_dead_thread_is_a_warning("--simulate --seed 1", "");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_dead_thread_is_a_warning_in_real_time() {
    only_the_dead_thread_is_a_warning("", "--features recorded");
}
