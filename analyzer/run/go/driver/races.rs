//! Converts the reports of Go's race detector into traces, in which `data-race` finds the same races.
//!
//! Each report becomes two unordered accesses to a variable of its own. Reports have no time, so the accesses are placed
//! just before the end of the test that they failed.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use peerscope_format::value;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_import::go::race_events;
use peerscope_trace::model::{Event, Trace};
use peerscope_trace::read;
use serde_json::{Value, json};

use crate::os::listing;
use crate::place::Place;
use crate::processes::process_of;
use crate::{Error, private};

/// How much of one process's reports is converted: thousands of races.
const MAX_BYTES: u64 = 16 << 20;

const REPORT_START: &str = "==================\nWARNING: DATA RACE";

/// The race detector writes to this path with `.PID` appended.
pub(super) fn log_prefix(place: &Place) -> PathBuf {
    let prefix = match place {
        Place::Folder { path, .. } => path.join("race"),
        Place::File { path, .. } => path.with_extension("race"),
    };
    std::path::absolute(&prefix).unwrap_or(prefix)
}

/// Converts each `race.PID` of a finished run to `race.PID.jsonl`, and renames it to `race.PID.txt`. Returns the new traces.
/// Their source paths are relative to `root`.
pub fn convert(place: &Place, root: Option<&Path>) -> Result<Vec<PathBuf>, Error> {
    let root = root.and_then(|root| fs::canonicalize(root).ok()).unwrap_or_default();
    let prefix = log_prefix(place);
    let folder = prefix.parent().unwrap_or(&prefix);
    let mut logs = listing::entries(folder).map_err(Error::at(folder))?;
    logs.retain(|path| path.with_extension("") == prefix);
    let mut traces = Vec::new();
    for log in logs {
        let path = log.with_added_extension("jsonl");
        let Some(process) = process_of(&path) else { continue };
        let recorded = place.files().into_iter().find(|file| process_of(file) == Some(process));
        convert_log(&log, recorded.as_deref().unwrap_or(place.path()), &root, &path)
            .map_err(|error| Error::Other(format!("{}: {error}", log.display())))?;
        traces.push(path);
    }
    Ok(traces)
}

fn convert_log(log: &Path, recorded: &Path, root: &Path, out: &Path) -> io::Result<()> {
    let mut bytes = Vec::new();
    File::open(log)?.take(MAX_BYTES).read_to_end(&mut bytes)?;
    // The check reports an unreadable trace; the races are valid without it.
    let trace = recorded.is_file().then(|| read::read(&[recorded.to_owned()]).ok()).flatten();
    let (trace, _) = trace.unwrap_or_else(|| read::from_images([]));
    let lines = [header(&trace)].into_iter().chain(events(&String::from_utf8_lossy(&bytes), &trace, root));
    let lines = lines.map(|mut line| {
        if let Some(fields) = line.as_object_mut() {
            fields.retain(|_, value| !value.is_null());
        }
        line.to_string() + "\n"
    });
    private::create(out)?.write_all(lines.collect::<String>().as_bytes())?;
    private::restrict(log);
    fs::rename(log, log.with_added_extension("txt"))
}

/// A header with the clock of the process's own trace.
fn header(trace: &Trace) -> Value {
    let header = trace.sources().first().map(|source| source.header.clone()).unwrap_or_default();
    let part = if let Some(value::Value::U64(part)) = header.meta("part") { Some(json!({"part": part})) } else { None };
    json!({
        "peerscope": 1, "unit": "ns", "start": header.start, "host": header.host, "boot": header.boot,
        "clock": header.clock, "monotonic_start": header.monotonic_start(), "meta": part,
    })
}

fn events(log: &str, trace: &Trace, root: &Path) -> Vec<Value> {
    let end = trace.times().max().unwrap_or(0);
    let failures = failures(trace);
    let mut events = Vec::new();
    // The race detector creates its file for the first report, and the process can be killed before it writes a word.
    let log = if REPORT_START.starts_with(log) { REPORT_START } else { log };
    for (number, report) in log.split("WARNING: DATA RACE").skip(1).enumerate() {
        let failure = failure_of(report, number == 0, &failures);
        let ts = failure.map_or(end, |event| event.own_ts().saturating_sub(1));
        let only_test = trace.tests().ids().next().filter(|_| trace.tests().len() == 1);
        let test = failure.and_then(Event::test).or(only_test).map(|test| trace.tests().id(test).to_string());
        // Files that the overlay injects do not exist on disk.
        for mut event in race_events(report, number as u64, |file| Path::new(file).is_file()) {
            if let Some(src) = event["src"].as_str().and_then(|src| Path::new(src).strip_prefix(root).ok()) {
                event["src"] = src.display().to_string().into();
            }
            (event["ts"], event["test"]) = (json!(ts), json!(test));
            events.push(event);
        }
    }
    events.sort_by_key(|event| event["ts"].as_u64());
    let end = events.last().map_or(json!(0), |last| last["ts"].clone());
    events.push(json!({"ts": end, "kind": "process.end", "how": "exit 0"}));
    events
}

/// The end of a failed test.
struct FailedTest<'t> {
    event: Event<'t>,
    name: &'t str,
    /// The test has no other reason to fail.
    is_unexplained: bool,
}

fn failures(trace: &Trace) -> Vec<FailedTest<'_>> {
    let failed = trace.events_of(&[Kind::TestEnd]).filter_map(|event| match event.body() {
        Body::TestEnd(end) if end.verdict == Some("fail") => {
            let is_unexplained = end.why.is_none_or(|why| why.is_empty() || why.contains("race"));
            Some(FailedTest { event, name: end.name?, is_unexplained })
        }
        _ => None,
    });
    failed.collect()
}

/// Go fails the test during which it detects a race. That is the test in the report's stacks, or else the only candidate.
fn failure_of<'t>(report: &str, is_first: bool, failures: &[FailedTest<'t>]) -> Option<Event<'t>> {
    let is_named =
        |test: &&FailedTest<'_>| ["(", "."].iter().any(|next| report.contains(&format!(".{}{next}", test.name)));
    let only = failures.first().filter(|first| failures.len() == 1 || is_first && first.is_unexplained);
    failures.iter().find(is_named).or(only).map(|test| test.event)
}
