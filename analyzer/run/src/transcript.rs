//! Reads from a command's output which tests it ran, in the formats of `go test` and of Rust's test harness.

pub(super) mod compiler;
pub(super) mod results;

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::path::Path;

use peerscope_import::go::test_output::{self, Line as GoLine, Outcome as GoOutcome, PackageResult};
use peerscope_report::report::verdicts::Verdict;

use self::results::Results;
use super::captured::{self, Line, MAX_LINES};
use crate::rust::libtest::{self, TestLine, Totals};

/// One execution of a Go test binary.
#[derive(Debug, Default, PartialEq)]
pub(super) struct PackageRun {
    /// The import path; empty if the output ends without it.
    pub(super) path: String,
    /// The top-level tests whose results were printed. Without `-v`, these are the failed ones.
    pub(super) tests: BTreeSet<String>,
    /// The tests that the launcher did not select, which Go prints as skipped.
    unselected: BTreeSet<String>,
    pub(super) is_verbose: bool,
    /// It warned that it has no tests to run. Without a list of packages, `go test` does not repeat that in the result.
    is_empty: bool,
    /// It crashed or exited early, so some selected tests may not have run.
    pub(super) is_aborted: bool,
    pub(super) is_cached: bool,
}

#[derive(Default)]
pub(super) struct Transcript {
    pub(super) packages: Vec<PackageRun>,
    pub(super) results: Results,
    /// The tests that Rust's test harness has run and named.
    pub(super) rust_tests: BTreeMap<String, Verdict>,
    has_unmatched_filter: bool,
    has_run_rust_tests: bool,
    pub(super) has_build_failure: bool,
    /// The first errors of the Go compiler, below the names of their packages.
    pub(super) compiler_messages: Vec<String>,
    /// Why a recorder could not start.
    pub(super) recorder_error: Option<String>,
    /// The unfinished packages. Only JSON output interleaves them and names them on each line.
    open: BTreeMap<String, PackageRun>,
    /// The line that names the package whose messages the compiler is printing.
    heading: Option<String>,
    is_in_error: bool,
}

/// Returns the Go tests that the output in `directory` reports as failed, or as running at its timeout.
pub fn failed_tests(directory: &Path) -> Vec<String> {
    let mut has_timed_out = false;
    let mut failed = Vec::new();
    for line in captured::lines(directory) {
        let parsed = GoLine::parse(&line.text);
        has_timed_out |= parsed == GoLine::RunningTests;
        let name = match parsed {
            _ if has_timed_out => test_output::running_test(&line.text),
            GoLine::Test(GoOutcome::Failed, name) => name,
            _ => None,
        };
        let top_level = name.and_then(|name| name.split('/').next());
        failed.extend(top_level.map(str::to_owned));
    }
    failed
}

impl Transcript {
    pub(super) fn read(directory: &Path) -> Transcript {
        Transcript::of(captured::lines(directory))
    }

    /// Whether a filter has left out all tests.
    pub(super) fn matches_nothing(&self) -> bool {
        self.has_unmatched_filter && self.packages.iter().all(|run| run.is_empty) && !self.has_run_rust_tests
    }

    fn of(lines: impl Iterator<Item = Line>) -> Transcript {
        let mut transcript = Transcript::default();
        for Line { package, text } in lines {
            transcript.add_build_output(&text);
            transcript.add_go_output(package, &text);
            transcript.add_rust_output(&text);
            transcript.results.add_line(&text);
        }
        let unfinished = mem::take(&mut transcript.open).into_iter().filter(|(_, run)| !run.tests.is_empty());
        transcript.packages.extend(unfinished.map(|(path, run)| PackageRun { path, is_aborted: true, ..run }));
        transcript
    }

    fn add_build_output(&mut self, line: &str) {
        self.has_build_failure |= line.starts_with("error: could not compile");
        if line.starts_with("# ") {
            (self.heading, self.is_in_error) = (Some(line.into()), false);
            return;
        }
        // An indented line continues a message.
        if !line.starts_with(['\t', ' ']) {
            self.is_in_error = compiler::is_go_error(line);
            if !self.is_in_error && !compiler::is_c_remark(line) {
                self.heading = None;
            }
        }
        if let Some(heading) = &self.heading
            && self.is_in_error
        {
            if !self.compiler_messages.contains(heading) {
                self.compiler_messages.push(heading.clone());
            }
            self.compiler_messages.push(compiler::without_overlay(line).into());
            self.compiler_messages.truncate(MAX_LINES);
        }
    }

    fn add_go_output(&mut self, package: String, line: &str) {
        if let Some((_, cause)) = line.strip_prefix("peerscope: cannot record to ").and_then(|it| it.split_once(": ")) {
            self.recorder_error.get_or_insert_with(|| cause.to_owned());
        }
        self.has_unmatched_filter |= test_output::mentions_unmatched_filter(line);
        if let Some(name) = line.strip_prefix("peerscope: not in this run: ") {
            self.open.entry(package).or_default().unselected.insert(name.to_owned());
            return;
        }
        match GoLine::parse(line) {
            GoLine::Test(outcome, Some(name)) => {
                let run = self.open.entry(package).or_default();
                run.is_verbose |= outcome != GoOutcome::Failed;
                // Examples and fuzz seeds are recorded, but not as tests.
                let is_test = name.starts_with("Test") && !name.contains('/') && !run.unselected.contains(name);
                run.tests.extend(is_test.then(|| name.to_owned()));
            }
            GoLine::Crash => self.open.entry(package).or_default().is_aborted = true,
            GoLine::NoTestsToRun => {
                let run = self.open.entry(package).or_default();
                run.is_verbose = true;
                run.is_empty = true;
            }
            GoLine::Package(result) => self.end_package(&package, result),
            _ => {}
        }
    }

    fn end_package(&mut self, package: &str, result: PackageResult<'_>) {
        let mut run = self.open.remove(package).unwrap_or_default();
        if result.is_build_failure() {
            self.has_build_failure = true;
        } else if let Some(path) = result.path_if_tested() {
            // A binary that fails without the result of any test has exited early.
            run.is_aborted = result.has_failed && (run.is_aborted || run.tests.is_empty());
            self.packages.push(PackageRun { path: path.into(), is_cached: result.is_cached(), ..run });
        }
    }

    fn add_rust_output(&mut self, line: &str) {
        if let Some(totals) = Totals::parse(line) {
            self.has_run_rust_tests |= totals.has_run_tests();
            self.has_unmatched_filter |= totals.has_filtered_out_tests();
        }
        let Some(test) = TestLine::parse(line) else { return };
        let verdict = match libtest::Outcome::parse(test.rest) {
            Some(libtest::Outcome::Passed) => Verdict::Passed,
            Some(libtest::Outcome::Failed) => Verdict::Failed,
            None => return,
        };
        self.rust_tests.insert(test.name.to_owned(), verdict);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parse(text: &str) -> Transcript {
        Transcript::of(text.lines().filter_map(Line::decode))
    }

    #[test]
    fn interleaved_json_events_are_assigned_to_their_packages() {
        let transcript = parse(
            r#"{"Action":"output","Package":"m/a","Output":"--- PASS: TestA (0.00s)\n"}
{"Action":"output","Package":"m/b","Output":"--- FAIL: TestB (0.00s)\n"}
{"Action":"output","Package":"m/a","Output":"--- PASS: TestA/sub (0.00s)\n"}
{"Action":"output","Package":"m/a","Output":"--- PASS: ExampleA (0.00s)\n"}
{"Action":"pass","Package":"m/a","Test":"TestA"}
{"Action":"output","Package":"m/a","Output":"ok  \tm/a\t0.1s\n"}
{"Action":"output","Package":"m/c","Output":"ok  \tm/c\t0.1s [no tests to run]\n"}"#,
        );
        let runs = transcript.packages.iter().map(|run| format!("{} {:?} {}", run.path, run.tests, run.is_aborted));
        assert_eq!(Vec::from_iter(runs), [r#"m/a {"TestA"} false"#, r#"m/b {"TestB"} true"#]);
    }

    #[test]
    fn a_filter_matches_nothing_if_no_binary_runs_a_test() {
        let empty = "testing: warning: no tests to run\nPASS\nok  \tm\t0.1s\n";
        assert!(parse(empty).matches_nothing());
        assert!(!parse(&format!("{empty}--- PASS: ExampleA (0.00s)\nok  \tm/a\t0.1s\n")).matches_nothing());
        let result = |passed, filtered| {
            format!("test result: ok. {passed} passed; 0 failed; 0 ignored; 0 measured; {filtered} filtered out\n")
        };
        assert!(parse(&(result(0, 10) + &result(0, 0))).matches_nothing());
        assert!(!parse(&(result(0, 10) + &result(1, 2))).matches_nothing());
        assert!(!parse(&result(0, 0)).matches_nothing());
    }

    #[test]
    fn the_warnings_of_cgo_are_not_errors() {
        let warnings = "a.go: In function 'f':\na.go:4:2: warning: unused\n    4 | int x;\n".repeat(30);
        assert!(
            parse(&format!("# m\n{warnings}--- FAIL: TestA (0s)\n    a_test.go:3: no")).compiler_messages.is_empty()
        );
        let text = format!("# m/a\n{warnings}# m/b\n{warnings}b.go:9:1: too few values\n\thave ()\n{warnings}");
        assert_eq!(parse(&text).compiler_messages, ["# m/b", "b.go:9:1: too few values", "\thave ()"]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: prop::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn json_and_text_output_agree(
            lines in prop::collection::vec("(--- (PASS|FAIL): Test|ok  \t|FAIL\t|panic: |# )?[ab/\t (é]{0,6}", 0..12),
        ) {
            let event = |line| serde_json::json!({"Action": "output", "Output": format!("{line}\n")}).to_string();
            let json: Vec<_> = lines.iter().map(event).collect();
            prop_assert_eq!(parse(&json.join("\n")).packages, parse(&lines.join("\n")).packages);
        }
    }
}
