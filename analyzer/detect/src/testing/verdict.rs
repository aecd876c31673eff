//! Golden tests for the bug detectors. A fixture is one text with the events of a trace, followed by the expected
//! results (the verdict). [`check`] runs the detectors on the events and compares.
//!
//! ```text
//! {"ts":10,"peer":0,"term":1,"kind":"role","role":"leader"}       events, one JSON object a line
//! # a remark
//! error two-leaders-in-term x2: TITLE                             severity, detector, count if not 1, title
//!   raft.rs:20 TEXT                                               a witness: its source line (else its kind), text
//!   fix: TEXT                                                     its advice, or `no fix`
//!   because of stale-reply-acted-on                               the detectors of its causes, if any
//! gap two-leaders-in-term: WHY (PEERS)                            a gap, and its peers if it names some
//! clean self-deadlock                                             no findings and no gaps
//! idle self-deadlock: WHY                                         the detector does not apply
//! told elsewhere stuck-task                                       another detector reports the bug
//! ```
//!
//! The verdict must list exactly what each detector that it names reports. Other detectors are ignored. Advice is
//! compared only if the verdict has a line about it, and then for every finding.

use std::fmt::Write;

use peerscope_trace::model::Trace;
use peerscope_trace::read::{Problem, ProblemKind};

use super::trace_from_jsonl;
use crate::detect::detector::Thresholds;
use crate::detect::{self, Verdict, registry};
use crate::facts::Facts;

/// The line of a verdict for a finding without advice.
const NO_FIX: &str = "no fix";

/// Checks that the detectors' results on a fixture match the verdict in it.
///
/// # Panics
/// If they differ; the message shows both verdicts.
pub fn check(fixture: &str) {
    check_with(fixture, &Thresholds::default());
}

/// Like [`check`], with custom thresholds.
///
/// # Panics
/// If the verdict differs; the message shows both.
pub fn check_with(fixture: &str, thresholds: &Thresholds) {
    let lines = fixture.lines().map(str::trim_end).filter(|line| {
        let line = line.trim_start();
        !line.is_empty() && !line.starts_with('#')
    });
    let (events, verdict): (Vec<_>, Vec<_>) = lines.partition(|line| line.trim_start().starts_with('{'));
    let names: Vec<&str> = verdict.iter().filter_map(|line| named(line)).collect();
    assert!(!names.is_empty(), "the fixture has no verdict");
    let expected: String = verdict.iter().map(|line| format!("{}\n", line.trim_start())).collect();

    let trace = trace_from_jsonl(&events.join("\n"));
    let problems = problems(&trace);
    let facts = Facts::new(&trace, &problems);
    let detected = detect::run(&facts, thresholds, |_| true);
    let with_advice = expected.lines().any(|line| line.starts_with("fix: ") || line == NO_FIX);
    let actual = render(&trace, &detected, &names, with_advice);
    assert!(actual == expected, "the verdict differs\nexpected:\n{expected}\nactual:\n{actual}");
}

/// The detector that a line of the verdict names.
fn named(line: &str) -> Option<&str> {
    let mut words = line.trim_start().split([' ', ':']);
    let first = words.next()?;
    let name = words.next().filter(|word| first != "told" || *word == "elsewhere")?;
    let name = if first == "told" { words.next()? } else { name };
    matches!(first, "error" | "warning" | "info" | "gap" | "clean" | "idle" | "told")
        .then_some(name)
        .filter(|name| registry::find(name).is_some())
}

/// The problems that the trace reader would report: a trace without `process.end` is truncated.
fn problems(trace: &Trace) -> Vec<Problem> {
    if trace.events().any(|event| event.kind_name() == "process.end") {
        return Vec::new();
    }
    vec![Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: "no process.end".into() }]
}

fn render(trace: &Trace, detected: &Verdict, names: &[&str], with_advice: bool) -> String {
    let mut text = String::new();
    for linked in detected.findings.iter().filter(|linked| names.contains(&linked.detector)) {
        let finding = &linked.finding;
        let count = if linked.count == 1 { String::new() } else { format!(" x{}", linked.count) };
        let _ = writeln!(text, "{} {}{count}: {}", finding.severity().name(), linked.detector, finding.title);
        for witness in &finding.witnesses {
            let event = trace.event(witness.event);
            let _ = writeln!(text, "{} {}", event.src().unwrap_or(event.kind_name()), witness.text);
        }
        if with_advice && finding.fix.is_empty() {
            let _ = writeln!(text, "{NO_FIX}");
        } else if with_advice {
            let _ = writeln!(text, "fix: {}", finding.fix);
        }
        for &cause in &linked.caused_by {
            let _ = writeln!(text, "because of {}", detected.findings[cause].detector);
        }
    }
    for (detector, gap) in detected.gaps.iter().filter(|(detector, _)| names.contains(detector)) {
        let peers: Vec<_> = gap.peers.iter().map(|peer| trace.peers().name(*peer)).collect();
        let peers = if peers.is_empty() { String::new() } else { format!(" ({})", peers.join(", ")) };
        let _ = writeln!(text, "gap {detector}: {}{peers}", gap.why);
    }
    for clean in detected.clean.iter().filter(|clean| names.contains(clean)) {
        let _ = writeln!(text, "clean {clean}");
    }
    for (idle, why) in detected.idle.iter().filter(|(idle, _)| names.contains(idle)) {
        let _ = writeln!(text, "idle {idle}: {why}");
    }
    for reported in detected.reported_elsewhere.iter().filter(|reported| names.contains(reported)) {
        let _ = writeln!(text, "told elsewhere {reported}");
    }
    text
}
