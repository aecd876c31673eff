//! Ordinary projects whose layout or tools must not change the result.

use std::fs;

use super::{Done, shell};

/// Runs `line` in a new package with these files.
fn in_package(name: &str, files: &[(&str, &str)], line: &str) -> Done {
    let directory = tempfile::tempdir().unwrap();
    let manifest = format!("[workspace]\n[package]\nname = '{name}'\nversion = '0.1.0'\nedition = '2021'");
    for (path, text) in files.iter().chain([&("Cargo.toml", &*manifest)]) {
        let path = directory.path().join("package").join(path);
        fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap();
    }
    shell(&format!("cd '{}/package' && {line}", directory.path().display()), &[])
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_test_finds_a_binary_with_a_hyphen() {
    let test = "#[test] fn runs() { assert!(std::fs::metadata(env!(\"CARGO_BIN_EXE_two-words\")).is_ok()) }";
    let files = [("src/main.rs", "fn main() {}"), ("tests/binary.rs", test)];
    in_package("two-words", &files, "peerscope test -o \"$OUT\" --simulate -- cargo test").expect(0, &["1 passed"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn binaries_that_share_a_file_do_not_fail_each_other() {
    // The loop makes a collision of the two processes certain.
    const TEST: &str = r#"use std::{fs, path::Path};
        #[test] fn passes() {}
        #[test] fn uses_the_directory() {
            fs::create_dir("shared").inspect_err(|_| fs::write("collided", "").unwrap()).unwrap();
            while !Path::new("collided").exists() {}
            fs::remove_dir("shared").unwrap();
        }"#;
    let line = "peerscope test -o \"$OUT\" --simulate --seed 1 -j 2 -- cargo test";
    in_package("sharing", &[("tests/first.rs", TEST), ("tests/second.rs", TEST)], line)
        .expect(0, &["4 passed", "failed beside other tests", "AlreadyExists"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn tests_share_a_static_also_beside_one_that_cannot_be_simulated() {
    const TESTS: &str = r#"use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
        static IS_TAKEN: AtomicBool = AtomicBool::new(false);
        fn take() { assert!(!IS_TAKEN.swap(true, SeqCst), "taken twice") }
        #[test] fn first() { take() }
        #[test] fn second() { take() }
        #[test] fn starts_a_process() { std::process::Command::new("true").status().unwrap(); }
        #[test] #[should_panic] fn expects() { panic!() }
        #[test] #[ignore = "on purpose"] fn ignored() {}"#;
    let run = |command: &str| {
        let line = format!("peerscope {command} -o \"$OUT\" --seed 1 -- cargo test --lib -- --test-threads=1");
        in_package("taking", &[("src/lib.rs", TESTS)], &line)
    };
    run("test --simulate")
        .expect(1, &["FAIL  second", "3 passed, 1 skipped, 1 failed", "in real time: 1 test", "verified"]);
    for command in ["soak --simulate -n 1", "search -j 1 -n 1 --for 60min"] {
        run(command).expect(1, &["taken twice"]);
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_race_of_fetch_min_is_found_through_a_symbolic_link() {
    const TEST: &str = "use std::sync::atomic::{AtomicI8, Ordering::SeqCst};
        static BOUNDS: [AtomicI8; 2] = [AtomicI8::new(9), AtomicI8::new(9)];
        #[test] fn bounds_are_ordered() {
            let lowering = std::thread::spawn(|| BOUNDS.iter().for_each(|bound| _ = bound.fetch_min(1, SeqCst)));
            assert!(BOUNDS[1].load(SeqCst) == BOUNDS[0].load(SeqCst) || BOUNDS[1].load(SeqCst) == 1);
            lowering.join().unwrap();
        }";
    let search = "peerscope search -o \"$OUT\" --seed 1 -j 1 -n 200 --for 60min";
    let line = format!("cd .. && ln -s package link && {search} -- cargo test --lib --manifest-path link/Cargo.toml");
    in_package("bounds", &[("src/lib.rs", TEST)], &line).expect(1, &["flaky, order", "src/lib.rs:4"]);
}

#[test]
#[ignore = "needs nextest"]
fn nextest_neither_writes_nor_removes_a_junit_file() {
    let files = [
        ("src/lib.rs", "#[test] fn fails() { panic!() }"),
        (".config/nextest.toml", "profile.ci.junit.path = 'junit.xml'"),
    ];
    let line = "mkdir -p target/nextest/ci && echo earlier >target/nextest/ci/junit.xml; \
                peerscope test -o \"$OUT\" --simulate -- cargo nextest run --profile ci; \
                echo files: $(find . -name '*.xml' -exec cat {} +)";
    in_package("junit", &files, line).expect(0, &["1 failed", "--report junit", "files: earlier\n"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_test_that_starts_a_process_meets_the_others_in_real_time() {
    let tests = r#"use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
        static IS_SET: AtomicBool = AtomicBool::new(false);
        #[test] fn first() { IS_SET.store(std::process::Command::new("true").status().is_ok(), SeqCst); }
        #[test] fn second() { assert!(!IS_SET.load(SeqCst)); }"#;
    let search = "peerscope search -o \"$OUT\" --seed 1 -j 1 -n 5 --for 60min -- cargo test --lib -- --test-threads=1";
    let cause = "flaky, other test: fails in one process with first";
    in_package("meeting", &[("src/lib.rs", tests)], search).expect(1, &[cause, "replay: peerscope test -- cargo test"]);
}
