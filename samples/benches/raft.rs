//! Measures the CPU overhead of recording a Raft: the CPU time per command that three peers commit, over a network
//! without delays.
//!
//! ```text
//! cargo bench -p peerscope-samples --bench raft [-- --pairs N]
//! ```
//!
//! Recording is on or off for a whole process, so the benchmark runs itself repeatedly, in pairs: once with
//! `PEERSCOPE_TRACE` and once without, alternating which goes first. Background load affects both runs of a pair about
//! equally, and each pair gives one ratio. The output is the mean ratio and its 95% confidence interval.
//!
//! Nothing depends on the wall clock. The benchmark fires the peers' timers itself, and a command is done when all the
//! threads that it started have ended. CPU time is that of the whole process, including the kernel, from the first
//! command on. Each cluster is short-lived, because a peer persists its whole log for every command.

use std::error::Error;
use std::process::{Command, Stdio};

use peerscope_samples::lab::cluster::Cluster;
use peerscope_samples::lab::config::Config;
use peerscope_samples::lab::mistake::Mistake;

/// The project's limit for the overhead, in percent.
const MOST: f64 = 3.0;

/// The number of clusters that a process runs in sequence, and of commands per cluster. One more cluster runs first, as
/// a warm-up. The numbers are small, so that the two runs of a pair are close in time and many pairs can be run.
const CLUSTERS: u64 = 10;
const COMMANDS: u64 = 50;

fn main() -> Result<(), Box<dyn Error>> {
    // Cargo adds `--bench`.
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| argument != "--bench").collect();
    match &arguments[..] {
        [] => compare(100),
        [pairs, number] if pairs == "--pairs" => compare(number.parse::<usize>()?.max(2)),
        [measure] if measure == "--measure" => {
            println!("{}", agree()?);
            Ok(())
        }
        _ => Err("usage: [--pairs N]".into()),
    }
}

/// Runs the clusters, and returns the processor time per command in ns.
fn agree() -> Result<f64, String> {
    let mut begin = 0;
    for seed in 0..=CLUSTERS {
        if seed == 1 {
            begin = processor_ns();
        }
        let mut cluster = Cluster::new(3, Config::manual(Mistake::None), seed);
        cluster.fire_timer(0);
        cluster.settle(0);
        if cluster.check_leaders(&[0, 1, 2])? != Some(0) {
            return Err("the only candidate is not the leader".into());
        }
        for number in 0..COMMANDS {
            cluster.start(0, &format!("set x={number}")).ok_or("the leader refuses a command")?;
            cluster.settle(0);
        }
        cluster.applied().check()?;
        cluster.shut_down();
    }
    Ok((processor_ns() - begin) as f64 / (CLUSTERS * COMMANDS) as f64)
}

/// Processor time of this process so far.
#[cfg(windows)]
fn processor_ns() -> u64 {
    unsafe extern "system" {
        fn GetProcessTimes(process: isize, start: &mut u64, end: &mut u64, kernel: &mut u64, user: &mut u64) -> i32;
    }
    const THIS_PROCESS: isize = -1;
    let (mut kernel, mut user) = (0, 0);
    // SAFETY: the call writes one 64-bit time to each argument.
    unsafe { GetProcessTimes(THIS_PROCESS, &mut 0, &mut 0, &mut kernel, &mut user) };
    (kernel + user) * 100
}

/// Processor time of this process so far.
#[cfg(unix)]
fn processor_ns() -> u64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the call fills in the structure that it is given.
    unsafe { libc::clock_gettime(libc::CLOCK_PROCESS_CPUTIME_ID, &mut time) };
    time.tv_sec as u64 * 1_000_000_000 + time.tv_nsec as u64
}

fn compare(pairs: usize) -> Result<(), Box<dyn Error>> {
    let (mut plain, mut recorded, mut more) = (Vec::new(), Vec::new(), Vec::new());
    for pair in 0..pairs {
        // Alternate the order, so that neither variant always runs right after the other.
        let first = pair % 2 == 0;
        let (one, other) = (measure(first)?, measure(!first)?);
        let (with, without) = if first { (one, other) } else { (other, one) };
        plain.push(without);
        recorded.push(with);
        more.push((with / without - 1.0) * 100.0);
    }
    let (mean, half) = (mean(&more), half_interval(&more));
    println!("a command that three peers agree on, {pairs} pairs of {} commands", CLUSTERS * COMMANDS);
    println!("  not recorded  {:7.1} us of processor time", self::mean(&plain) / 1e3);
    println!("  recorded      {:7.1} us", self::mean(&recorded) / 1e3);
    println!("  more          {mean:+7.2} %, 95 % interval {:+.2} to {:+.2} %", mean - half, mean + half);
    let verdict = match (mean + half <= MOST, mean <= MOST) {
        (true, _) => "met",
        (false, true) => "met by the mean, not by the whole interval",
        (false, false) => "MISSED",
    };
    println!("  at most {MOST} %: {verdict}");
    Ok(())
}

/// Runs the benchmark in a child process, and returns its result.
fn measure(is_recorded: bool) -> Result<f64, Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    let mut command = Command::new(std::env::current_exe()?);
    command.arg("--measure").stderr(Stdio::inherit());
    // Measure the default settings, which include the census thread.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"PEERSCOPE")) {
        command.env_remove(name);
    }
    if is_recorded {
        command.env("PEERSCOPE_TRACE", folder.path().join("raft.pscope"));
    }
    let output = command.output()?;
    if !output.status.success() {
        return Err(format!("a run ended with {}", output.status).into());
    }
    if is_recorded != folder.path().join("raft.pscope").exists() {
        return Err("the trace is there if and only if the run is recorded".into());
    }
    Ok(String::from_utf8(output.stdout)?.trim().parse()?)
}

fn mean(values: &[f64]) -> f64 {
    values.iter().sum::<f64>() / values.len() as f64
}

/// Returns the half-width of the mean's 95% confidence interval, by Student's t-distribution.
fn half_interval(values: &[f64]) -> f64 {
    let (mean, free) = (mean(values), values.len() as f64 - 1.0);
    let variance = values.iter().map(|value| (value - mean).powi(2)).sum::<f64>() / free;
    // A series expansion of the t quantile around the normal one. It is accurate to 1% for 5 or more values.
    let quantile = 1.96 + 2.372 / free + 2.82 / free.powi(2);
    quantile * (variance / values.len() as f64).sqrt()
}
