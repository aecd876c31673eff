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
    judges_by: &[],
    thresholds: &[],
    idle: |facts| (!has_lines(facts.trace())).then_some("no log is imported"),
    run,
};

fn run(facts: &Facts<'_>, _: &Thresholds) -> Outcome {
    let trace = facts.trace();
    if !has_lines(trace) {
        return Outcome::default();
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
