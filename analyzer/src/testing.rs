//! JSON Lines fixtures for testing detectors and, with the `testing` feature, a guard that runs the detectors on a
//! test. Put `let _checked = checked();` on the test's first line.
//!
//! - **Parallel tests** are checked separately, each on its own threads, tasks and peers. Events from threads that were
//!   not spawned through `peerscope` count only in findings that also involve the test's own events.
//! - **Tasks still running** when the test ends are not reported for waiting or holding a lock. Deadlock cycles are.
//! - **A test that panics** keeps its message, followed by the report. The guard also fails a test by panicking, so use
//!   `#[should_panic(expected = "...")]` instead of a bare `#[should_panic]`.
//! - **A test that hangs** is reported as soon as it provably cannot finish, or else after one minute without progress
//!   or ten minutes in total.
//! - **Traces** go to `PEERSCOPE_TRACE` or the path that the program configured, or else to a temporary file. The trace
//!   of a failed test is kept under the build directory until that test fails again.

#[cfg(feature = "testing")]
mod checked;
#[doc(hidden)]
pub mod synthetic;
#[doc(hidden)]
pub mod vector_clocks;
#[doc(hidden)]
pub mod verdict;

use peerscope_format::json;

#[cfg(feature = "testing")]
pub use self::checked::{Checked, Checks, checked};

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
