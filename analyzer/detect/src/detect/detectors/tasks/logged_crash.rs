//! The `logged-crash` detector: reports the lines of an imported log that say that a program or a thread has died.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::Event;

use crate::describe::Words;
use crate::detect::chains::finish;
use crate::detect::detector::{Detector, Explain, Thresholds};
use crate::detect::gaps::missing_parts;
use crate::facts::Facts;
use crate::facts::lines::crashes::{self, Cause, Crash};
use crate::facts::lines::{self, has_lines};
use crate::finding::{Class, Finding, Nature, Outcome};

/// The most characters of a message in a title.
const MAX_MESSAGE: usize = 160;

/// The declaration.
pub const DETECTOR: Detector = Detector {
    name: "logged-crash",
    summary: "a log has a panic, a failed assertion, a fatal line or a sanitizer's report",
    explain: Explain {
        what_it_is: "\
A line of an imported log says that the program or one of its threads has died: a panic, a failed assertion, an \
uncaught exception, a fatal signal, a line of level `fatal`, or the report of a sanitizer. A traceback of Python is a \
warning, because a program can print one and continue.",
        why_it_matters: "\
The other peers see only timeouts and refused connections. Their errors are consequences, and can hide this line.",
        example: "  raftd: log.cc:88: void Log::append(Entry): Assertion `index == last + 1' failed.",
        how_to_fix: "\
Start from the earliest crash, and read the lines of its peer before it with `peerscope log --around`.",
        trace: include_str!("examples/logged_crash.txt"),
    },
    needs: &[],
    judges_by: &[Kind::Log],
    thresholds: &[],
    idle: |facts| (!has_lines(facts.trace())).then_some("no log is imported"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    if !has_lines(trace) {
        return Outcome::new(Vec::new(), missing_parts(facts));
    }
    let mut crashes = crashes::all(trace);
    let found = crashes.len();
    let verdicts = Vec::from_iter(trace.events_of(&[Kind::TestEnd]));
    let judged_tests = BTreeSet::from_iter(verdicts.iter().filter_map(|end| end.test()));
    let files_of_tests = BTreeSet::from_iter(verdicts.iter().map(|end| end.source()));
    // Go's dump of the goroutines begins with the one that has panicked.
    let dumped = Vec::from_iter(trace.events_of(&[Kind::TaskEnd]));
    crashes.retain(|crash| {
        // A test may expect its panic, and a sanitizer may let it pass.
        let has_verdict =
            crash.line.test().is_some_and(|test| judged_tests.contains(&test)) && crash.cause != Cause::Sanitizer;
        let is_panic_of_tests = crash.cause == Cause::Panic && files_of_tests.contains(&crash.line.source());
        let next_dump = dumped[dumped.partition_point(|end| end.id() < crash.line.id())..].first();
        !has_verdict && !is_panic_of_tests && !next_dump.is_some_and(|end| crash.may_include(*end))
    });
    let findings = Vec::from_iter(crashes.iter().map(|crash| report(facts, crash)));
    Outcome { reported_elsewhere: findings.len() < found, ..Outcome::new(findings, missing_parts(facts)) }
}

fn report(facts: &Facts<'_>, crash: &Crash<'_>) -> Finding {
    let words = Words(facts.trace());
    let writer = |line: Event<'_>| line.peer().map_or_else(|| "the program".to_owned(), |peer| words.peer(peer));
    let what = match crash.cause {
        Cause::Panic => "a panic",
        Cause::Assertion => "a failed assertion",
        Cause::Sanitizer => "a sanitizer's report",
        Cause::Exception => "an uncaught exception",
        Cause::Abort => "a crash",
        Cause::Traceback => "a traceback",
        Cause::FatalLine => "a fatal error",
    };
    let text = crash.text();
    let message = match text.char_indices().nth(MAX_MESSAGE) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    };
    let title = format!("{} logs {what}: {message}", writer(crash.line));
    let nature = if crash.cause == Cause::Traceback { Nature::Habit } else { Nature::Violation };
    let mut finding = Finding::new(Class::Happened, nature, crash.line.id(), title, "");
    for line in [Some(crash.line), crash.detail].into_iter().flatten() {
        finding.witness(line.id(), lines::text(line));
    }
    finish(facts, &mut finding);
    finding
}

#[cfg(test)]
mod tests {
    use crate::testing::verdict::check;

    /// The events of a log whose lines are one millisecond apart. A line is its text, after its other fields.
    fn log(lines: &[(&str, &str)]) -> String {
        let event = |((fields, text), line): (&(&str, &str), u64)| {
            format!(r#"{{"ts":{line},"peer":1,"kind":"log",{fields}"msg":{text:?},"line":{line}}}"#)
        };
        let events = Vec::from_iter(lines.iter().zip(1..).map(event)).join("\n");
        let end = r#"{"ts":999,"kind":"process.end","how":"exit 0"}"#;
        format!("{{\"peerscope\":1,\"unit\":\"ms\",\"meta\":{{\"imported\":\"go-log\"}}}}\n{events}\n{end}\n")
    }

    #[test]
    fn each_usual_wording_is_an_error() {
        for (fields, text, what) in [
            ("", "panic: runtime error: index out of range [3]", "a panic"),
            ("", "Assertion failed: (n > 0), function f, file a.c, line 3.", "a failed assertion"),
            ("", "==81==ERROR: AddressSanitizer: heap-use-after-free on address 0x60", "a sanitizer's report"),
            ("", "log.c:8:5: runtime error: signed integer overflow", "a sanitizer's report"),
            ("", "Exception in thread \"main\" java.lang.NullPointerException", "an uncaught exception"),
            ("", "run.sh: line 3:    81 Segmentation fault      ./raftd", "a crash"),
            ("", "free(): double free detected in tcache 2", "a crash"),
            ("", "run.sh: line 3: 12301 Aborted                 ./raftd", "a crash"),
            ("", "raftd.service: Main process exited, code=killed, status=11/SEGV", "a crash"),
            (r#""level":"error","fatal":true,"#, "cannot open the log", "a fatal error"),
        ] {
            check(&format!("{}error logged-crash: peer 1 logs {what}: {text}\n  log {text}", log(&[(fields, text)])));
        }
    }

    #[test]
    fn the_lines_of_one_report_are_one_finding_with_its_message() {
        let first = "thread 'main' panicked at src/raft.rs:8:5:";
        let lines = log(&[("", first), ("", "no entry 7"), ("", "fatal runtime error: failed to initiate panic")]);
        check(&format!(
            "{lines}error logged-crash: peer 1 logs a panic: {first} no entry 7\n  log {first}\n  log no entry 7"
        ));
    }

    #[test]
    fn a_traceback_is_a_warning_unless_it_was_logged_or_asked_for() {
        let start = "Traceback (most recent call last):";
        let lines = log(&[("", start), ("", "File \"a.py\", line 3"), ("", "KeyError: 7")]);
        check(&format!(
            "{lines}warning logged-crash: peer 1 logs a traceback: KeyError: 7\n  log {start}\n  log KeyError: 7"
        ));
        check(&format!(
            "{}clean logged-crash",
            log(&[(r#""level":"error","#, start), ("", "KeyError: 7"), ("", "next")])
        ));
        check(&format!("{}clean logged-crash", log(&[("", start), ("", "KeyboardInterrupt")])));
    }

    #[test]
    fn a_second_crash_is_not_hidden_by_the_first() {
        let [first, second] = ["panic: no entry", "Assertion failed: n > 0"];
        let lines = log(&[("", first), ("", second), ("", "Aborted")]);
        check(&format!(
            "{lines}error logged-crash: peer 1 logs a panic: {first}\n  log {first}
            error logged-crash: peer 1 logs a failed assertion: {second}\n  log {second}"
        ));
    }

    #[test]
    fn a_mention_is_no_crash() {
        check(&format!("{}clean logged-crash", log(&[(r#""level":"warn","#, "[health] Check failed: timeout")])));
        let texts =
            ["recovered from panic: no entry", "no fatal error: continuing", "handler for Segmentation fault set"];
        check(&format!("{}clean logged-crash", log(&texts.map(|text| ("", text)))));
    }
}
