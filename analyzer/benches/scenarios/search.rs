//! Watches one running search: its CPU time, the bugs that it announces, and its result.

use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStderr, Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use serde_json::Value;

use super::corpus::Checkout;

pub(super) struct Search {
    child: Child,
    notes: BufReader<ChildStderr>,
    report: PathBuf,
    first_run: Instant,
    pub(super) cpu_of_build: f64,
}

/// The times are without the build.
#[derive(Clone, Copy)]
pub(super) struct Finished {
    pub(super) scenarios: f64,
    /// The failed runs of all tests.
    pub(super) failed: f64,
    pub(super) cpu_seconds: f64,
    pub(super) seconds: f64,
}

impl Search {
    /// Returns when its first run begins.
    pub(super) fn start(command: &mut Command, copy: &Checkout) -> Search {
        let _ = fs::remove_dir_all(&copy.runs);
        let report = copy.runs.with_extension("json");
        let mut child = command.stdout(fs::File::create(&report).unwrap()).stderr(Stdio::piped()).spawn().unwrap();
        let mut notes = BufReader::new(child.stderr.take().unwrap());
        while !has_run(&copy.runs) {
            assert!(child.try_wait().unwrap().is_none(), "{}", io::read_to_string(&mut notes).unwrap());
            thread::sleep(Duration::from_millis(2));
        }
        Search { cpu_of_build: cpu_of_tree(child.id()), child, notes, report, first_run: Instant::now() }
    }

    pub(super) fn cpu_seconds(&self) -> f64 {
        cpu_of_tree(self.child.id()) - self.cpu_of_build
    }

    /// Waits until it has announced a bug with each of these words, or has ended. Returns those that it has missed.
    pub(super) fn await_bugs(&mut self, words: &[String]) -> Vec<String> {
        let mut missing = words.to_vec();
        for line in (&mut self.notes).lines().map(Result::unwrap).filter(|line| line.contains("found:")) {
            missing.retain(|sought| !line.split([' ', '/']).any(|word| word == sought));
            if missing.is_empty() {
                break;
            }
        }
        missing
    }

    /// Samples it for some seconds. Returns the part of its CPU time in the functions that begin with one of `prefixes`.
    pub(super) fn percent_in(&self, prefixes: &[&str], samples: &Path) -> Option<f64> {
        // The runs of a Rust test are forks of a child that lasts. `perf` fails on a child that has ended meanwhile.
        thread::sleep(Duration::from_secs(1));
        let earlier = children(self.child.id());
        thread::sleep(Duration::from_secs(4));
        let mut processes = self.child.id().to_string();
        for lasting in children(self.child.id()).iter().filter(|child| earlier.contains(child)) {
            processes += &format!(",{lasting}");
        }
        let mut record = Command::new("perf");
        record.args(["record", "-p", &processes, "-o"]).arg(samples).args(["sleep", "6"]);
        record.output().ok().filter(|output| output.status.success())?;
        // The test binary, which has the names, lasts only as long as the search.
        let script = Command::new("perf").args(["script", "-F", "ip,sym", "-i"]).arg(samples).output().ok()?;
        let text = String::from_utf8_lossy(&script.stdout);
        let functions = Vec::from_iter(text.lines().filter_map(|line| line.split_whitespace().nth(1)));
        let own = functions.iter().filter(|name| prefixes.iter().any(|prefix| name.starts_with(prefix))).count();
        (own > 0).then(|| 100.0 * own as f64 / functions.len() as f64)
    }

    pub(super) fn finish(mut self) -> Finished {
        io::copy(&mut self.notes, &mut io::sink()).unwrap();
        // Its times can be read until it is reaped.
        let cpu_seconds = self.cpu_seconds();
        let seconds = self.first_run.elapsed().as_secs_f64();
        self.child.wait().unwrap();
        let report: Value = serde_json::from_slice(&fs::read(&self.report).unwrap()).unwrap();
        let tests = report["tests"].as_array().unwrap();
        let is_scenario = |test: &&Value| test["name"].as_str().unwrap().to_lowercase().contains("scenario");
        let scenarios = tests.iter().filter(is_scenario).map(|test| test["runs"].as_f64().unwrap()).sum();
        let failed = tests.iter().map(|test| test["failed"].as_f64().unwrap()).sum();
        Finished { scenarios, failed, cpu_seconds, seconds }
    }

    /// Ends it with a signal that lets it remove its files.
    pub(super) fn stop(self) {
        Command::new("sh").args(["-c", &format!("kill {}", self.child.id())]).status().unwrap();
        self.finish();
    }
}

fn has_run(runs: &Path) -> bool {
    let mut entries = fs::read_dir(runs).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name().to_string_lossy().parse::<u64>().is_ok())
}

/// Returns the CPU seconds of a process and of all its descendants, whether they are running or have ended.
fn cpu_of_tree(process: u32) -> f64 {
    const TICKS_PER_SECOND: f64 = 100.0;
    let status = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let Some((_name, fields)) = status.rsplit_once(") ") else { return 0.0 };
    // These are utime, stime, cutime and cstime.
    let ticks: f64 = fields.split(' ').skip(11).take(4).map(|field| field.parse::<f64>().unwrap()).sum();

    ticks / TICKS_PER_SECOND + children(process).into_iter().map(cpu_of_tree).sum::<f64>()
}

fn children(process: u32) -> Vec<u32> {
    let mut all = Vec::new();
    for thread in fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten() {
        let list = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
        all.extend(list.split_whitespace().map(|child| child.parse::<u32>().unwrap()));
    }
    all
}
