//! Finds the boundaries and verdicts of tests in the output of `go test` and `cargo test`.

use std::collections::HashMap;

use serde_json::{Value, json};

use super::{location, word};
use crate::output::Output;
use crate::prefix;

/// Longer names are not those of tests. Every event repeats the name of its test.
const MAX_NAME: usize = 300;

enum Marker<'a> {
    Run(&'a str),
    /// The following output belongs to this test.
    Resume(&'a str),
    /// The lab tester's `Test (2A): initial election ...`, the only boundary without `-v`.
    Banner(&'a str),
    BannerPassed,
    GoEnd(&'a str, bool),
    /// `test NAME ... `, followed by the verdict or by the test's first output.
    Cargo(&'a str, &'a str),
    SuiteEnd(bool),
}

fn marker(line: &str) -> Option<Marker<'_>> {
    let (first, rest) = word(line);
    let (second, rest) = word(rest);
    let (third, rest) = word(rest);
    Some(match (first, second, third) {
        _ if second.len().max(third.len()) > MAX_NAME => return None,
        ("===", "RUN", name) => Marker::Run(name),
        ("===", "CONT" | "NAME", name) | ("----", name, "stdout") => Marker::Resume(name),
        ("---", "PASS:" | "SKIP:" | "FAIL:", name) => Marker::GoEnd(name, second != "FAIL:"),
        ("...", "Passed", _) => Marker::BannerPassed,
        ("Test" | "Test:", ..) if line.len() < MAX_NAME && line.contains(':') => {
            Marker::Banner(line.trim().strip_suffix("...")?.trim_end())
        }
        ("test", "result:", "ok." | "FAILED.") => Marker::SuiteEnd(third == "ok."),
        ("test", name, "...") => Marker::Cargo(name, rest.trim()),
        ("error:", "test", "failed,") => Marker::SuiteEnd(false),
        ("ok" | "FAIL", _, time)
            if matches!(time, "[build" | "(cached)") || time.strip_suffix('s')?.parse::<f64>().is_ok() =>
        {
            Marker::SuiteEnd(first == "ok")
        }
        _ => return None,
    })
}

pub(super) fn is_marker(line: &str) -> bool {
    marker(prefix::strip(line)).is_some()
}

#[derive(Clone, Copy, Default, PartialEq)]
enum State {
    #[default]
    Idle,
    Running,
    InBanner,
    BetweenTests,
}

/// Tracks the current test.
#[derive(Default)]
pub(super) struct Harness {
    state: State,
    /// How often each test has begun. Every run needs its own scope.
    runs: HashMap<String, u64>,
    /// The latest message that could explain a failure.
    reason: Option<String>,
    /// A failure whose message may be on the next line.
    pending: Option<Value>,
    /// Whether a failure has been reported, which the summary line must not repeat.
    failed: bool,
}

impl Harness {
    pub(super) fn is_between_tests(&self) -> bool {
        self.state == State::BetweenTests
    }

    /// Updates `test`, and returns the part of the line that the program printed.
    pub(super) fn line<'a>(&mut self, raw: &'a str, test: &mut Option<String>, out: &mut Output) -> &'a str {
        let line = prefix::strip(raw);
        let is_assertion = line.starts_with([' ', '\t']) && location(word(line).0).is_some();
        if is_assertion || ["panic: ", "fatal error: ", "Fatal: ", "apply error: "].iter().any(|&s| line.contains(s)) {
            self.reason = Some(line.trim().to_owned());
        }
        self.flush(out);
        let marker = marker(line);
        match marker {
            Some(Marker::SuiteEnd(passed)) => out.exit = Some((self.failed || !passed).into()),
            // A Go test binary that is run directly prints no summary for its package.
            None if line == "PASS" || line == "FAIL" && self.failed => out.exit = Some(self.failed.into()),
            Some(_) => out.exit = None,
            None => {}
        }
        match marker {
            Some(Marker::Run(name)) => self.begin(name, State::Running, test, out),
            Some(Marker::Resume(name)) => (*test, self.state) = (Some(self.scope(name)), State::Running),
            Some(Marker::Banner(name)) if self.state != State::Running => self.begin(name, State::InBanner, test, out),
            Some(Marker::BannerPassed) if self.state == State::InBanner => {
                self.end(test.clone(), None, true, out);
                self.state = State::BetweenTests;
            }
            Some(Marker::GoEnd(name, passed)) => {
                let scope = if self.runs.contains_key(name) { Some(self.scope(name)) } else { test.clone() };
                let next = if self.state == State::Idle { State::Idle } else { State::BetweenTests };
                self.end(scope, Some(name), passed, out);
                self.state = next;
            }
            Some(Marker::Cargo(_, rest)) if rest.starts_with("ignored") => {}
            Some(Marker::Cargo(name, rest)) => {
                self.begin(name, State::Running, test, out);
                if !matches!(rest, "ok" | "FAILED") {
                    return rest;
                }
                self.end(test.clone(), Some(name), rest == "ok", out);
            }
            Some(Marker::SuiteEnd(false)) if !self.failed => {
                self.reason.get_or_insert_with(|| line.replace('\t', " "));
                self.end(test.clone(), None, false, out);
            }
            Some(Marker::SuiteEnd(true)) => {}
            None if self.state == State::Running && matches!(line.trim(), "ok" | "FAILED") => {
                self.end(test.clone(), None, line.trim() == "ok", out);
            }
            _ => return raw,
        }
        ""
    }

    /// Writes the pending failure, if any.
    pub(super) fn flush(&mut self, out: &mut Output) {
        if let Some(mut event) = self.pending.take() {
            event["why"] = self.reason.take().into();
            out.event(event);
        }
    }

    fn scope(&self, name: &str) -> String {
        match self.runs.get(name) {
            Some(run @ 2..) => format!("{name}#{run}"),
            _ => name.to_owned(),
        }
    }

    fn begin(&mut self, name: &str, state: State, test: &mut Option<String>, out: &mut Output) {
        *self.runs.entry(name.to_owned()).or_default() += 1;
        (*test, self.state, self.reason) = (Some(self.scope(name)), state, None);
        out.event(json!({"kind": "test.begin", "test": test, "name": name}));
    }

    fn end(&mut self, scope: Option<String>, name: Option<&str>, passed: bool, out: &mut Output) {
        let (name, verdict) = (name.or(scope.as_deref()), if passed { "pass" } else { "fail" });
        let event = json!({"kind": "test.end", "test": scope, "name": name, "verdict": verdict, "line": out.line()});
        self.state = State::Idle;
        if passed {
            out.event(event);
        } else {
            (self.pending, self.failed) = (Some(event), true);
        }
    }
}
