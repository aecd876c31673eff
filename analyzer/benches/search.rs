//! Measures what a run of `peerscope search` costs beside a start of the plain test binary, and how it scales to two cores.
//!
//! It also measures what recording tokio's tasks costs, in the async tests of `samples/flaky`.
//!
//! It builds a small test in Rust, and one in Go if `go` is on the `PATH`. `PEERSCOPE_TEST_COMMAND` replaces the command.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs};

const SECONDS: u64 = 3;

const GO: &str = "package small\nimport (\"sync\"; \"testing\")\nfunc TestAdds(t *testing.T) {
    var mu sync.Mutex; var wg sync.WaitGroup; n := 0
    for i := 0; i < 2; i++ { wg.Add(1); go func() { defer wg.Done(); mu.Lock(); n++; mu.Unlock() }() }
    if wg.Wait(); n != 2 { t.Fatal(n) }\n}\n";
const RUST: &str = "#[test] fn adds() {
    let n = std::sync::Mutex::new(0);
    std::thread::scope(|scope| (0..2).for_each(|_| _ = scope.spawn(|| *n.lock().unwrap() += 1)));
    assert_eq!(*n.lock().unwrap(), 2);\n}\n";

fn main() {
    let directory = env::temp_dir().join(format!("peerscope-search-{}", std::process::id()));
    fs::create_dir_all(directory.join("src")).unwrap();
    for (file, text) in [
        ("go.mod", "module small\ngo 1.22\n"),
        ("small_test.go", GO),
        ("Cargo.toml", "[package]\nname = 'small'\nedition = '2021'\n"),
        ("src/lib.rs", RUST),
    ] {
        fs::write(directory.join(file), text).unwrap();
    }
    for (build, test) in [("rustc --test src/lib.rs -o plain", "cargo test --lib"), ("go test -c -o plain", "go test")]
    {
        if !command(build, &directory).status().is_ok_and(|status| status.success()) {
            println!("{test}: not measured, because `{build}` failed");
            continue;
        }
        let plain = starts_per_second(&directory.join("plain"));
        let [one, two] = [1, 2].map(|jobs| runs_per_second(&directory, test, jobs));
        println!("{test}: {plain:.0} plain starts a second; {one:.0} runs on one core, {two:.0} on two");
        println!(
            "  a run takes {:.2} times a plain start; two cores give {:.2} times the runs",
            plain / one,
            two / one
        );
    }
    fs::remove_dir_all(directory).unwrap();
    let [with, without] = ["on", "off"].map(async_runs_per_second);
    println!("tokio: recording its tasks makes a simulated run take {:.2} times as long", without / with);
}

fn peerscope() -> Command {
    Command::new(env::var("PEERSCOPE_TEST_COMMAND").unwrap_or(env!("CARGO_BIN_EXE_peerscope").into()))
}

/// These runs have no injections, so both settings execute the same steps.
fn async_runs_per_second(tasks: &str) -> f64 {
    let mut soak = peerscope();
    let tests = "cargo test --features libraries --test tasks --test libraries correct";
    soak.args(format!("soak --simulate --format json --for {SECONDS}s -j 1 -- {tests}").split(' '));
    soak.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../samples/flaky")).env("PEERSCOPE_TASKS", tasks);
    let report: serde_json::Value = serde_json::from_slice(&soak.output().unwrap().stdout).unwrap();
    report["runs"].as_f64().unwrap() / SECONDS as f64
}

fn command(line: &str, directory: &Path) -> Command {
    let mut words = line.split(' ');
    let mut command = Command::new(words.next().unwrap());
    command.args(words).current_dir(directory).env_remove("CARGO_TARGET_DIR");
    command
}

fn starts_per_second(binary: &Path) -> f64 {
    let (begin, mut count) = (Instant::now(), 0.0);
    while begin.elapsed() < Duration::from_secs(SECONDS) {
        assert!(Command::new(binary).stdout(Stdio::null()).status().unwrap().success());
        count += 1.0;
    }
    count / begin.elapsed().as_secs_f64()
}

fn runs_per_second(directory: &Path, test: &str, jobs: usize) -> f64 {
    let mut search = peerscope();
    search.args(format!("search --for {SECONDS}s -j {jobs} -- {test}").split(' '));
    let done = search.current_dir(directory).env_remove("CARGO_TARGET_DIR").output().unwrap();
    let text = String::from_utf8_lossy(&done.stdout);
    let runs = text.split_once("1 passed; ").and_then(|(_, rest)| rest.split(' ').next()?.parse::<f64>().ok());
    runs.unwrap_or_else(|| panic!("{text}{}", String::from_utf8_lossy(&done.stderr))) / SECONDS as f64
}
