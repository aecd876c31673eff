//! Finds the boundaries and verdicts of tests in the output of `go test`.
//!
//! A pasted log may have lost its tabs, and has the lines of gotestsum and of a lab's tester too. So this goes by words,
//! whereas `go::test_output` reads exactly what Go prints.

use std::collections::{HashMap, HashSet};
use std::sync::LazyLock;

use memchr::memmem::Finder;
use serde_json::{Value, json};

use super::doubts::ParallelTests;
use crate::go::assertions;
use crate::output::Output;
use crate::text::{leading, location, word};

/// Longer names are not those of tests. Every event repeats the name of its test.
pub(super) const MAX_NAME: usize = 300;

/// Bounds the search for the parents of a subtest.
const MAX_PARENTS: usize = 64;

enum Marker<'a> {
    Run(&'a str),
    /// The following output belongs to this test.
    Resume(&'a str),
    /// The same, for a parallel test that has waited for its turn.
    Continue(&'a str),
    /// The lab tester's `Test (2A): initial election ...`, the only boundary without `-v`.
    Banner(&'a str),
    BannerPassed,
    /// The name and the verdict.
    End(&'a str, &'static str),
    /// A failed test in the summary of gotestsum. Its output follows.
    Summary(&'a str),
    SuiteEnd(bool),
}

/// Splits off the first word of a line, if a test runner's line may begin with it. That of most records rules this out.
#[inline]
pub(super) fn first_of_marker(line: &str) -> Option<(&str, &str)> {
    let line = line.trim_ascii_start();
    let length = leading(line, |byte| byte.is_ascii_alphabetic() || matches!(byte, b'=' | b'-' | b'.' | b':'));
    matches!(line.as_bytes()[length..], [] | [b' ' | b'\t', ..]).then(|| word(line))
}

/// Whether a line may tell why the program has ended.
fn names_cause(line: &str) -> bool {
    static COLON: LazyLock<Finder<'_>> = LazyLock::new(|| Finder::new(": "));
    let is_cause = |text: &str| ["panic", "fatal error", "Fatal", "apply error"].iter().any(|it| text.ends_with(it));
    COLON.find_iter(line.as_bytes()).any(|at| is_cause(&line[..at]))
}

fn marker(line: &str) -> Option<Marker<'_>> {
    let (first, rest) = first_of_marker(line)?;
    if !matches!(first, "===" | "---" | "..." | "Test" | "Test:" | "ok" | "FAIL") {
        return None;
    }
    let (second, rest) = word(rest);
    let (third, rest) = word(rest);
    Some(match (first, second, third) {
        _ if second.len().max(third.len()) > MAX_NAME => return None,
        ("===", "RUN", name) => Marker::Run(name),
        ("===", "NAME", name) => Marker::Resume(name),
        ("===", "CONT", name) => Marker::Continue(name),
        ("===", "FAIL:", package) => match word(rest).0 {
            name if name.len() > MAX_NAME => return None,
            name if name.is_empty() || name.starts_with('(') => Marker::Summary(package),
            name => Marker::Summary(name),
        },
        ("---", "PASS:", name) => Marker::End(name, "pass"),
        ("---", "SKIP:", name) => Marker::End(name, "skip"),
        ("---", "FAIL:", name) => Marker::End(name, "fail"),
        ("...", "Passed", _) => Marker::BannerPassed,
        ("Test" | "Test:", ..) if line.len() < MAX_NAME && line.contains(':') => {
            Marker::Banner(line.trim().strip_suffix("...")?.trim_end())
        }
        ("ok" | "FAIL", _, time)
            if matches!(time, "[build" | "(cached)") || time.strip_suffix('s')?.parse::<f64>().is_ok() =>
        {
            Marker::SuiteEnd(first == "ok")
        }
        _ => return None,
    })
}

/// How long a test took, from `--- FAIL: TestA (6.83s)`, `... Passed --  4.8  3` or `... Passed --  time  4.8s`.
fn duration_ms(line: &str) -> Option<u64> {
    let mut words = line.split_whitespace().skip(3);
    let number = words.find(|word| word.starts_with(|c: char| c == '(' || c.is_ascii_digit()))?;
    let seconds: f64 = number.trim_matches(['(', ')', 's']).parse().ok()?;
    (seconds.is_finite() && seconds >= 0.0).then(|| (seconds * 1e3).round() as u64)
}

pub(super) fn is_marker(line: &str) -> bool {
    marker(line).is_some()
}

/// How often each test has begun. Every run needs its own scope.
#[derive(Default)]
pub(super) struct Runs(HashMap<String, u64>);

impl Runs {
    /// The scope of the latest run of a test.
    pub(super) fn scope(&self, name: &str) -> String {
        match self.0.get(name) {
            Some(run @ 2..) => format!("{name}#{run}"),
            _ => name.to_owned(),
        }
    }

    /// The scope that [`Self::begin`] will return.
    pub(super) fn next_scope(&self, name: &str) -> String {
        self.0.get(name).map_or_else(|| name.to_owned(), |run| format!("{name}#{}", run + 1))
    }

    /// Writes `test.begin`, and returns the new scope.
    pub(super) fn begin(&mut self, name: &str, out: &mut Output) -> String {
        *self.0.entry(name.to_owned()).or_default() += 1;
        let scope = self.scope(name);
        out.event(json!({"kind": "test.begin", "test": scope, "name": name}));
        scope
    }
}

#[derive(Clone, Copy, Default, PartialEq)]
enum State {
    #[default]
    Idle,
    Running,
    InBanner,
    BetweenTests,
}

struct Reason {
    text: String,
    is_final: bool,
}

/// Tracks the current test.
#[derive(Default)]
pub(super) struct Harness {
    state: State,
    runs: Runs,
    pub(super) parallel: ParallelTests,
    /// By test: the first message that is known to be a failure, or else the latest that could explain one.
    reasons: HashMap<Option<String>, Reason>,
    /// A failure whose message may be on the next lines.
    pending: Option<(Value, Option<Reason>)>,
    /// Failures without a message, which only repeat that of a subtest if one follows.
    parents: Vec<Value>,
    /// Whether a failure has been reported, which the summary line must not repeat.
    failed: bool,
    /// The names of the tests that have failed, and of their parents.
    failed_names: HashSet<String>,
    is_in_summary: bool,
    /// Whether the tester of a lab has printed a banner. It logs nothing but failures.
    is_lab: bool,
}

impl Harness {
    pub(super) fn is_between_tests(&self) -> bool {
        self.state == State::BetweenTests
    }

    /// Updates `test`, and returns whether the line is the harness's and not the program's.
    pub(super) fn line(&mut self, line: &str, test: &mut Option<String>, out: &mut Output) -> bool {
        let is_assertion = line.starts_with([' ', '\t']) && location(word(line).0).is_some();
        if is_assertion || names_cause(line) {
            self.note_reason(line, is_assertion, test);
        }
        let marker = marker(line);
        let is_result = matches!(marker, Some(Marker::SuiteEnd(_))) || line == "PASS" || line == "FAIL";
        let is_failure_open = self.pending.is_some() || !self.parents.is_empty();
        if marker.is_none() && !is_result && !is_failure_open {
            return false;
        }
        match marker {
            Some(Marker::Run(_)) => self.is_in_summary = false,
            Some(Marker::Summary(_)) => self.is_in_summary = true,
            Some(Marker::Banner(_)) => self.is_lab = true,
            Some(Marker::Continue(name)) => self.parallel.resume(name),
            Some(Marker::End(name, "fail")) if self.is_in_summary && self.failed_names.contains(name) => return true,
            _ => {}
        }
        // A panic's message can start with a line break.
        if let Some((_, Some(reason))) = &mut self.pending
            && reason.text == "panic:"
            && marker.is_none()
        {
            if !matches!(line.trim(), "" | "panic:") {
                reason.text = format!("panic: {}", line.trim());
            }
            return false;
        }
        // Without `-v`, all messages of a test follow its verdict.
        if marker.is_some() || !line.starts_with([' ', '\t']) {
            self.flush(out);
        }
        if let Some(Marker::End(name, "fail")) = marker {
            let is_below = |parent: &str| name.strip_prefix(parent).is_some_and(|rest| rest.starts_with('/'));
            self.parents.retain(|parent| !parent["name"].as_str().is_some_and(is_below));
        }
        if !line.starts_with([' ', '\t']) || self.parents.len() > MAX_PARENTS {
            self.parents.drain(..).for_each(|parent| out.event(parent));
        }
        match marker {
            Some(Marker::SuiteEnd(passed)) => out.exit = Some((self.failed || !passed).into()),
            // A Go test binary that is run directly prints no summary for its package.
            None if line == "PASS" || line == "FAIL" && self.failed => out.exit = Some(self.failed.into()),
            Some(Marker::Summary(_)) => out.exit = Some(1),
            Some(_) => out.exit = None,
            None => {}
        }
        if is_result {
            out.has_unnamed_tests = self.runs.0.is_empty();
        }
        if !matches!(marker, None | Some(Marker::Banner(_) | Marker::SuiteEnd(true))) {
            out.release(None);
        }
        match marker {
            Some(Marker::Run(name)) => self.begin(name, State::Running, test, out),
            Some(Marker::Resume(name) | Marker::Continue(name)) => {
                (*test, self.state) = (Some(self.runs.scope(name)), State::Running)
            }
            Some(Marker::Banner(name)) if self.state != State::Running => {
                // A lab test starts its peers before it prints its banner.
                out.release(Some(&self.runs.next_scope(name)));
                self.begin(name, State::InBanner, test, out);
            }
            Some(Marker::BannerPassed) if self.state == State::InBanner => {
                self.end(test.clone(), None, "pass", duration_ms(line), out);
                self.state = State::BetweenTests;
            }
            Some(Marker::End(name, verdict)) => {
                self.parallel.end(name);
                let scope = if self.runs.0.contains_key(name) { Some(self.runs.scope(name)) } else { test.clone() };
                let next = if self.state == State::Idle { State::Idle } else { State::BetweenTests };
                self.end(scope, Some(name), verdict, duration_ms(line), out);
                self.state = next;
            }
            Some(Marker::SuiteEnd(false)) if !self.failed => {
                let text = out.interruption.clone().or(self.reasons.remove(test).map(|reason| reason.text));
                let text = text.unwrap_or_else(|| line.replace('\t', " "));
                let scope = test.clone().filter(|_| !self.is_between_tests());
                self.reasons.insert(scope.clone(), Reason { text, is_final: true });
                self.end(scope, None, "fail", None, out);
            }
            Some(Marker::Summary(name)) if !self.failed_names.contains(name) => {
                self.reasons.clear();
                self.end(None, Some(name), "fail", duration_ms(line), out);
            }
            Some(Marker::SuiteEnd(true) | Marker::Summary(_)) => {}
            _ => return false,
        }
        true
    }

    /// Writes the failures that are still pending.
    pub(super) fn finish(&mut self, out: &mut Output) {
        self.flush(out);
        self.parents.drain(..).for_each(|parent| out.event(parent));
    }

    fn flush(&mut self, out: &mut Output) {
        match self.pending.take() {
            Some((mut event, Some(reason))) => {
                if let Some(src) = location(word(&reason.text).0) {
                    event["src"] = src.into();
                }
                event["why"] = reason.text.into();
                out.event(event);
            }
            Some((event, None)) => self.parents.push(event),
            None => {}
        }
    }

    fn note_reason(&mut self, line: &str, is_assertion: bool, test: &Option<String>) {
        let is_final =
            assertions::message(line).is_some_and(|(_, text)| self.is_lab || assertions::reads_as_failure(text));
        let reason = Reason { text: line.trim().to_owned(), is_final };
        // A panic ends the test, whatever it has reported before.
        let replaces = |known: &Reason| !known.is_final || !is_assertion;
        match &mut self.pending {
            Some((_, known)) if known.as_ref().is_none_or(replaces) => *known = Some(reason),
            None if self.reasons.get(test).is_none_or(replaces) => _ = self.reasons.insert(test.clone(), reason),
            _ => {}
        }
    }

    fn begin(&mut self, name: &str, state: State, test: &mut Option<String>, out: &mut Output) {
        (*test, self.state) = (Some(self.runs.begin(name, out)), state);
    }

    fn end(
        &mut self,
        scope: Option<String>,
        name: Option<&str>,
        verdict: &str,
        duration_ms: Option<u64>,
        out: &mut Output,
    ) {
        let name = name.or(scope.as_deref());
        let mut event =
            json!({"kind": "test.end", "test": scope, "name": name, "verdict": verdict, "line": out.line()});
        if let Some(duration_ms) = duration_ms {
            event["duration_ms"] = duration_ms.into();
        }
        let reason = self.reasons.remove(&scope);
        self.state = State::Idle;
        if verdict != "fail" {
            out.event(event);
        } else {
            let names = std::iter::successors(name, |name| Some(name.rsplit_once('/')?.0));
            self.failed_names.extend(names.map(str::to_owned));
            (self.pending, self.failed) = (Some((event, reason)), true);
        }
    }
}
