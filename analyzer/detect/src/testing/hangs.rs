//! Short fixtures of runs that were killed while tasks were blocked.

use peerscope_trace::model::Trace;
use peerscope_trace::read::{Problem, ProblemKind};

use super::trace_from_jsonl;
use crate::detect;
use crate::detect::detector::Thresholds;
use crate::facts::Facts;
use crate::finding::{OVERDUE_WAIT, Severity, TEST_FAILED};

/// The process was alive 5 s after it started.
pub const LATER: &str = r#""stopped_at":5000000000,"stopped_why":"observed""#;

/// A task that keeps running, so that the program as a whole does not hang.
pub const TICKER: &str = "99 sleep; 99 sleep; 99 sleep";

/// Events are `TASK KIND FIELD=VALUE...`, separated by semicolons. The field `ms` moves the clock on to that time.
pub fn killed_run(meta: &str, events: &str) -> (Trace, [Problem; 1]) {
    let mut lines = vec![format!(r#"{{"peerscope":1,"unit":"ns","meta":{{{meta}}}}}"#)];
    let mut clock = 0;
    for (number, event) in (0..).zip(events.split(';')) {
        let (times, words): (Vec<_>, Vec<_>) = event.split_whitespace().partition(|word| word.starts_with("ms="));
        clock = times.first().and_then(|time| time["ms=".len()..].parse::<u64>().ok()).unwrap_or(clock);
        let ts = clock * 1_000_000 + number;
        let fields = words[2..].iter().filter_map(|field| field.split_once('=')).map(|(name, value)| {
            let quote = if value == "true" || value.parse::<u64>().is_ok() { "" } else { "\"" };
            format!(r#","{name}":{quote}{value}{quote}"#)
        });
        lines.push(format!(r#"{{"ts":{ts},"task":{},"kind":"{}"{}}}"#, words[0], words[1], fields.collect::<String>()));
    }
    let killed = Problem { source: None, kind: ProblemKind::CutOff, offset: None, detail: String::new() };
    (trace_from_jsonl(&lines.join("\n")), [killed])
}

/// Checks the root errors of a [`killed_run`].
#[track_caller]
pub fn assert_roots(meta: &str, events: &str, expected: &[&str]) {
    let (trace, killed) = killed_run(meta, events);
    let findings = detect::run(&Facts::new(&trace, &killed), &Thresholds::default(), |_| true).findings;
    let roots = findings.iter().filter(|it| it.finding.severity() == Severity::Error && it.caused_by.is_empty());
    assert_eq!(roots.map(|it| it.detector).collect::<Vec<_>>(), expected);
}

/// Checks that a [`killed_run`] has an overdue wait, and no error besides its time limit.
#[track_caller]
pub fn assert_only_overdue(meta: &str, events: &str) {
    let (trace, killed) = killed_run(meta, events);
    let findings = detect::run(&Facts::new(&trace, &killed), &Thresholds::default(), |_| true).findings;
    let mut errors = findings.iter().filter(|it| it.finding.severity() == Severity::Error).map(|it| it.detector);
    assert_eq!(errors.find(|detector| *detector != TEST_FAILED), None, "{events}");
    assert!(findings.iter().any(|it| it.detector == OVERDUE_WAIT), "{events}");
}
