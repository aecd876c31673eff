//! Imports the reports of Go's race detector.
//!
//! Each report becomes two accesses to a fresh variable, by two tasks with no ordering between them. The analyzer then
//! finds the data race as it would in a recorded trace.

use serde_json::{Value, json};

use super::stack::{self, Frame};
use crate::output::Output;
use crate::text::trim;

/// The topic of accesses that come from a race report.
pub const RACE_TOPIC: &str = "go-race";

/// The accesses come first, so the rest of a longer report is not needed.
const MAX_REPORT: usize = 1 << 20;

pub(crate) fn is_header(line: &str) -> bool {
    trim(line) == "WARNING: DATA RACE"
}

/// Parses a line such as `Previous write at 0x1234 by goroutine 8:` into an event kind and an address.
fn access(line: &str) -> Option<(&'static str, &str)> {
    let (what, _) = line.strip_suffix(':')?.split_once(" by ")?;
    let (what, address) = what.split_once(" at ").unwrap_or((what, "memory"));
    match what.to_ascii_lowercase().trim_start_matches("previous ").trim_start_matches("atomic ") {
        "read" => Some(("var.read", address)),
        "write" => Some(("var.write", address)),
        _ => None,
    }
}

fn is_creation(line: &str) -> bool {
    line.starts_with("Goroutine ") && line.ends_with("created at:")
}

/// Converts one race report to events without timestamps. `number` must be unique within the trace.
///
/// Each access is placed at its innermost frame in user code, preferring files for which `exists` is true. A report
/// that ends before its second access, because the process was killed, becomes a failed `test.end`.
pub fn race_events(report: &str, number: u64, exists: impl Fn(&str) -> bool) -> Vec<Value> {
    let (mut accesses, mut call) = (Vec::new(), "");
    for line in report.lines().map(str::trim).take_while(|line| !is_creation(line)) {
        if let Some(access) = access(line) {
            accesses.push((access, Vec::new()));
        } else if let (Some(src), Some((_, frames))) = (stack::location(line), accesses.last_mut()) {
            frames.push(Frame::new(call, src));
        } else if stack::is_call(line) {
            call = line;
        }
    }
    let rank = |frame: &&Frame| (frame.code(), !exists(frame.file()));
    if accesses.len() < 2 {
        let src = accesses.first().and_then(|(_, frames)| frames.iter().min_by_key(rank)).map(|frame| &frame.src);
        let why = "Go detected a data race, but its report is incomplete";
        return vec![json!({"kind": "test.end", "verdict": "fail", "why": why, "src": src})];
    }
    // The earlier access is reported second.
    let events = accesses.iter().take(2).rev().zip(2 * number + 1..).flat_map(|(((kind, address), frames), task)| {
        let frame = frames.iter().min_by_key(rank);
        let src = frame.map(|frame| &frame.src);
        [
            json!({"task": task, "kind": "task.begin", "name": frame.map(Frame::name)}),
            json!({"task": task, "kind": kind, "var": number, "name": address, "src": src, "topic": RACE_TOPIC}),
            json!({"task": task, "kind": "task.end", "how": "ok"}),
        ]
    });
    events.collect()
}

/// Collects the lines of the current report.
#[derive(Default)]
pub(super) struct Races {
    /// Its first line number and its text.
    open: Option<(u64, String)>,
}

impl Races {
    pub(super) fn is_open(&self) -> bool {
        self.open.is_some()
    }

    pub(super) fn line(&mut self, line: &str, test: Option<&str>, out: &mut Output) -> bool {
        let line = trim(line);
        if is_header(line) || line == "==================" {
            self.finish(test, out);
            self.open = is_header(line).then(|| (out.line(), String::new()));
            return true;
        }
        if super::dump::is_header(line) {
            self.finish(test, out);
        }
        let Some((_, report)) = &mut self.open else { return false };
        // Other goroutines keep printing.
        let belongs =
            access(line).is_some() || is_creation(line) || stack::is_call(line) || stack::location(line).is_some();
        if belongs && report.len() < MAX_REPORT {
            report.extend([line, "\n"]);
        }
        belongs
    }

    pub(super) fn finish(&mut self, test: Option<&str>, out: &mut Output) {
        let Some((line, report)) = self.open.take() else { return };
        for mut event in race_events(&report, line, |_| true) {
            (event["test"], event["line"]) = (test.into(), line.into());
            out.event(event);
        }
    }
}
