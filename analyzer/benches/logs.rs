//! Measures the CPU time and the memory of `peerscope log` on four kinds of logs, at two sizes, and its delay on a pipe.
//!
//! `PEERSCOPE_RELEASED` names an earlier build to compare with. lnav is measured too if it is on the `PATH`. Each figure is
//! the least of three runs. It needs GNU `time`.

use std::fmt::Write;
use std::io::{self, BufRead, BufReader};
use std::ops::Range;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, fs, thread};

const SIZES: [u64; 2] = [100_000, 1_000_000];
const RUNS: usize = 3;

/// Appends the line of a request.
type Layout = fn(&Request, &mut String) -> std::fmt::Result;

const LAYOUTS: [(&str, Layout); 4] = [("json", json), ("logfmt", logfmt), ("go-log", go_log), ("tracing", tracing)];

/// lnav reads JSON only with a description of its fields.
const JSON_FOR_LNAV: &str = r#"{"$schema": "https://lnav.org/schemas/format-v1.schema.json", "slog_json": {
    "json": true, "file-pattern": "json\\.log$", "timestamp-field": "time", "level-field": "level", "body-field": "msg",
    "line-format": [{"field": "time"}, " ", {"field": "level"}, " ", {"field": "msg"}]}}"#;

struct Request {
    time: String,
    level: &'static str,
    node: u64,
    term: u64,
    key: u64,
    ms: f64,
}

impl Request {
    fn new(number: u64) -> Request {
        let micros = number * 997;
        let seconds = micros / 1_000_000;
        Request {
            time: format!("10:{:02}:{:02}.{:06}", seconds / 60, seconds % 60, micros % 1_000_000),
            level: if number.is_multiple_of(50) { "WARN" } else { "INFO" },
            node: number % 3,
            term: 1 + number / 5_000,
            key: number * 7_919 % 100_000,
            ms: (number % 97) as f64 / 8.0,
        }
    }
}

fn json(Request { time, level, node, term, key, ms }: &Request, out: &mut String) -> std::fmt::Result {
    write!(out, r#"{{"time":"2026-03-02T{time}Z","level":"{level}","msg":"request served","#)?;
    writeln!(out, r#""node":{node},"term":{term},"path":"/kv/{key}","status":200,"ms":{ms}}}"#)
}

fn logfmt(Request { time, level, node, term, key, ms }: &Request, out: &mut String) -> std::fmt::Result {
    write!(out, r#"time=2026-03-02T{time}Z level={level} msg="request served" "#)?;
    writeln!(out, "node={node} term={term} path=/kv/{key} status=200 ms={ms}")
}

fn go_log(Request { time, node, term, key, .. }: &Request, out: &mut String) -> std::fmt::Result {
    writeln!(out, "2026/03/02 {time} S{node} T{term} sends the entries after index {key} to S{}", (node + 1) % 3)
}

fn tracing(Request { time, level, node, term, key, ms }: &Request, out: &mut String) -> std::fmt::Result {
    write!(out, "2026-03-02T{time}Z  {level} kv::server: request served ")?;
    writeln!(out, r#"node={node} term={term} path="/kv/{key}" status=200 ms={ms}"#)
}

/// Returns the CPU seconds and the peak megabytes of a command. Its settings are in `home`.
fn cost(command: &[&str], log: &Path, home: &Path) -> (f64, f64) {
    let report = home.join("time");
    let mut time = Command::new("time");
    time.args(["-f", "%U %S %M", "-o"]).arg(&report).args(command).arg(log).current_dir(home).env("HOME", home);
    let output = time.stdout(Stdio::null()).output().expect("GNU time is installed");
    assert!(output.status.success(), "{output:?}");
    let report = fs::read_to_string(report).expect("its report");
    let numbers = Vec::from_iter(report.split_whitespace().map(|number| number.parse::<f64>().expect("a number")));
    (numbers[0] + numbers[1], numbers[2] / 1024.0)
}

/// Returns the longest time that one more line takes through `peerscope log -`, after `lines` others.
fn delay_on_pipe(lines: u64) -> Duration {
    const PROBES: u64 = 20;
    let mut log = Command::new(env!("CARGO_BIN_EXE_peerscope"));
    log.args(["log", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let mut log = log.spawn().expect("peerscope starts");
    let mut input = log.stdin.take().expect("a pipe");
    let mut printed = BufReader::new(log.stdout.take().expect("a pipe")).lines();
    let mut send = |numbers: Range<u64>| {
        let mut text = String::new();
        numbers.into_iter().try_for_each(|number| go_log(&Request::new(number), &mut text)).expect("a string has room");
        io::Write::write_all(&mut input, text.as_bytes()).expect("peerscope reads");
    };
    thread::scope(|scope| {
        scope.spawn(|| send(0..lines));
        // The heading comes first.
        printed.nth(lines as usize).expect("all lines").expect("text");
    });
    let probe = |number| {
        let begin = Instant::now();
        send(number..number + 1);
        printed.next().expect("the new line").expect("text");
        begin.elapsed()
    };
    let longest = (lines..lines + PROBES).map(probe).max().expect("a probe");
    drop(input);
    log.wait().expect("peerscope ends");
    longest
}

fn main() {
    let folder = tempfile::tempdir().expect("a folder");
    let formats = folder.path().join("formats/slog");
    fs::create_dir_all(&formats).and_then(|()| fs::write(formats.join("format.json"), JSON_FOR_LNAV)).expect("written");
    let released = env::var("PEERSCOPE_RELEASED").ok();
    let mut readers = vec![("peerscope", vec![env!("CARGO_BIN_EXE_peerscope"), "log"])];
    readers.extend(released.as_deref().map(|released| ("released", vec![released, "log"])));
    match Command::new("lnav").arg("-V").output() {
        Ok(_) => readers.push(("lnav", vec!["lnav", "-I", ".", "-n"])),
        Err(error) => println!("lnav is not measured: {error}"),
    }
    for lines in SIZES {
        for (name, layout) in LAYOUTS {
            let mut text = String::new();
            (0..lines).try_for_each(|number| layout(&Request::new(number), &mut text)).expect("a string has room");
            let log = folder.path().join(format!("{name}.log"));
            fs::write(&log, text).expect("room for a log");
            print!("{lines:>9} lines of {name:<8}");
            for (reader, command) in &readers {
                let costs = (0..RUNS).map(|_| cost(command, &log, folder.path()));
                let (seconds, megabytes) = costs.min_by(|one, other| one.0.total_cmp(&other.0)).expect("a run");
                print!("  {reader} {seconds:6.2} s {megabytes:5.0} MB");
            }
            println!();
        }
        println!("{lines:>9} lines on a pipe: a new line takes at most {:.0?}", delay_on_pipe(lines));
    }
}
