//! Helpers for the recorder's integration tests.
//!
//! A test's *scenario* is a small program that records a trace. [`stage`] runs it in a separate process, and [`trace`]
//! reads the resulting file.

pub(crate) mod stage;
pub(crate) mod trace;

pub(crate) use stage::{Stage, recorded};
pub(crate) use trace::{Event, Trace};

use std::path::Path;
use std::time::{Duration, Instant};

use peerscope_format::vocabulary::Kind;

/// The place `file:line` of the one line of `file` that ends with the comment `// line: MARK`, as the recorder writes it.
pub(crate) fn marked(file: &str, mark: &str) -> String {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the crate lies in the workspace");
    let source = std::fs::read_to_string(root.join(file)).expect("the test's own source can be read");
    let end = format!("// line: {mark}");
    let mut lines = source.lines().enumerate().filter(|(_, line)| line.ends_with(&end));
    let (place, _) = lines.next().unwrap_or_else(|| panic!("{file} marks no line as {mark}"));
    assert!(lines.next().is_none(), "{file} marks two lines as {mark}");
    format!("{file}:{}", place + 1)
}

/// Replaces each line's timeout, which must be at most `at_most`, with "for a while". For a wait with a deadline, the
/// exact remaining time is unpredictable.
#[allow(dead_code, reason = "`std`'s waits record their exact timeout")]
pub(crate) fn for_a_while(lines: &[String], at_most: Duration) -> Vec<String> {
    let told = |line: &String| match line.split_once(" for=") {
        Some((event, ns)) => {
            assert!(ns.parse::<u128>().is_ok_and(|ns| ns <= at_most.as_nanos()), "{line}");
            format!("{event} for a while")
        }
        None => line.clone(),
    };
    lines.iter().map(told).collect()
}

/// Polls until there is a result. Only a hanging test reaches the deadline.
pub(crate) fn eventually<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let begin = Instant::now();
    loop {
        if let Some(answer) = ask() {
            return answer;
        }
        assert!(begin.elapsed() < Duration::from_secs(60), "timed out waiting for: {what}");
        std::thread::yield_now();
    }
}

/// In a scenario, waits until this process's trace contains an event of this kind.
pub(crate) fn until_recorded(kind: Kind) {
    until_recorded_times(kind, 1);
}

/// In a scenario, waits until this process's trace contains the given number of events of this kind.
pub(crate) fn until_recorded_times(kind: Kind, times: usize) {
    let path = peerscope::trace_path().expect("the scenario is recorded");
    eventually(kind.name(), || (Trace::of(&path).count(kind) >= times).then_some(()));
}
