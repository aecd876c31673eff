//! Reads from the output of a Rust process why its tests failed.

mod results;

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

use peerscope_detect::facts::trace::panics;
use peerscope_import::strip_escapes;
use peerscope_report::report::escape::clip;

use self::results::Results;
use crate::captured;
use crate::rust::libtest::{self, TestLine, Totals};

/// A loop can panic millions of times, and an assertion can print a huge value.
const MAX_PANICS: usize = 100;
const MAX_MESSAGE: usize = 2000;
const MAX_MESSAGE_LINES: usize = 20;
const MAX_LAST_WORDS: usize = 200;

/// How the panic hooks of color-eyre and color-backtrace begin. They do not name the thread.
const COLORED_PANIC: &str = "The application panicked (crashed).";

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Panic {
    /// "file:line".
    pub(super) src: Option<String>,
    pub(super) message: String,
}

impl Panic {
    /// Reads the `lines` that follow [`COLORED_PANIC`].
    fn colored(lines: &mut impl Iterator<Item = String>) -> Panic {
        let (mut message, mut src) = (Vec::new(), None);
        for line in lines.take(MAX_MESSAGE_LINES) {
            let line = strip_escapes(&line);
            if let Some(location) = line.strip_prefix("Location: ") {
                src = location.contains(':').then(|| location.to_owned());
                break;
            }
            message.push(line.trim_start_matches("Message: ").to_owned());
        }
        Panic { src, message: clip(message.join("\n").trim(), MAX_MESSAGE).to_string() }
    }

    pub(super) fn passes_on_another(&self) -> bool {
        panics::passes_on_another(&self.message)
    }
}

#[derive(Default)]
pub(super) struct Output {
    /// In their order; only the first ones.
    pub(super) panics: Vec<Panic>,
    /// The last one on the own thread of each test, by the thread's name. Earlier ones were caught.
    pub(super) last_panics: BTreeMap<String, Panic>,
    /// The one that was unwinding when a destructor panicked too, which aborts the process.
    pub(super) aborted: Option<Panic>,
    /// Those of other threads that do not pass on another panic.
    origins: Vec<Panic>,
    pub(super) results: Results,
    /// Another reason that the harness or the runtime gives for a failure.
    pub(super) error: Option<String>,
    /// The last line, unless the harness has printed it. A C library says there why it aborts.
    pub(super) last_words: Option<String>,
    pub(super) is_ignored: bool,
    /// The tests with nodes that have passed without running their scenario.
    pub(super) skipped: Vec<String>,
    /// Why the scheduler could not work.
    pub(super) scheduler_error: Option<String>,
}

impl Output {
    /// `threads` are the names of the tests' own threads.
    pub(super) fn read(directory: &Path, threads: &[&str]) -> Output {
        Output::of(captured::lines(directory).map(|line| line.text), threads)
    }

    /// Returns the panic that `panic` passes on, if only one line is possible, or else `panic` itself.
    pub(super) fn origin<'o>(&'o self, panic: &'o Panic) -> &'o Panic {
        let first = self.origins.first().filter(|first| self.origins.iter().all(|it| it.src == first.src));
        if panic.passes_on_another() { first.unwrap_or(panic) } else { panic }
    }

    fn of(lines: impl Iterator<Item = String>, own_threads: &[&str]) -> Output {
        let (mut output, mut lines) = (Output::default(), lines.peekable());
        let mut unnamed = Vec::new();
        let mut last_line = None;
        let mut recent = VecDeque::<(String, Panic)>::new();
        while let Some(line) = lines.next() {
            if let Some(test) = output.results.add_line(&line, |test| output.last_panics.contains_key(test)) {
                // Of several panics, any may be this test's.
                let own = Some(std::mem::take(&mut unnamed)).filter(|all| all.len() == 1).and_then(|mut all| all.pop());
                output.last_panics.extend(own.map(|panic| (test.to_owned(), panic)));
            }
            // The harness has begun a line with the test's name.
            let line = TestLine::parse(&line).map_or(&*line, |test| test.rest);
            if !line.trim().is_empty() {
                last_line = (!is_of_harness(line)).then(|| line.to_owned());
            }
            if let Some((thread, src, start)) = peerscope_import::parse_panic(line) {
                let is_message = |line: &String| {
                    let is_note = ["note: ", "stack backtrace:"].iter().any(|it| line.starts_with(it));
                    !line.is_empty() && !is_note && !libtest::is_about_test(line)
                };
                let rest = std::iter::from_fn(|| lines.next_if(is_message)).take(MAX_MESSAGE_LINES);
                let message = Vec::from_iter([start.to_owned()].into_iter().chain(rest)).join("\n");
                // A scenario of a lab fails in our own code.
                let src = src.filter(|src| !(src.contains("/lab-") && src.contains("scenario")));
                let mut panic = Panic { src, message: clip(message.trim(), MAX_MESSAGE).to_string() };
                output.panics.extend((output.panics.len() < MAX_PANICS).then(|| panic.clone()));
                // Threads can share a name. Recent versions of Rust add an ID.
                let author = line.split(" panicked at ").next().unwrap_or(thread);
                if panics::is_abort_in_drop(&panic.message)
                    && let Some((_, first)) = recent.iter().filter(|(it, _)| it == author).nth(1)
                {
                    panic = output.aborted.insert(first.clone()).clone();
                }
                recent.push_front((author.into(), panic.clone()));
                recent.truncate(MAX_PANICS);
                if own_threads.contains(&thread) {
                    output.last_panics.insert(thread.into(), panic);
                } else if !panic.passes_on_another() && output.origins.len() < MAX_PANICS {
                    output.origins.push(panic);
                }
            } else if strip_escapes(line) == COLORED_PANIC {
                let panic = Panic::colored(&mut lines);
                unnamed.extend((unnamed.len() < MAX_PANICS).then(|| panic.clone()));
                output.panics.extend((output.panics.len() < MAX_PANICS).then_some(panic));
            } else if let Some(rest) = line.strip_prefix("peerscope::nodes: the scenario of `") {
                output.skipped.extend(rest.split('`').next().map(String::from));
            } else if let Some(why) = line.strip_prefix("peerscope: ").filter(|why| why.contains("the scheduler")) {
                output.scheduler_error.get_or_insert(why.into());
            } else if is_error(line) {
                let error = clip(line.trim_start_matches("note: "), MAX_MESSAGE).to_string();
                output.results.add_error(output.error.insert(error));
            }
            output.is_ignored |= Totals::parse(line).is_some_and(|totals| totals.is_one_ignored_test());
        }
        output.last_words = last_line.map(|line| clip(strip_escapes(&line).trim(), MAX_LAST_WORDS).to_string());
        output
    }
}

/// Whether the test harness or Peerscope has printed `line`, which is without the name of a test at its start.
fn is_of_harness(line: &str) -> bool {
    let is_result = ["ok", "FAILED", "ignored"].contains(&line.trim());
    libtest::is_start(line) || is_result || line.starts_with("peerscope: ") || Totals::parse(line).is_some()
}

/// Whether `line` gives a reason for a failure that is not a panic.
fn is_error(line: &str) -> bool {
    let is_returned = line.starts_with("Error: ");
    is_returned || libtest::is_missing_panic(line) || line.starts_with("fatal runtime error")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tests_own_panic_is_told_from_others() {
        let text = "test pays ... \nthread '<unnamed>' (3) panicked at src/a.rs:8:5:\nempty\nnote: run with\n\n\
            thread 'pays' (2) panicked at tests/b.rs:20:5:\nassertion failed\n  left: 1\nFAILED";
        let output = Output::of(text.lines().map(String::from), &["pays"]);
        let own = Panic { src: Some("tests/b.rs:20".into()), message: "assertion failed\n  left: 1".into() };
        assert_eq!(output.panics[0].message, "empty");
        assert_eq!((output.panics.len(), output.last_panics.get("pays"), output.error), (2, Some(&own), None));
    }

    #[test]
    fn each_test_of_a_process_gets_its_own_reason() {
        let text = "Error: Closed\n\nthread 'a' (2) panicked at a.rs:3:5:\nempty\ntest a ... FAILED\ntest b ... FAILED\n\
            half a linetest c ... ok\ntest d - should panic ... FAILED\n\nfailures:\n\n---- d stdout ----\n\
            note: test did not panic\n\nfailures:\n    a\n    b\n    d\n\ntest result: FAILED.";
        let tests = ["a", "b", "c", "d"];
        for lines in [8, usize::MAX] {
            let output = Output::of(text.lines().take(lines).map(String::from), &tests);
            assert_eq!(tests.map(|test| output.results.has_failed(test)), [true, true, false, true].map(Some));
            assert_eq!(output.last_panics["a"].message, "empty");
            let unexpected = (lines > 8).then_some("test did not panic");
            assert_eq!(tests.map(|test| output.results.error(test)), [None, Some("Error: Closed"), None, unexpected]);
        }
    }

    #[test]
    fn a_colored_panic_belongs_to_the_next_failed_test_unless_there_are_several() {
        let panic =
            |line| format!("\x1b[31m{COLORED_PANIC}\x1b[0m\nMessage:  \x1b[36mfull\x1b[0m\nLocation: a.rs:{line}\n");
        let [one, two, three, four] = [1, 2, 3, 4].map(panic);
        let text = format!("{one}test a - should panic ... ok\n{two}test b ... FAILED\n{three}{four}test c ... FAILED");
        let output = Output::of(text.lines().map(String::from), &["a", "b", "c"]);
        assert_eq!(output.last_panics["b"], Panic { src: Some("a.rs:2".into()), message: "full".into() });
        assert_eq!((output.panics.len(), output.last_panics.get("c")), (4, None));
    }

    #[test]
    fn a_panic_that_is_passed_on_leads_to_its_only_possible_origin() {
        let panic = |thread, line, message| format!("thread '{thread}' panicked at a.rs:{line}:5:\n{message}\n\n");
        let (own, first, second) =
            (panic("a", 1, "task 3 panicked"), panic("pool", 2, "empty"), panic("pool", 3, "full"));
        let lines = [first.clone() + &own, first + &second + &own].map(|text| {
            let output = Output::of(text.lines().map(String::from), &["a"]);
            output.origin(&output.last_panics["a"]).src.clone().unwrap()
        });
        assert_eq!(lines, ["a.rs:2", "a.rs:1"]);
    }

    #[test]
    fn an_abort_in_a_destructor_leads_to_the_panic_that_was_unwinding() {
        let all =
            [(2, "caught"), (2, "empty"), (3, "other"), (2, "in drop"), (2, "panic in a destructor during cleanup")];
        let text = all.map(|(id, message)| format!("thread 'a' ({id}) panicked at a.rs:1:5:\n{message}\n\n")).concat();
        let output = Output::of(text.lines().map(String::from), &["a"]);
        assert_eq!([&output.last_panics["a"].message, &output.aborted.unwrap().message], ["empty"; 2]);
    }

    #[test]
    fn the_last_words_are_the_programs_own() {
        for (text, expected) in [
            ("running 1 test\ntest a ... double free or corruption\n", Some("double free or corruption")),
            ("running 1 test\ntest a ... ", None),
            ("running 2 tests\ntest a ... hello\nok\ntest b ... ", None),
        ] {
            let output = Output::of(text.lines().map(String::from), &["a"]);
            assert_eq!(output.last_words.as_deref(), expected, "{text}");
        }
    }

    #[test]
    fn a_returned_error_is_the_reason() {
        let output = Output::of(["test pays ... Error: Closed".to_owned()].into_iter(), &["pays"]);
        assert_eq!(output.error.as_deref(), Some("Error: Closed"));
    }
}
