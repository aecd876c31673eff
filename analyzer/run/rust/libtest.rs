//! Reads one line that libtest, Rust's test harness, has printed.
//!
//! It keeps no state. `transcript` learns from the lines which tests have run, and `cargo::output` why they have failed.

/// The heading of the output of the failed tests, and then again of the list of their names.
pub(crate) const FAILURES: &str = "failures:";

/// How a test has ended, unless it was ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    Failed,
}

impl Outcome {
    /// Reads the rest of a [`TestLine`], or a line of its own if the test has printed something in between.
    pub(crate) fn parse(text: &str) -> Option<Outcome> {
        match text {
            "ok" => Some(Outcome::Passed),
            "FAILED" => Some(Outcome::Failed),
            _ => None,
        }
    }
}

/// `test NAME ... REST`.
#[derive(Clone, Copy)]
pub(crate) struct TestLine<'a> {
    pub(crate) name: &'a str,
    /// Its [`Outcome`], or the first thing that the test has printed.
    pub(crate) rest: &'a str,
}

impl<'a> TestLine<'a> {
    pub(crate) fn parse(line: &'a str) -> Option<TestLine<'a>> {
        let (name, rest) = line.strip_prefix("test ")?.split_once(" ... ")?;
        Some(TestLine { name: name.trim_end_matches(" - should panic"), rest })
    }

    /// Finds it anywhere in `line`, because a test can leave an unfinished line before the harness's.
    pub(crate) fn find(line: &'a str) -> Option<TestLine<'a>> {
        line.match_indices("test ").find_map(|(at, _)| TestLine::parse(&line[at..]))
    }
}

/// The last line of a test binary: `test result: ok. 1 passed; 0 failed; ...`.
#[derive(Clone, Copy)]
pub(crate) struct Totals<'a>(&'a str);

impl<'a> Totals<'a> {
    pub(crate) fn parse(line: &'a str) -> Option<Totals<'a>> {
        line.strip_prefix("test result: ").map(Totals)
    }

    pub(crate) fn has_run_tests(self) -> bool {
        !self.0.starts_with("ok. 0 passed;")
    }

    pub(crate) fn has_filtered_out_tests(self) -> bool {
        !self.0.contains("; 0 filtered out")
    }

    pub(crate) fn is_one_ignored_test(self) -> bool {
        self.0.starts_with("ok. 0 passed; 0 failed; 1 ignored")
    }
}

/// Whether `line` is the first of a test binary.
pub(crate) fn is_start(line: &str) -> bool {
    line.starts_with("running ") && (line.ends_with(" test") || line.ends_with(" tests"))
}

/// Whether this rest of a [`TestLine`] says that the test is ignored.
pub(crate) fn is_ignored(rest: &str) -> bool {
    rest == "ignored" || rest.starts_with("ignored, ")
}

/// Whether `line` reports a test that is expected to panic.
pub(crate) fn should_panic(line: &str) -> bool {
    line.contains(" - should panic ... ")
}

/// Whether `line` says that such a test has not panicked, or has panicked with another message.
pub(crate) fn is_missing_panic(line: &str) -> bool {
    line.starts_with("note: test did not panic") || line.starts_with("note: panic did not")
}

/// The test whose captured output follows `line`.
pub(crate) fn section_of(line: &str) -> Option<&str> {
    line.strip_prefix("---- ")?.strip_suffix(" stdout ----")
}

/// The name in a line of the list below [`FAILURES`].
pub(crate) fn listed_test(line: &str) -> Option<&str> {
    line.strip_prefix("    ")
}

/// Whether the harness has printed this line about a test.
pub(crate) fn is_about_test(line: &str) -> bool {
    let is_outcome = line == "ok" || line.starts_with("FAILED");
    let is_warning = line.starts_with("test ") && line.contains(" has been running for ");
    is_outcome || is_warning || TestLine::parse(line).is_some()
}
