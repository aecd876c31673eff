//! Fixtures for tests of traces and detectors: a few JSON lines that read like a story. And, with the feature `testing`, the guard that has
//! any test judged by what it did: `let _checked = checked();` at its top.
//!
//! Of a test with a guard:
//! - **Tests at once** in one process are judged each by what its own threads, tasks and peers did. What a thread did of which nobody knows whose
//!   it is (one that was not started through `peerscope`) counts only together with the test's own deeds.
//! - **Who still runs** when the test is over has an unfinished story: that he waits, or holds a lock, is no mistake yet. A circle is one.
//! - **A test that panics** keeps its own message, and the story stands below it. With `#[should_panic]` it passes by its panic, whatever else it
//!   did; name what you `expect`, since the guard fails a test by a panic as well.
//! - **A test that hangs** is told as soon as it is certain that it can never end, else when it has stood still for a minute, or has run for ten.
//! - **Traces** are written where `PEERSCOPE_TRACE` says, or the program itself has said before; else into a file that goes with the process. Of a
//!   test that fails, its own part is kept below the build folder, until it fails again.

#[cfg(feature = "testing")]
mod checked;
#[doc(hidden)]
pub mod synthetic;
#[doc(hidden)]
pub mod vector_clocks;
pub mod verdict;

use peerscope_format::json;

#[cfg(feature = "testing")]
pub use self::checked::{Checked, Checks, checked};

use crate::model::Trace;
use crate::read::{self, Problem};

/// The header of a fixture that has none.
const HEADER: &str = "{\"peerscope\":1,\"unit\":\"ns\"}\n";

/// The trace that these JSON lines tell. The header line may be left out; blank lines and lines that begin with `//`
/// are passed over.
///
/// # Panics
/// If they are no trace, or one with other problems than a missing end and what its own `lost` events say: a fixture is
/// wrong then.
pub fn trace_from_jsonl(jsonl: &str) -> Trace {
    let (trace, problems) = trace_and_problems(&[jsonl]);
    use read::ProblemKind::{CutOff, Lost, Unexpected};
    // What `lost` events say has no place in the file.
    let told = |problem: &&Problem| match problem.kind {
        CutOff | Lost => true,
        Unexpected => problem.offset.is_none(),
        _ => false,
    };
    let wrong: Vec<_> = problems.iter().filter(|problem| !told(problem)).collect();
    assert!(wrong.is_empty(), "a fixture must be whole: {wrong:?}");
    trace
}

/// The one run that several files tell, and what reading them said.
///
/// # Panics
/// If one is no trace.
pub fn trace_and_problems(files: &[&str]) -> (Trace, Vec<Problem>) {
    let mut problems = Vec::new();
    let images = files.iter().enumerate().map(|(number, file)| {
        let lines = file.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("//"));
        let body: String = lines.flat_map(|line| [line, "\n"]).collect();
        let text = if body.contains("\"peerscope\"") { body } else { format!("{HEADER}{body}") };
        let (image, said) = json::read(&mut text.as_bytes()).expect("a fixture is a trace");
        problems.extend(said.into_iter().map(|problem| Problem {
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
