//! Reads one line that `go test` has printed: a [`Record`] of `-json`, or a [`Line`] of text.
//!
//! It keeps no state. The importer makes events of the lines, and the runner learns from them which tests have run.

use serde_json::Value;

/// A line of `go test -json`.
pub struct Record(Value);

impl Record {
    /// Returns `None` unless `line` is a JSON object with an action.
    pub fn parse(line: &str) -> Option<Record> {
        let value: Value = serde_json::from_str(line).ok()?;
        let has_action = value["Action"].is_string();
        has_action.then_some(Record(value))
    }

    /// The text of a field, such as `Package`; empty if there is none.
    pub fn text(&self, key: &str) -> &str {
        self.0[key].as_str().unwrap_or_default()
    }

    /// What was printed, if the record is about output. It can be a part of a line.
    pub fn output(&self) -> Option<&str> {
        self.0["Output"].as_str()
    }

    /// Whether its package and output, if any, are text. A program's own log can use these keys for other values.
    pub fn is_well_typed(&self) -> bool {
        let is_package_valid = self.0.get("Package").is_none_or(Value::is_string);
        let output = &self.0["Output"];
        is_package_valid && (output.is_null() || output.is_string())
    }

    /// Whether it says what its action is about. An action alone does not show that a file comes from Go.
    pub(crate) fn has_subject(&self) -> bool {
        ["Package", "ImportPath", "Test", "Output", "Elapsed"].iter().any(|key| self.0.get(key).is_some())
    }
}

/// How a test has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// `--- PASS`
    Passed,
    /// `--- SKIP`
    Skipped,
    /// `--- FAIL`
    Failed,
}

/// A line of text, as it is without `-json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Line<'a> {
    /// `=== RUN   TestA`, and the like for a test that pauses or continues.
    Progress,
    /// `--- PASS: TestA (0.01s)`, with the name unless the line is incomplete.
    Test(Outcome, Option<&'a str>),
    /// `ok` or `FAIL`, and a package.
    Package(PackageResult<'a>),
    /// `?`, and a package without test files.
    NoTestFiles,
    /// A test binary's warning that its filter has left out all tests.
    NoTestsToRun,
    /// The start of a panic or of a fatal error of the runtime.
    Crash,
    /// The heading of the tests that were running at a timeout. [`running_test`] reads the lines below it.
    RunningTests,
    /// Anything else, such as the program's own output.
    Other,
}

impl<'a> Line<'a> {
    /// Reads a line without its line break. The results of subtests are indented, and count only if `line` is trimmed.
    pub fn parse(line: &'a str) -> Line<'a> {
        let starts = [("--- PASS", Outcome::Passed), ("--- SKIP", Outcome::Skipped), ("--- FAIL", Outcome::Failed)];
        for (start, outcome) in starts {
            if let Some(rest) = line.strip_prefix(start) {
                return Line::Test(outcome, rest.strip_prefix(": ").and_then(name_before_duration));
            }
        }
        if let Some(text) = line.strip_prefix("ok  \t") {
            Line::Package(PackageResult { has_failed: false, text })
        } else if let Some(text) = line.strip_prefix("FAIL\t") {
            Line::Package(PackageResult { has_failed: true, text })
        } else if line.starts_with("?   \t") {
            Line::NoTestFiles
        } else if line.starts_with("=== ") {
            Line::Progress
        } else if line.starts_with("panic: ") || line.starts_with("fatal error: ") {
            Line::Crash
        } else if line == "testing: warning: no tests to run" {
            Line::NoTestsToRun
        } else if line == "\trunning tests:" {
            Line::RunningTests
        } else {
            Line::Other
        }
    }
}

/// The last line about a package.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PackageResult<'a> {
    /// Whether it begins with `FAIL`.
    pub has_failed: bool,
    /// The import path, and what follows it.
    text: &'a str,
}

impl<'a> PackageResult<'a> {
    /// The import path.
    pub fn path(self) -> Option<&'a str> {
        self.text.split_whitespace().next()
    }

    /// Whether its test binary could not be built.
    pub fn is_build_failure(self) -> bool {
        self.text.ends_with("[build failed]") || self.text.ends_with("[setup failed]")
    }

    /// The import path, if a test binary has run, and its filter has selected something.
    pub fn path_if_tested(self) -> Option<&'a str> {
        let (path, _) = self.text.split_once('\t')?;
        let is_empty = self.text.contains("[no tests to run]");
        if is_empty { None } else { Some(path) }
    }

    /// Whether Go has repeated an earlier result.
    pub fn is_cached(self) -> bool {
        self.text.split_once('\t').is_some_and(|(_, details)| details.starts_with("(cached)"))
    }
}

/// The name in a line below [`Line::RunningTests`].
pub fn running_test(line: &str) -> Option<&str> {
    name_before_duration(line.strip_prefix("\t\t")?)
}

/// Whether a test binary or the result of its package says that the filter has left out all tests.
pub fn mentions_unmatched_filter(line: &str) -> bool {
    line.contains("no tests to run")
}

/// Like [`PackageResult::is_build_failure`], for a line of a log that may have lost its tabs.
pub(crate) fn resembles_build_failure(line: &str) -> bool {
    line.starts_with("FAIL") && line.ends_with(" failed]")
}

/// `TestA`, from `TestA (0.01s)`.
fn name_before_duration(text: &str) -> Option<&str> {
    text.split_once(" (").map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    use super::{Line, Outcome, Record, running_test};

    #[test]
    fn a_result_names_its_test() {
        assert_eq!(Line::parse("--- FAIL: TestA/b (0.01s)"), Line::Test(Outcome::Failed, Some("TestA/b")));
        assert_eq!(Line::parse("--- PASS: Tes"), Line::Test(Outcome::Passed, None));
        assert_eq!(Line::parse("    --- SKIP: TestA/b (0.01s)"), Line::Other);
        assert_eq!(running_test("\t\tTestA (10m0s)"), Some("TestA"));
    }

    #[test]
    fn a_package_that_does_not_build_has_not_been_tested() {
        let Line::Package(result) = Line::parse("FAIL\tm/a [build failed]") else { panic!("not a package") };
        assert!(result.has_failed && result.is_build_failure());
        assert_eq!((result.path(), result.path_if_tested()), (Some("m/a"), None));
    }

    #[test]
    fn a_programs_own_json_is_not_taken_for_a_record() {
        assert!(Record::parse(r#"{"Output":"a"}"#).is_none());
        assert!(!Record::parse(r#"{"Action":"add","Output":5}"#).unwrap().is_well_typed());
        assert!(!Record::parse(r#"{"Action":"add"}"#).unwrap().has_subject());
    }
}
