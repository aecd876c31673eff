//! Traces for tests and benchmarks: JSON Lines fixtures and synthetic runs.

pub mod synthetic;
pub mod vector_clocks;

use peerscope_format::json;

use crate::model::Trace;
use crate::read::{self, Problem};

/// The header of a fixture that has none.
const HEADER: &str = "{\"peerscope\":1,\"unit\":\"ns\"}\n";

/// Parses a JSONL fixture. The header is optional; blank lines and lines starting with `//` are skipped.
///
/// # Panics
/// If the trace is invalid. A missing end and `lost` events are allowed.
pub fn trace_from_jsonl(jsonl: &str) -> Trace {
    let (trace, problems) = trace_and_problems(&[jsonl]);
    use read::ProblemKind::{CutOff, Lost, Unexpected};
    // A problem that a `lost` event reports has no file offset.
    let is_expected = |problem: &&Problem| match problem.kind {
        CutOff | Lost => true,
        Unexpected => problem.offset.is_none(),
        _ => false,
    };
    let wrong: Vec<_> = problems.iter().filter(|problem| !is_expected(problem)).collect();
    assert!(wrong.is_empty(), "invalid fixture: {wrong:?}");
    trace
}

/// Merges the contents of several files into one trace, and returns it with any read problems.
///
/// # Panics
/// If a file is not a trace.
pub fn trace_and_problems(files: &[&str]) -> (Trace, Vec<Problem>) {
    let mut problems = Vec::new();
    let images = files.iter().enumerate().map(|(number, file)| {
        let lines = file.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("//"));
        let body: String = lines.flat_map(|line| [line, "\n"]).collect();
        let text = if body.contains("\"peerscope\"") { body } else { format!("{HEADER}{body}") };
        let (image, notes) = json::read(&mut text.as_bytes()).expect("the fixture should be a valid trace");
        problems.extend(notes.into_iter().map(|problem| Problem {
            source: None,
            kind: problem.kind.into(),
            offset: Some(problem.offset),
            detail: problem.detail,
        }));
        (format!("fixture-{number}"), image)
    });
    let images: Vec<_> = images.collect();
    let (trace, more) = read::from_images(images);
    problems.extend(more);
    (trace, problems)
}
