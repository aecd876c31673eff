//! Short fixtures of runs that were killed while tasks were blocked.

use peerscope_trace::model::Trace;
use peerscope_trace::read::{Problem, ProblemKind};

use super::trace_from_jsonl;
use crate::detect;
use crate::detect::detector::Thresholds;
use crate::facts::Facts;
use crate::finding::Severity;

/// The process was alive 5 s after it started.
pub const LATER: &str = r#""stopped_at":5000000000,"stopped_why":"observed""#;

/// A task that keeps running, so that the program as a whole does not hang.
pub const TICKER: &str = "99 sleep; 99 sleep; 99 sleep";

/// Events are `TASK KIND FIELD=VALUE...`, separated by semicolons.
pub fn killed_run(meta: &str, events: &str) -> (Trace, [Problem; 1]) {
    let mut lines = vec![format!(r#"{{"peerscope":1,"unit":"ns","meta":{{{meta}}}}}"#)];
    for (ts, event) in events.split(';').enumerate() {
        let words: Vec<_> = event.split_whitespace().collect();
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
