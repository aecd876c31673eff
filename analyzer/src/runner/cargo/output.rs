//! Reads from the output of one Rust test why it failed.

use std::path::Path;

use crate::report::escape::clip;
use crate::runner::captured;

/// A loop can panic millions of times, and an assertion can print a huge value.
const MAX_PANICS: usize = 100;
const MAX_MESSAGE: usize = 2000;

#[derive(Debug, PartialEq)]
pub(super) struct Panic {
    /// "file:line".
    pub(super) src: Option<String>,
    pub(super) message: String,
}

impl Panic {
    /// Whether it reports the panic of another thread, as after a `join` or a scope. `Any` is such a panic's payload.
    pub(super) fn passes_on_another(&self) -> bool {
        ["Any { .. }", "panicked", "Panic(", "PoisonError", ".join()"].iter().any(|words| self.message.contains(words))
    }
}

#[derive(Default)]
pub(super) struct Output {
    /// In their order; only the first ones.
    pub(super) panics: Vec<Panic>,
    /// The last one on the test's own thread.
    pub(super) own_panic: Option<Panic>,
    /// Another reason that the harness or the runtime gives for a failure.
    pub(super) error: Option<String>,
    pub(super) is_ignored: bool,
    /// Why the scheduler could not work.
    pub(super) scheduler_error: Option<String>,
}

impl Output {
    /// `thread` is the name of the test's own thread.
    pub(super) fn read(directory: &Path, thread: &str) -> Output {
        Output::of(captured::lines(directory).map(|line| line.text), thread)
    }

    fn of(lines: impl Iterator<Item = String>, own_thread: &str) -> Output {
        let (mut output, mut lines) = (Output::default(), lines.peekable());
        while let Some(line) = lines.next() {
            // The harness has begun a line with the test's name.
            let line = line.strip_prefix("test ").and_then(|it| it.split_once(" ... ")).map_or(&*line, |it| it.1);
            if let Some((thread, src, start)) = peerscope_import::parse_panic(line) {
                let is_message = |line: &String| {
                    !line.is_empty() && !["note: ", "stack backtrace:", "FAILED"].iter().any(|it| line.starts_with(it))
                };
                let rest = std::iter::from_fn(|| lines.next_if(is_message)).take(20);
                let message = Vec::from_iter([start.to_owned()].into_iter().chain(rest)).join("\n");
                let panic = || Panic { src: src.clone(), message: clip(message.trim(), MAX_MESSAGE).to_string() };
                output.own_panic = (thread == own_thread).then(panic).or(output.own_panic);
                output.panics.extend((output.panics.len() < MAX_PANICS).then(panic));
            } else if let Some(why) = line.strip_prefix("peerscope: ").filter(|why| why.contains("the scheduler")) {
                output.scheduler_error.get_or_insert(why.into());
            } else if ["Error: ", "note: test did not panic", "note: panic did not", "fatal runtime error"]
                .iter()
                .any(|start| line.starts_with(start))
            {
                output.error = Some(clip(line.trim_start_matches("note: "), MAX_MESSAGE).to_string());
            }
            output.is_ignored |= line.starts_with("test result: ok. 0 passed; 0 failed; 1 ignored");
        }
        output
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tests_own_panic_is_told_from_others() {
        let text = "test pays ... \nthread '<unnamed>' (3) panicked at src/a.rs:8:5:\nempty\nnote: run with\n\n\
            thread 'pays' (2) panicked at tests/b.rs:20:5:\nassertion failed\n  left: 1\nFAILED";
        let output = Output::of(text.lines().map(String::from), "pays");
        let own = Panic { src: Some("tests/b.rs:20".into()), message: "assertion failed\n  left: 1".into() };
        assert_eq!(output.panics[0].message, "empty");
        assert_eq!((output.panics.len(), output.own_panic, output.error), (2, Some(own), None));
    }

    #[test]
    fn a_returned_error_is_the_reason() {
        let output = Output::of(["test pays ... Error: Closed".to_owned()].into_iter(), "pays");
        assert_eq!(output.error.as_deref(), Some("Error: Closed"));
    }
}
