//! `--simulate` on Cargo commands, with the tests of `samples/flaky`.
//!
//! Most ignored tests build that crate's optional dependencies. `.ci/run` runs them, and `.ci/long` the slow ones.

#![cfg(all(target_os = "linux", target_env = "gnu", any(target_arch = "x86_64", target_arch = "aarch64")))]

mod adapters;
mod builds;
mod node_processes;
mod nodes;
mod panics;
mod protocols;
mod questions;
mod rust_labs;
mod scenarios;
mod setups;
mod tasks;

use std::fs;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::Command;

const SEARCH: &str = "peerscope search -o \"$OUT\" --seed 1 -j 1 --until-failure --for 60min";

fn sample() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/flaky")
}

/// What a command printed, and its exit status.
struct Done {
    text: String,
    status: i32,
}

impl Done {
    #[track_caller]
    fn expect(self, status: i32, parts: &[&str]) -> Done {
        let missing = Vec::from_iter(parts.iter().filter(|part| !self.text.contains(**part)));
        assert!(
            self.status == status && missing.is_empty(),
            "exit {}, without {missing:?}:\n{}",
            self.status,
            self.text
        );
        self
    }

    #[track_caller]
    fn line(&self, start: &str) -> &str {
        let rest = self.text.lines().find_map(|line| Some(line.split_once(start)?.1));
        rest.unwrap_or_else(|| panic!("no `{start}` in:\n{}", self.text))
    }
}

/// Runs a command line in the sample. All tests share a build, and each has its own directories of runs.
fn shell(line: &str, variables: &[(&str, &str)]) -> Done {
    let shared = Path::new(env!("CARGO_TARGET_TMPDIR")).join("simulate");
    let has_atomics = variables.iter().all(|(name, _)| *name != "PEERSCOPE_ATOMICS");
    let binaries = Path::new(env!("CARGO_BIN_EXE_peerscope")).parent().unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", &format!("exec 2>&1; {line}")]).current_dir(sample());
    command.env("PATH", format!("{}:{}", binaries.display(), std::env::var("PATH").unwrap()));
    command.env("CARGO_TARGET_DIR", shared.join(if has_atomics { "target" } else { "plain target" }));
    command
        .env("PEERSCOPE_CACHE", shared.join("the cache"))
        .env("RUST_BACKTRACE", "0")
        .env_remove("CARGO_PROFILE_DEV_DEBUG");
    let scratch = tempfile::tempdir().unwrap();
    let done = command.env("OUT", scratch.path().join("out")).envs(variables.iter().copied()).output().unwrap();
    Done { text: String::from_utf8_lossy(&done.stdout).into(), status: done.status.code().unwrap() }
}

fn simulate(options: &str, cargo: &str) -> Done {
    shell(&format!("peerscope test -o \"$OUT\" --simulate --seed 1 {options} -- cargo test {cargo}"), &[])
}

/// Searches until the first failure. The number of runs is the only limit, so every machine gets the same result.
fn search(options: &str, cargo: &str) -> Done {
    shell(&format!("{SEARCH} {options} -- cargo test {cargo}"), &[])
}

/// "file:line" of the line that ends with a comment.
fn marked(file: &str, comment: &str) -> String {
    let source = fs::read_to_string(sample().join(file)).unwrap();
    format!("{file}:{}", 1 + source.lines().position(|line| line.ends_with(&format!("// {comment}"))).unwrap())
}

fn choices(cargo: &str, seed: u64, variables: &[(&str, &str)]) -> String {
    let line = format!("peerscope test -o \"$OUT\" -v --simulate --seed {seed} -- cargo test {cargo}");
    shell(&line, variables).expect(0, &[]).line("choices: ").to_owned()
}

/// Runs tests of `causes.rs` under rules whose fields are separated by spaces. Also prints the trace as JSON lines.
fn with_rules(rules: &[&str], seed: u64, test: &str) -> Done {
    let rules = String::from_iter(rules.iter().map(|rule| format!("point=sync {rule}\n").replace(' ', "\t")));
    let run = format!("peerscope run -o \"$OUT\" --simulate --seed {seed} -- cargo test --test causes {test}");
    let trace = "peerscope convert \"$OUT\"/*.pscope -";
    let line = format!("printf %s \"$PLAN\" >\"$OUT.plan\"; PEERSCOPE_PLAN=$OUT.plan {run}; {trace}");
    shell(&line, &[("PLAN", &format!("peerscope-plan 1 1\n{rules}"))])
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_system_behaves_as_the_kernel_does() {
    shell("cargo test --test system", &[]).expect(0, &["24 passed"]);
    let done = simulate("--verify", "--test system").expect(0, &["24 passed, 1 skipped in", "verified"]);
    assert!(!done.text.contains("in real time"), "{}", done.text);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn slow_tests_take_no_time() {
    simulate("", "--test time --test own_harness -- --test-threads=1")
        .expect(0, &["ok    a_day_passes (1 d", "ok    own_harness (1 h", "7 passed"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn the_seed_alone_decides_a_run() {
    let alone = choices("--test time choices", 1, &[]);
    assert_eq!(alone, choices("--test time choices", 1, &[("FLAKY_VERBOSE", "1")]), "printing changed it");
    assert_ne!(alone, choices("--test time choices", 2, &[]));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_fork_of_a_template_runs_as_a_new_process_does() {
    // The binary has run before, so it is forked, from a template that was started for another seed.
    let soak = "peerscope soak -o \"$OUT\" --simulate --seed 1 -n 3 -j 1 --keep -- cargo test --test time choices";
    let done = shell(&format!("{soak} >/dev/null 2>&1 && cat \"$OUT\"/3/output.txt"), &[]).expect(0, &[]);
    assert_eq!(done.line("choices: "), choices("--test time choices", 3, &[]));
}

#[test]
fn a_race_is_found_described_and_replayed() {
    let (check, update) = (marked("src/lib.rs", "the check"), marked("src/lib.rs", "the update"));
    let search = format!("{SEARCH} -n 500 -- cargo test --lib");
    let replay = "sed -n 's/^ *replay: //p' \"$OUT.txt\" | sh";
    let done = shell(&format!("{search} | tee \"$OUT.txt\"; {replay}"), &[]);
    let done = done.expect(1, &["verified: a replay gave the same events", "injected: "]);
    let order = done.line("flaky, order: ");
    assert!(order.contains(&check) || order.contains(&update), "{order}");
    assert!(done.text.contains("FAIL  tests::is_never_overdrawn"), "{}", done.text);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_search_finds_races_of_atomics_and_of_locks() {
    let line = marked("tests/failures.rs", "rare_lost_update");
    search("-n 2000", "--test failures rare_lost_update").expect(1, &["flaky, order: ", &line, "verified"]);
    let line = marked("tests/failures.rs", "rare_lock_order");
    let cause = format!("deadlock-cycle at {line}");
    search("-n 2000", "--test failures rare_lock_order").expect(1, &[&cause, "acquires lock", "verified"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_search_gives_each_test_its_own_result() {
    let search = "peerscope search -o \"$OUT\" --format json --seed 1 -j 1 -n 60 --for 60min";
    let tests = "--test failures --test outside --test time -- rare_lost_update returned_error child_process a_day";
    let done = shell(&format!("{search} -- cargo test {tests} 2>/dev/null"), &[]).expect(1, &[]);
    let report: serde_json::Value = serde_json::from_str(&done.text).unwrap();
    let tests = report["tests"].as_array().unwrap();
    let result = |name: &str| tests.iter().find(|test| test["name"].as_str().unwrap().contains(name)).unwrap();
    let results = ["rare_lost_update", "returned_error", "child_process", "a_day"].map(|name| &result(name)["result"]);
    assert_eq!(results, ["flaky", "fails", "passed", "passed"]);
    assert!(result("child_process")["real_time"].as_str().unwrap().contains("starts a child process"));
    assert_eq!(result("rare_lost_update")["failures"][0]["replay"]["verified"], true);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_search_sets_aside_a_test_that_does_not_finish_and_ends_on_a_signal() {
    let tests = "cargo test --test failures limited_";
    shell(&format!("peerscope search -o \"$OUT\" --for 300ms -- {tests}"), &[]).expect(2, &["unfinished: limited_"]);
    let search = format!("PEERSCOPE_PROGRESS=lines peerscope search -o \"$OUT\" --for 60min -- {tests} 2>\"$OUT.log\"");
    let stop = "until grep -qs searching \"$OUT.log\"; do sleep 0.1; done; kill $!; wait $!";
    shell(&format!("{search} & {stop}"), &[]).expect(130, &["then interrupted"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_thread_is_overtaken_after_equal_sleeps_and_after_a_long_lead() {
    for test in ["rare_race_after_equal_sleeps", "rare_race_after_a_long_lead"] {
        let line = marked("tests/failures.rs", test);
        search("-n 2000 --pause 0", &format!("--test failures {test}")).expect(1, &[&line]);
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_yield_does_not_always_let_another_thread_run() {
    let done = shell("peerscope soak -o \"$OUT\" -n 20 --simulate -- cargo test --test failures despite_a_yield", &[]);
    let done = done.expect(1, &[&marked("tests/failures.rs", "rare_failure_despite_a_yield")]);
    assert!(!done.text.contains("20 failed"), "{}", done.text);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_failure_that_a_sleep_decides_counts_only_up_to_the_pause() {
    search("-n 40 --pause 0", "--test time a_reply").expect(0, &["fails only with delays"]);
    search("-n 40", "--test time a_reply").expect(1, &["flaky"]);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn endless_polling_shows_its_line() {
    let line = marked("tests/failures.rs", "endless_polling");
    simulate("", "--test failures endless_polling").expect(1, &["did not finish", &line, "verified"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn each_kind_of_failure_shows_its_line() {
    for (test, words) in [
        ("missed_signal", "waits on condition `Condvar`"),
        ("silent_sender", "waits in `Receiver::recv()`"),
        ("join_of_a_library_thread", "waits to join"),
        ("leaked_guard_beside_a_ticker", "lock-never-released"),
        ("reader_that_never_leaves", "root cause: lock-never-released"),
        ("wait_of_a_former_holder", "waits in `Receiver::recv()`"),
        ("endless_spinning", "spins on memory"),
        ("panic_of_a_worker", "index out of bounds"),
    ] {
        let line = marked("tests/failures.rs", test);
        simulate("", &format!("--test failures {test}")).expect(1, &[words, &line, "verified"]);
    }
    let first =
        format!("1 error; first: test-failed at {}", marked("tests/failures.rs", "failure_after_an_intended_panic"));
    simulate("", "--test failures intended_panic").expect(1, &[&first]);
    simulate("", "--test failures returned_error").expect(1, &["no such account"]);
    simulate("", "--test failures stack_overflow").expect(1, &["fatal runtime error"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn tests_that_cannot_be_simulated_run_in_real_time() {
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, port) = server.local_addr().map(|it| (it.to_string(), format!("port {}", it.port()))).unwrap();
    let line = "peerscope test -o \"$OUT\" --simulate -- cargo test --test outside";
    let causes = ["starts a child process, at tests/outside.rs:", "address outside", &port, "blocks in a system call"];
    shell(line, &[("FLAKY_SERVER", &address)]).expect(0, &causes).expect(0, &["4 passed"]);
    let soak = "peerscope soak -o \"$OUT\" -n 1 --simulate -- cargo test --test outside child_process";
    shell(soak, &[]).expect(2, &["cannot simulate: the program starts"]);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn a_test_that_fails_only_in_simulation_is_undecided() {
    let line = marked("tests/differences.rs", "computing_takes_time");
    simulate("", "--test differences computing")
        .expect(2, &["2 undecided", "passes in real time", &line, "computes for long"]);
    search("-n 5", "--test differences computing_takes").expect(2, &["fails only under Peerscope"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_plan_does_not_apply_to_the_harness() {
    // The `main` that the compiler generates has the first line of the file.
    let plan = r"peerscope-plan 1 1\npoint=sync\tat=tests/time.rs:1\teffect=preempt\npoint=channel\tat=tests/time.rs:1\teffect=preempt\n";
    let run = "peerscope test -o \"$OUT\" -v --simulate --seed 1 -- cargo test --test time choices";
    let done = shell(&format!("printf '{plan}' >\"$OUT.plan\"; PEERSCOPE_PLAN=$OUT.plan {run}"), &[]);
    assert_eq!(done.expect(0, &[]).line("choices: "), choices("--test time choices", 1, &[]));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_pause_or_a_stall_breaks_a_test_that_needs_a_fast_machine() {
    let [sleep, reading] = ["the sleep", "the reading"].map(|comment| marked("tests/causes.rs", comment));
    let census = with_rules(&["effect=pause for=0"], 1, "lease").expect(0, &[r#""verdict":"pass""#]);
    let has = |parts: [&str; 2]| census.text.lines().any(|line| parts.iter().all(|part| line.contains(part)));
    assert!(has([&sleep, r#""place":"wake""#]) && has([&reading, r#""place":"clock""#]), "{}", census.text);
    assert!(has([&reading, r#""read":true"#]) && !has([&sleep, r#""read":true"#]), "{}", census.text);
    for (effect, at, duration, verdict) in
        [("pause", &sleep, 4, "pass"), ("pause", &sleep, 5, "fail"), ("stall", &reading, 5, "fail")]
    {
        let (what, verdict) = (format!(r#""what":"{effect}""#), format!(r#""verdict":"{verdict}""#));
        let parts = [&what, r#""own":true"#, &verdict];
        with_rules(&[&format!("effect={effect} for={duration}000000 at={at}")], 1, "lease").expect(0, &parts);
    }
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_salt_decides_a_choice_instead_of_the_seed() {
    let keys = marked("tests/causes.rs", "the keys");
    let choices = |seed, salt: u64, at: &str| {
        let order = format!("effect=choose for=0 kind=map-order salt={salt}{at}");
        let done = with_rules(&[&order, "effect=choose for=0 kind=clock salt=1005000000"], seed, "prints_its");
        done.expect(0, &[&keys, r#""choice":"map-order""#, r#""choice":"clock""#]).line("choices: ").to_owned()
    };
    let first = choices(1, 7, "");
    assert!(first.starts_with("995 "), "{first}");
    assert_eq!(first, choices(2, 7, &format!(" at={keys} nth=1")));
    assert_ne!(first, choices(1, 8, ""));
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_preemption_names_the_lines_of_the_test_on_both_sides() {
    let [first, second] = ["the first caller", "the second caller"].map(|comment| marked("tests/causes.rs", comment));
    let rule = format!("point=lock for=0 effect=preempt rank=1 nth=1 at={}", marked("src/lib.rs", "the update"));
    let parts = [format!(r#""caller":"{second}""#), format!(r#""overtaken_caller":"{first}""#)];
    with_rules(&[&rule], 1, "calls_a_helper").expect(0, &[&parts[0], &parts[1]]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn tests_share_a_process_as_under_cargo() {
    simulate("", "--test causes volume -- --test-threads=1").expect(0, &["2 passed"]);
    let finding = format!("test-failed at {}", marked("tests/causes.rs", "the high volume"));
    let parts = [
        "FAIL  volume_is_high",
        "ok    volume_is_reset",
        &finding,
        "--seed 1 -- cargo test --test causes volume\n",
        "verified",
    ];
    simulate("", "--test causes volume").expect(1, &parts);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_dev_dependency_is_built_only_if_a_test_needs_it() {
    let root = tempfile::tempdir().unwrap();
    let manifest = |name: &str, rest: &str| format!("[package]\nname = '{name}'\nedition = '2021'\n{rest}");
    let dependencies = "[dev-dependencies]\nbroken.path = '../broken'\nodd-name.path = '../odd'";
    for (file, text) in [
        ("own/Cargo.toml", &*manifest("own", dependencies)),
        ("own/tests/plain.rs", "#[test] fn passes() {}"),
        ("own/tests/named.rs", "use broken as _;"),
        ("own/tests/unnamed.rs", "#[test] fn passes() { assert!(other::YES) }"),
        ("broken/Cargo.toml", &manifest("broken", "")),
        ("broken/src/lib.rs", "compile_error!(\"it was compiled\");"),
        ("odd/Cargo.toml", &manifest("odd-name", "[lib]\nname = 'other'")),
        ("odd/src/lib.rs", "pub const YES: bool = true;"),
    ] {
        let path = root.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).and_then(|()| fs::write(path, text)).unwrap();
    }
    let run = |test: &str| {
        let line =
            "cd \"$ROOT/own\" && cargo fetch && peerscope test -o \"$OUT\" --simulate -- cargo test --test $TEST";
        shell(line, &[("ROOT", root.path().to_str().unwrap()), ("CARGO_TARGET_DIR", "target"), ("TEST", test)])
    };
    run("plain").expect(0, &["1 passed"]);
    run("named").expect(2, &["it was compiled"]);
    fs::write(root.path().join("broken/src/lib.rs"), "").unwrap();
    run("unnamed").expect(0, &["1 passed"]);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn each_test_of_a_soak_has_its_own_time_limit() {
    let soak = "peerscope soak -o \"$OUT\" -n 1 --simulate --time-limit 1s -- cargo test --test failures limited_";
    shell(&format!("{soak}; ls \"$OUT/1\""), &[]).expect(0, &["took longer than 1s", "failures.limited_quick_test."]);
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn the_users_compiler_flags_do_not_hide_a_race() {
    let flags =
        "RUSTFLAGS=\"-Ctarget-feature=+crt-static --remap-path-prefix=$(pwd -P)=/x\" CARGO_PROFILE_RELEASE_LTO=fat";
    shell(&format!("{flags} {SEARCH} -n 500 -- cargo test --release --lib"), &[])
        .expect(1, &["flaky, order: ", "tests::is_never_overdrawn", "at src/lib.rs:"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn doc_tests_run_in_real_time() {
    simulate("", "--doc").expect(0, &["doc tests are not simulated; 1 passed"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_run_that_tests_nothing_is_an_error() {
    simulate("", "--lib no_such_test").expect(2, &["no test matches the filter"]);
    for options in ["", "--simulate"] {
        let soak = format!("peerscope soak -o \"$OUT\" --for 60min {options} -- cargo test --test system no_such_test");
        shell(&soak, &[]).expect(2, &["no test matches the filter"]);
    }
    simulate("", "--test no_such_file").expect(2, &["no test target named", "the build failed"]);
    simulate("", "--target aarch64-apple-darwin").expect(2, &["only on Linux with glibc"]);
    shell("peerscope test --simulate -- cargo build", &[]).expect(2, &["`cargo test`"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn a_program_runs_in_the_foreground_and_leaves_a_trace() {
    let line =
        "peerscope run -o \"$OUT\" --simulate -- cargo run -- 25 && peerscope log \"$OUT\" && peerscope check \"$OUT\"";
    shell(line, &[]).expect(0, &["empty after 4 days", "src/main.rs:"]);
    let hang = "peerscope run -o \"$OUT\" --simulate -- cargo test --test failures silent_sender";
    shell(hang, &[]).expect(124, &[&marked("tests/failures.rs", "silent_sender")]);
    shell("peerscope run -o \"$OUT\" --time-limit 100ms -- sleep 600", &[]).expect(124, &["time limit"]);
}

#[test]
#[ignore = "heavy; .ci/run runs it"]
fn without_atomics_it_still_simulates_and_reports_that() {
    let line = "peerscope test -o \"$OUT\" --simulate -- cargo test --test time a_day";
    shell(line, &[("PEERSCOPE_ATOMICS", "off")]).expect(0, &["a search is much weaker", "1 passed in 1 d"]);
}

#[test]
#[ignore = "builds tokio and parking_lot"]
fn libraries_need_no_edits() {
    let tests = "--features libraries --test libraries";
    simulate("--verify", &format!("{tests} correct")).expect(0, &["3 passed in 12 h", "verified"]);
    search("-n 40 --pause 0", &format!("{tests} correct_if")).expect(0, &["fails only with delays"]);
    let line = marked("tests/libraries.rs", "rare_lost_notification");
    search("-n 2000", &format!("{tests} rare")).expect(1, &["flaky, order: ", &line]);
    let line = marked("tests/libraries.rs", "write_while_reading");
    simulate("", &format!("{tests} write_while_reading")).expect(1, &["self-deadlock", &line]);
}

#[test]
#[ignore = "builds tokio and parking_lot"]
fn an_async_hang_shows_each_await() {
    let [receiver, join] = ["the receiver", "the join"].map(|comment| marked("tests/libraries.rs", comment));
    let done = simulate("", "--features libraries --test libraries silent_async_sender");
    let done = done.expect(1, &["1 error;", &receiver, &join, "verified"]);
    assert!(!done.text.contains("ended.recv") && !done.text.contains("aborted.recv"), "{}", done.text);
}

#[test]
#[ignore = "builds the peerscope crate"]
fn a_program_that_records_itself_gets_one_trace() {
    let tests = "--features recorded --test recorded";
    let cause = format!("double-vote at {}", marked("tests/recorded.rs", "one_vote"));
    search("-n 2000", &format!("{tests} one_vote")).expect(1, &[&cause, "  order: ", "verified"]);
    simulate("", &format!("{tests} untracked_lock")).expect(1, &["root cause: deadlock-cycle", "verified"]);
    let quiet = choices(&format!("{tests} choices"), 1, &[]);
    assert_eq!(quiet, choices(&format!("{tests} choices"), 1, &[("FLAKY_VERBOSE", "1")]), "`dprintf!` changed the run");
}

#[test]
#[ignore = "slow; .ci/long runs it"]
fn the_recorder_delays_in_virtual_time_beside_tokio() {
    let schedule = r#"version = 1\nseed = 1\nsimulated = true\n[[delay]]\npoint = "POINT"\nduration = "5ms"\n"#;
    for (test, point, status, words) in
        [("choices", "lock", 0, "injected: "), ("paused_clock", "start", 2, "never fired")]
    {
        let write = format!("printf '{}' >\"$OUT.toml\"", schedule.replace("POINT", point));
        let run = "peerscope test -o \"$OUT\" --schedule \"$OUT.toml\" -- cargo test --all-features --test recorded";
        shell(&format!("{write}; {run} {test}"), &[]).expect(status, &[words]);
    }
}

#[test]
#[ignore = "needs gdb and nextest"]
fn gdb_and_nextest_repeat_the_same_run() {
    let expected = choices("--test time choices", 1, &[]);
    let nextest =
        "peerscope test -o \"$OUT\" -v --simulate --seed 1 -- cargo nextest run --test time -E 'test(choices)'";
    assert_eq!(shell(nextest, &[]).expect(0, &["1 passed"]).line("choices: "), expected);
    let commands = "printf 'break time::choices\\nrun\\ncontinue\\n'";
    let gdb =
        format!("{commands} | peerscope run -o \"$OUT\" --gdb --simulate --seed 1 -- cargo test --test time choices");
    assert_eq!(shell(&gdb, &[]).expect(0, &["Breakpoint 2, time::choices"]).line("choices: "), expected);
}

#[test]
#[ignore = "needs git"]
fn only_the_right_fix_is_confirmed_in_a_shared_build_directory() {
    const BUG: &str = "fn take(n: &std::sync::Mutex<i32>) {
        if *n.lock().unwrap() > 0 {
            *n.lock().unwrap() -= 1;
        }
    }
    #[test]
    fn last() {
        let n = std::sync::Mutex::new(1);
        std::thread::scope(|scope| _ = [scope.spawn(|| take(&n)), scope.spawn(|| take(&n))]);
        assert_eq!(*n.lock().unwrap(), 0);
    }";
    let confirm = |edit: &str| {
        let line = r#"mkdir -p "$OUT/src" && cd "$OUT" && printf '%s\n' "$BUG" >src/lib.rs &&
            printf '[package]\nname = "stock"\nedition = "2021"\n' >Cargo.toml &&
            sed "$EDIT" src/lib.rs | diff -u -L a/src/lib.rs -L b/src/lib.rs src/lib.rs - >edit.patch
            peerscope confirm --seed 1 -j 1 -n 100 --for 60min --patch edit.patch -- cargo test --lib"#;
        shell(line, &[("BUG", BUG), ("EDIT", edit)])
    };
    confirm("s/-= 1/= 0/").expect(0, &["fixed: test-failed", "new: 0 of 100"]);
    confirm("s/-= 1/+= -1/").expect(1, &["still fails: test-failed", "replay: "]);
}
