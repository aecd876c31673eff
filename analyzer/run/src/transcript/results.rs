//! Collects the result that a test runner has printed for each test. The runners are `go test`, Rust's test harness and
//! nextest.

use std::collections::BTreeMap;

use peerscope_import::go::test_output::{Line as GoLine, Outcome as GoOutcome};
use peerscope_import::strip_escapes;
use peerscope_report::report::verdicts::Verdict;

use crate::rust::libtest::{self, TestLine, Totals};

#[derive(Default)]
pub(crate) struct Results {
    /// The top-level Go tests that have failed. Without `-v`, Go names no others.
    pub(crate) failed_in_go: Vec<String>,
    /// By the number of the binary, and the name of the test.
    of_harness: BTreeMap<(usize, String), Verdict>,
    /// By the names of the binary and of the test.
    of_nextest: BTreeMap<(String, String), Verdict>,
    /// How many binaries the harness has started and finished.
    started: usize,
    finished: usize,
    /// The test whose own output has come between its name and its result.
    pending: Option<String>,
    /// The names below the latest heading of failures. The last such list of a binary has its failed tests.
    listed: Option<Vec<String>>,
}

impl Results {
    pub(super) fn add_line(&mut self, line: &str) {
        if let GoLine::Test(GoOutcome::Failed, Some(name)) = GoLine::parse(line) {
            self.failed_in_go.extend((!name.contains('/')).then(|| name.to_owned()));
            return;
        }
        let line = strip_escapes(line);
        match nextest_result(&line) {
            // A test that is tried again ends with its last result.
            Some((binary, test, verdict)) => _ = self.of_nextest.insert((binary.into(), test.into()), verdict),
            None => self.add_line_of_harness(&line),
        }
    }

    fn add_line_of_harness(&mut self, line: &str) {
        if libtest::is_start(line) {
            self.started += 1;
            self.pending = None;
        } else if Totals::parse(line).is_some() {
            self.finished += 1;
            for name in self.listed.take().unwrap_or_default() {
                self.of_harness.insert((self.started, name), Verdict::Failed);
            }
        } else if line == libtest::FAILURES {
            self.listed = Some(Vec::new());
        } else if let Some(listed) = &mut self.listed {
            listed.extend(libtest::listed_test(line).map(str::to_owned));
        } else {
            let test = TestLine::parse(line);
            if let Some(test) = test {
                self.pending = Some(test.name.to_owned());
            }
            let rest = test.map_or(line, |test| test.rest);
            let verdict = match libtest::Outcome::parse(rest) {
                Some(libtest::Outcome::Passed) => Verdict::Passed,
                Some(libtest::Outcome::Failed) => Verdict::Failed,
                None if test.is_some() && libtest::is_ignored(rest) => Verdict::Skipped,
                None => return,
            };
            self.of_harness.extend(self.pending.take().map(|name| ((self.started, name), verdict)));
        }
    }

    /// The Rust tests with a result. A name comes once for each binary that has it.
    pub(crate) fn of_rust(&self) -> Vec<(&str, Verdict)> {
        // Nextest also shows what the harness has printed for a failed test.
        if self.of_nextest.is_empty() {
            self.of_harness.iter().map(|((_, name), verdict)| (name.as_str(), *verdict)).collect()
        } else {
            self.of_nextest.iter().map(|((_, name), verdict)| (name.as_str(), *verdict)).collect()
        }
    }

    /// Whether a Rust runner has named every test that has failed. With `--quiet`, it names no others.
    pub(crate) fn has_all_rust_failures(&self) -> bool {
        self.started > 0 && self.started == self.finished && self.of_nextest.is_empty()
    }
}

/// Reads a line such as `PASS [   0.004s] (1/3) BINARY TEST`.
fn nextest_result(line: &str) -> Option<(&str, &str, Verdict)> {
    let (status, rest) = line.split_once(" [")?;
    let status = status.trim();
    let status = status.strip_prefix("TRY ").and_then(|rest| rest.split_once(' ')).map_or(status, |(_, own)| own);
    let verdict = match status.trim_start() {
        "PASS" | "LEAK" | "SLOW + LEAK" | "TIMEOUT-PASS" | "TMPASS" => Verdict::Passed,
        "SKIP" => Verdict::Skipped,
        "FAIL" | "FAIL + LEAK" | "XFAIL" | "TIMEOUT" | "LEAK-FAIL" => Verdict::Failed,
        // After `TRY n`, a status is shorter, and a signal has no prefix.
        "FL+LK" | "LKFAIL" | "TMT" => Verdict::Failed,
        "HUP" | "INT" | "QUIT" | "ILL" | "TRAP" | "ABRT" | "FPE" | "KILL" | "SEGV" | "PIPE" | "ALRM" | "TERM" => {
            Verdict::Failed
        }
        signal if signal.starts_with("SIG") || signal.starts_with("ABORT") => Verdict::Failed,
        // A test that takes long is announced with `SLOW` and `TERMINATING`, and has its result later.
        _ => return None,
    };
    let (time, names) = rest.split_once("] ")?;
    let is_time = time.trim().is_empty() || time.trim().strip_suffix('s').is_some_and(|it| it.parse::<f64>().is_ok());
    let mut names = names.split_whitespace().rev();
    let (test, binary) = (names.next()?, names.next()?);
    (is_time && line.starts_with(' ')).then_some((binary, test, verdict))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_rust(text: &str) -> String {
        let mut results = Results::default();
        text.lines().for_each(|line| results.add_line(line));
        Vec::from_iter(results.of_rust().iter().map(|(name, verdict)| format!("{name} {verdict:?}"))).join(", ")
    }

    #[test]
    fn the_harness_has_a_result_for_each_test_of_each_binary() {
        let first = "running 3 tests\ntest a - should panic ... \nboom\nok\ntest b ... ignored, slow\ntest c ... ok\n\
            test result: ok.\n";
        let quiet = "running 2 tests\n.\nfailures:\n\n---- c stdout ----\n    at c.rs\ntest d ... ok\n\nfailures:\n    c\n\n\
            test result: FAILED.\n";
        assert_eq!(of_rust(&[first, quiet].concat()), "a Passed, b Skipped, c Passed, c Failed");
    }

    #[test]
    fn nextest_has_the_last_word_on_each_test() {
        let text = "        PASS [   0.004s] (1/3) m a\n  TRY 1 FAIL [   0.004s] (───) m b\ntest b ... FAILED\n  \
            TRY 2 PASS [   0.004s] (2/3) m b\n     SIGABRT [   0.104s] m::other a\n        SLOW [> 60.000s] m c\n";
        assert_eq!(of_rust(text), "a Passed, b Passed, a Failed");
    }

    #[test]
    fn the_whole_status_of_nextest_decides() {
        let result = |status: &str| of_rust(&format!(" {status} [   0.004s] (1/1) m a"));
        for status in ["FAIL + LEAK", "XFAIL", "ABORT SIG 7", "TRY 2 FL+LK", "TRY 2 TMT", "TRY 10 SEGV", "TRY 2 SIG 7"]
        {
            assert_eq!(result(status), "a Failed", "{status}");
        }
        assert_eq!(["LEAK", "TRY 2 LEAK", "SETUP PASS"].map(result), ["a Passed", "a Passed", ""]);
    }
}
