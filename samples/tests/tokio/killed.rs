//! Tests for false positives: a correct program that is killed at a random moment must produce no error finding.
//!
//! A seed picks one to three endless workloads, their sizes, how they pause, and the moment of the kill.
//! `PEERSCOPE_KILLED_RUNS` sets the number of programs, and `PEERSCOPE_KILLED_SEED` the first seed.

mod tasks;
mod threads;

use std::io::{BufRead, BufReader, Write};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use peerscope::thread;
use peerscope_detect::finding::Severity;
use peerscope_report::report::{self, Options};
use peerscope_samples::lab::random::Random;
use peerscope_trace::read::read;

const STARTED: &str = "workloads started";

type Workload = (&'static str, fn(Shape));

/// The parameters of a workload.
#[derive(Clone, Copy, Debug)]
struct Shape {
    workers: usize,
    capacity: usize,
    pause: Duration,
    /// Selects how it pauses.
    style: usize,
    /// The worker threads of its tokio runtime; 0 selects the current-thread runtime.
    threads: usize,
}

impl Shape {
    /// Lets time pass in a tracked sleep, an untracked one, a timeout or a computation.
    fn pause(self) {
        match self.style {
            0..=2 => thread::sleep(self.pause),
            3 | 4 => std::thread::sleep(self.pause),
            5 => thread::park_timeout(self.pause),
            6 => {
                let (_sender, receiver) = peerscope::sync::mpsc::channel::<()>();
                receiver.recv_timeout(self.pause).unwrap_err();
            }
            _ => {
                let begin = Instant::now();
                while begin.elapsed() < self.pause {
                    std::thread::yield_now();
                }
            }
        }
    }
}

/// The workloads of a seed, and how long they run.
fn program(seed: u64) -> (Vec<(Workload, Shape)>, Duration) {
    let mut random = Random::new(seed);
    let all = [threads::WORKLOADS, tasks::WORKLOADS].concat();
    // Some findings need a long wait, so some runs must be long.
    let is_long = random.chance(35);
    let lifetime = if is_long { 1_000_000 + random.below(2_000_000) } else { random.below(100_000) };
    let pauses = if is_long { [40, 300, 1_300, 9_000] } else { [1, 3, 20, 9_000] };
    let workloads = (0..[1, 1, 2, 3][random.below(4)]).map(|part| {
        let workload = all[if part == 0 { seed as usize % all.len() } else { random.below(all.len()) }];
        let [workers, capacity, pause, style, threads] = [4, 3, 4, 8, 3].map(|end| random.below(end));
        (
            workload,
            Shape { workers: workers + 1, capacity, pause: Duration::from_millis(pauses[pause]), style, threads },
        )
    });
    (workloads.collect(), Duration::from_micros(lifetime as u64))
}

/// Runs the program of `seed` until it is killed.
pub(crate) fn play(seed: u64) {
    let (mut workloads, _) = program(seed);
    peerscope::dprintf!(log, "starting");
    println!("{STARTED}");
    let ((_, main), shape) = workloads.remove(0);
    for ((_, run), shape) in workloads {
        thread::spawn(move || run(shape));
    }
    main(shape);
}

/// Kills the program of `seed`. If `check` reports errors, keeps the trace and describes them.
fn false_errors(seed: u64) -> Option<String> {
    let (workloads, lifetime) = program(seed);
    let folder = tempfile::tempdir().expect("a folder for traces");
    let path = folder.path().join("trace.pscope");
    let mut command = Command::new(std::env::current_exe().expect("the path of this binary"));
    command.args(["plays", "--exact", "--nocapture", "--test-threads=1"]);
    command.env(crate::PLAYS, seed.to_string()).env("PEERSCOPE_TRACE", &path);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the test binary starts");
    child.stdin.as_mut().unwrap().write_all("request\n".repeat(seed as usize % 5).as_bytes()).unwrap();
    let mut output = BufReader::new(child.stdout.take().unwrap()).lines();
    assert!(output.any(|line| line.unwrap().contains(STARTED)), "seed {seed} did not start");
    std::thread::sleep(lifetime);
    assert_eq!(child.try_wait().unwrap(), None, "seed {seed} ended by itself");
    child.kill().expect("it runs");
    // Waiting would close its input while it may still be running.
    let _input = child.stdin.take();
    child.wait().expect("it can be waited for");
    let (trace, problems) = read(&[path]).expect("a readable trace");
    let findings = report::check(&trace, &problems, &Options::default()).findings;
    let error = findings.iter().find(|finding| finding.severity == Severity::Error)?;
    let names: Vec<_> = workloads.iter().map(|((name, _), shape)| (name, shape.style, shape.threads)).collect();
    Some(format!(
        "seed {seed} {names:?} after {lifetime:?}, {}: {}: {}",
        folder.keep().display(),
        error.detector,
        error.title
    ))
}

#[test]
fn correct_programs_killed_at_random_moments_give_no_error() {
    let number = |name, default| std::env::var(name).map_or(default, |text| text.parse::<u64>().expect("a number"));
    let first = number("PEERSCOPE_KILLED_SEED", 0);
    let runs = number("PEERSCOPE_KILLED_RUNS", (threads::WORKLOADS.len() + tasks::WORKLOADS.len()) as u64);
    let seeds = Mutex::new(first..first + runs);
    let work = || std::iter::from_fn(|| seeds.lock().unwrap().next()).filter_map(false_errors).collect::<Vec<_>>();
    let errors = std::thread::scope(|scope| [(); 12].map(|()| scope.spawn(work)).map(|done| done.join().unwrap()));
    let errors = errors.concat();
    assert!(errors.is_empty(), "{} of {runs} programs:\n{}", errors.len(), errors.join("\n"));
}
