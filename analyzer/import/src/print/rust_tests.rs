//! Finds the boundaries and verdicts of tests in the output of `cargo test` and `cargo nextest run`.
//!
//! Both print a test's verdict before its captured output, which has the reason for a failure. The events for failed
//! tests are therefore written only when the suite ends.

mod marker;
#[cfg(test)]
mod tests;

use std::collections::{HashMap, HashSet};

use serde_json::{Value, json};

use self::marker::{Marker, Status};
use super::harness::Runs;
use crate::output::Output;
use crate::text::location;

/// A longer panic message is truncated.
const MAX_MESSAGE: usize = 600;

pub(super) fn is_marker(line: &str) -> bool {
    Marker::parse(line).is_some_and(|marker| !matches!(marker, Marker::List | Marker::Cargo))
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Runner {
    #[default]
    None,
    Libtest {
        is_single: bool,
    },
    /// After its summary, nextest repeats the verdicts.
    Nextest {
        has_summary: bool,
    },
}

/// Why a test may have failed.
#[derive(Default)]
struct Cause {
    message: String,
    src: Option<String>,
    /// The test's own thread panicked, so other panics do not replace this one.
    is_own: bool,
}

/// Tracks the current test.
#[derive(Default)]
pub(super) struct RustTests {
    runner: Runner,
    runs: Runs,
    /// The scope of the test whose output this is.
    current: Option<String>,
    /// The tests that have started and have no verdict yet, by name.
    running: HashSet<String>,
    /// The tests of this suite that have a verdict, by name.
    ended: HashSet<String>,
    /// The scopes whose output nextest has shown, and whether it is showing one again.
    shown: HashSet<String>,
    is_repeat: bool,
    /// The `test.end` events of this suite's failures.
    failures: Vec<Value>,
    /// By scope, or by thread name for output that belongs to no test.
    causes: HashMap<String, Cause>,
    /// The cause whose message continues on the next line.
    open_cause: Option<String>,
    /// The test that `test NAME ... ` has started, whose verdict is a line of its own.
    awaited: Option<String>,
    has_failed: bool,
}

impl RustTests {
    pub(super) fn is_in_test(&self) -> bool {
        self.current.is_some()
    }

    /// Whether the current line may come from any of several tests.
    pub(super) fn is_ambiguous(&self) -> bool {
        self.runner == Runner::Libtest { is_single: false } && self.current.is_none()
    }

    /// Updates `test`. Returns the part of the line that the program printed, or `None` for all of it.
    pub(super) fn line<'a>(&mut self, line: &'a str, test: &mut Option<String>, out: &mut Output) -> Option<&'a str> {
        let marker = Marker::parse(line).filter(|marker| *marker != Marker::List || self.runner != Runner::None);
        let before = self.current.clone();
        let rest = match marker {
            Some(marker) => {
                self.open_cause = None;
                Some(self.apply(marker, out))
            }
            None if self.runner == Runner::None => return None,
            None if self.is_repeat => Some(""),
            None => match (Status::of_libtest(line.trim()), self.awaited.clone()) {
                (Some(status), Some(name)) => {
                    self.end(&name, status, out);
                    (self.current, self.open_cause) = (None, None);
                    Some("")
                }
                _ => None,
            },
        };
        self.find_cause(rest.unwrap_or(line).trim());
        if self.current != before {
            test.clone_from(&self.current);
        }
        rest
    }

    fn apply<'a>(&mut self, marker: Marker<'a>, out: &mut Output) -> &'a str {
        let is_nextest = matches!(self.runner, Runner::Nextest { .. });
        match marker {
            // nextest runs each test as a libtest suite of its own. Only doctests follow its summary.
            Marker::Suite(_) if is_nextest && self.current.is_some() => {
                self.is_repeat = self.current.clone().is_some_and(|scope| !self.shown.insert(scope));
            }
            Marker::Test(_, rest) if is_nextest => {
                return if self.is_repeat || Status::of_libtest(rest).is_some() { "" } else { rest };
            }
            Marker::Output(_) | Marker::List | Marker::SuiteEnd(_) if is_nextest => {}
            Marker::Suite(count) => {
                self.start(Runner::Libtest { is_single: count == 1 }, out);
                if count == 1 {
                    out.hold();
                }
            }
            Marker::Test(name, rest) => {
                if self.runner == Runner::None {
                    self.start(Runner::Libtest { is_single: true }, out);
                }
                self.begin(name, out);
                // The only test of a suite may print before its name appears.
                out.release(self.current.as_deref());
                let Some(status) = Status::of_libtest(rest) else {
                    self.awaited = Some(name.to_owned());
                    return rest;
                };
                self.end(name, status, out);
                self.current = None;
            }
            Marker::Output(name) => {
                if self.runner == Runner::None {
                    self.runner = Runner::Libtest { is_single: true };
                }
                self.current = Some(self.runs.scope(name));
            }
            Marker::List => self.current = None,
            Marker::SuiteEnd(passed) => {
                self.end_suite(passed, out);
                (self.current, self.runner) = (None, Runner::Libtest { is_single: true });
            }
            Marker::RunFailed => self.end_suite(false, out),
            Marker::NextestStart => self.start(Runner::Nextest { has_summary: false }, out),
            Marker::Nextest(name, status, word) => self.nextest(name, status, word, out),
            Marker::NextestSummary(passed) => {
                (self.runner, self.current, self.is_repeat) = (Runner::Nextest { has_summary: true }, None, false);
                out.exit = Some((self.has_failed || !passed).into());
            }
            Marker::Cargo => {
                if self.runner == (Runner::Nextest { has_summary: true }) {
                    (self.current, self.is_repeat) = (None, false);
                }
            }
        }
        ""
    }

    fn nextest(&mut self, name: &str, status: Status, word: &str, out: &mut Output) {
        if !matches!(self.runner, Runner::Nextest { .. }) {
            self.start(Runner::Nextest { has_summary: false }, out);
        }
        self.is_repeat = false;
        if status == Status::Progress {
            return;
        }
        if self.runner == (Runner::Nextest { has_summary: true }) && self.ended.contains(name) {
            self.current = Some(self.runs.scope(name));
            return;
        }
        let exit = out.exit;
        if !self.running.contains(name) {
            self.begin(name, out);
        }
        if status != Status::Started {
            self.end(name, status, out);
        }
        if self.runner == (Runner::Nextest { has_summary: true }) {
            out.exit = exit;
        }
        let message = match word {
            "TIMEOUT" | "TMT" => "it timed out".to_owned(),
            "SIGINT" | "INT" => "it was interrupted".to_owned(),
            _ if status == Status::Failed && word != "FAIL" => format!("nextest reports {word}"),
            _ => return,
        };
        self.causes.entry(self.runs.scope(name)).or_insert(Cause { message, ..Cause::default() });
    }

    fn start(&mut self, runner: Runner, out: &mut Output) {
        self.finish(out);
        out.release(None);
        let (runs, has_failed) = (std::mem::take(&mut self.runs), self.has_failed);
        *self = Self { runner, runs, has_failed, ..Self::default() };
        out.exit = None;
    }

    fn begin(&mut self, name: &str, out: &mut Output) {
        self.current = Some(self.runs.begin(name, out));
        self.running.insert(name.to_owned());
        out.exit = None;
    }

    fn end(&mut self, name: &str, status: Status, out: &mut Output) {
        self.running.remove(name);
        self.ended.insert(name.to_owned());
        self.awaited = None;
        let verdict = match status {
            Status::Passed => "pass",
            Status::Skipped => "skip",
            _ => "fail",
        };
        let scope = Some(self.runs.scope(name)).filter(|scope| !scope.is_empty());
        let name = Some(name).filter(|name| !name.is_empty());
        let event = json!({"kind": "test.end", "test": scope, "name": name, "verdict": verdict, "line": out.line()});
        if verdict == "fail" {
            self.failures.push(event);
            self.has_failed = true;
        } else {
            out.event(event);
        }
    }

    /// Handles the verdict of a suite. A test that crashes the program has none of its own.
    fn end_suite(&mut self, passed: bool, out: &mut Output) {
        if !passed && let Some(name) = self.awaited.clone() {
            self.end(&name, Status::Failed, out);
        } else if !passed && self.failures.is_empty() {
            self.end("", Status::Failed, out);
            self.current = None;
        }
        out.exit = Some(self.has_failed.into());
    }

    /// Remembers a panic, a returned error or a crash.
    fn find_cause(&mut self, line: &str) {
        let scope = || self.current.clone().unwrap_or_default();
        if let Some((thread, src, message)) = parse_panic(line) {
            let key = self.current.clone().unwrap_or_else(|| self.runs.next_scope(thread));
            let name = key.rsplit_once('#').map_or(&*key, |(name, _)| name);
            let is_own = name.rsplit(' ').next() == Some(thread);
            self.open_cause = None;
            if is_own || self.causes.get(&key).is_none_or(|cause| cause.src.is_none()) {
                self.causes.insert(key.clone(), Cause { message: message.to_owned(), src, is_own });
                self.open_cause = message.is_empty().then_some(key);
            }
        } else if let Some(key) = self.open_cause.take() {
            let is_end = line.is_empty() || line.starts_with("note: ") || line == "stack backtrace:";
            if let Some(cause) = self.causes.get_mut(&key).filter(|it| !is_end && it.message.len() < MAX_MESSAGE) {
                cause.message = format!("{} {line}", cause.message);
                self.open_cause = Some(key);
            }
        } else if let Some(message) = parse_error(line) {
            let cause = self.causes.entry(scope()).or_default();
            if !cause.is_own && cause.src.is_none() {
                message.clone_into(&mut cause.message);
            }
        }
    }

    /// Writes the failures of the suite.
    pub(super) fn finish(&mut self, out: &mut Output) {
        for mut event in std::mem::take(&mut self.failures) {
            if let Some(Cause { message, src, .. }) = self.causes.remove(event["test"].as_str().unwrap_or_default()) {
                event["why"] = message.trim().chars().take(MAX_MESSAGE).collect::<String>().into();
                event["src"] = src.into();
            }
            out.event(event);
        }
    }
}

/// Parses `thread 'a' (7) panicked at src/a.rs:8:5:` and, from before Rust 1.73, `... panicked at 'no', src/a.rs:8:5`.
///
/// Returns the thread, "file:line" and the start of the message.
pub fn parse_panic(line: &str) -> Option<(&str, Option<String>, &str)> {
    let (thread, rest) = line.strip_prefix("thread '")?.split_once('\'')?;
    let rest = rest.split_once(" panicked at ")?.1;
    let (message, place) = match rest.strip_prefix('\'') {
        Some(rest) => rest.rsplit_once("', ").unwrap_or((rest, "")),
        None => ("", rest),
    };
    Some((
        thread,
        place.trim_end_matches(':').rsplit_once(':').and_then(|(src, _)| location(src)).map(str::to_owned),
        message,
    ))
}

/// Parses the other ways in which a test fails.
fn parse_error(line: &str) -> Option<&str> {
    if line.starts_with("process didn't exit successfully: ") {
        return line.rsplit_once("` (")?.1.strip_suffix(')');
    }
    let is_error = line.starts_with("Error: ") || line.starts_with("note: test did not panic");
    is_error.then(|| line.trim_start_matches("note: "))
}
