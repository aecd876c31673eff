//! Runs each program in the folders beside this file through `search`, `test` and `confirm`, which must agree.
//!
//! `expected.txt` has patterns for the report of `search`, and each patch begins with those for the answer of `confirm`.
//! The ignored tests need Go. `.ci/run` runs them, and `.ci/long` the slow ones.

#![cfg(all(target_os = "linux", target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod bug_list;
mod disk;
mod edits;
mod executables;
mod faults;
mod fixes;
mod gaps;
mod go_checks;
mod links;
mod live_log;
mod lock_orders;
mod nodes;
mod nodes_process;
mod platforms;
mod project;
mod questions;
mod rafts;
mod screening;
mod secrets;
mod stubs;
mod versions;
mod whole;
mod wrappers;

use std::fs;
use std::path::{Path, PathBuf};

use peerscope_test_support::is_thorough;

use self::project::{LIMITS, Project, folder, is_rust};

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn rust_programs() {
    check_all(true);
}

#[test]
#[ignore = "needs Go"]
fn go_programs() {
    check_all(false);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn failures_in_real_time_count_unless_the_search_must_be_repeatable() {
    let project = Project::new(folder("real_time"));
    project.expect(&format!("sed -i /doctest/d Cargo.toml && peerscope search {LIMITS} -- $TESTS"), 0, "");
    let expected = "passes_only_in_simulation .*no replay\n^  .doc tests";
    project.expect("peerscope search -j 1 --for 60min -- $TESTS", 1, expected);
    project.expect("peerscope search -n 1 --for 60min -- $TESTS --doc", 1, "^  .doc tests");
    project.expect("peerscope search -n 1 --for 60min -- $TESTS --doc absent", 2, "no test matches");
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    let mut all = Vec::from_iter(directory.read_dir().unwrap().map(|entry| entry.unwrap().path()));
    all.sort();
    all
}

fn check_all(in_rust: bool) {
    let mut results = Vec::new();
    for (name, status) in [("fails", 1), ("undecided", 2), ("listed", 0), ("passes", 0)] {
        for program in entries(&folder(name)).into_iter().filter(|it| is_rust(it) == in_rust) {
            results.push(std::panic::catch_unwind(|| check(&Project::new(program), status)).is_ok());
        }
    }
    assert!(!results.is_empty() && !results.contains(&false));
}

/// These run through every command in each test run. The others are only searched, except in `.ci/long`.
const ALWAYS_IN_FULL: [&str; 4] = ["check_then_act", "early_attempt", "needs_real_machine", "joined_thread"];

fn check(project: &Project, status: i32) {
    let expected = fs::read_to_string(project.source.join("expected.txt")).unwrap();
    let is_in_full = is_thorough() || ALWAYS_IN_FULL.iter().any(|name| project.source.ends_with(name));
    if is_in_full {
        check_default_mode(project, status);
    }
    project.expect(&format!("peerscope search {LIMITS} --save -- $TESTS"), status, &expected);
    if !is_in_full {
        return;
    }
    if status == 1 {
        project.expect("peerscope test --simulate --values never -- $TESTS", 1, "^saved failure .* happened again");
        return check_patches(project);
    }
    project.expect("test ! -e peerscope-failures && peerscope test --simulate --seed 1 -- $TESTS", status, "");
    project.write("notes.txt", "A change that fixes nothing.");
    project.expect(&format!("peerscope confirm {LIMITS} -- $TESTS"), 2, "^not shown");
    if status == 2 {
        project.expect(&format!("peerscope search {LIMITS} --accept -- $TESTS"), 0, "");
        project.expect(&format!("peerscope search {LIMITS} -- $TESTS"), 0, "^1 with known failures;");
        project.expect("peerscope test --simulate --seed 1 -- $TESTS", 0, "in real time");
    }
}

/// Without `-n`, a search also has batches, surveys and runs in real time. Its verdict must be the same.
fn check_default_mode(project: &Project, status: i32) {
    let limit = if status == 1 { "--for 10min --until-failure" } else { "--for 5s" };
    let total = ["^[0-9]+ passed;", "^[0-9]+ (flaky|failing)[,;]", "^[0-9]+ undecided[,;]"][status as usize];
    project.expect(&format!("peerscope search --seed 1 -j 1 {limit} -- $TESTS"), status, total);
}

fn check_patches(project: &Project) {
    let mut patches = entries(&project.source);
    patches.retain(|it| it.extension().is_some_and(|it| it == "patch"));
    for patch in &patches {
        let text = fs::read_to_string(patch).unwrap();
        let (answer, _) = text.split_once("\n\n").unwrap();
        let status = ["^fixed", "^still fails", "^not shown"].iter().position(|it| answer.starts_with(it)).unwrap();
        let name = patch.file_name().unwrap().display();
        let thorough = if answer.contains("data race") { "--thorough" } else { "" };
        project.expect(
            &format!("peerscope confirm {LIMITS} {thorough} --values never --patch {name} -- $TESTS"),
            status as i32,
            answer,
        );
    }
    project.expect(&format!("git apply fix.patch && peerscope search {LIMITS} -- $TESTS"), 0, "");
}
