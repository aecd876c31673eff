//! Recognizes the status lines that Rust's test harness (libtest), Cargo and nextest print around a test's own output,
//! such as `running 3 tests` or `test NAME ... FAILED`.

use crate::print::harness::{MAX_NAME, first_of_marker};
use crate::text::{trim, word};

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Status {
    Started,
    /// The test is slow, or about to be retried or terminated.
    Progress,
    Passed,
    Skipped,
    Failed,
}

impl Status {
    /// Parses `ok`, `FAILED`, `ignored, REASON` or the result of a benchmark, with the time of `--report-time`.
    pub(super) fn of_libtest(text: &str) -> Option<Status> {
        let (first, rest) = word(text);
        let is_alone = rest.is_empty() || rest.starts_with('<') && rest.ends_with("s>");
        match first {
            "ok" if is_alone => Some(Status::Passed),
            "FAILED" if is_alone || rest.starts_with("(time limit") => Some(Status::Failed),
            "ignored" if is_alone => Some(Status::Skipped),
            "ignored," => Some(Status::Skipped),
            "bench:" => Some(Status::Passed),
            _ => None,
        }
    }

    /// A retry abbreviates its status, and drops the `SIG` of a signal.
    fn of_nextest(word: &str, is_retry: bool) -> Option<Status> {
        Some(match word {
            "START" | "RETRY" => Status::Started,
            "SLOW" | "TERMINATING" | "TRMNTG" | "DELAY" => Status::Progress,
            "PASS" | "LEAK" | "FLAKY" | "TIMEOUT-PASS" | "TMPASS" => Status::Passed,
            "SKIP" => Status::Skipped,
            "FAIL" | "XFAIL" | "LEAK-FAIL" | "FLKY-FL" | "TIMEOUT" | "ABORT" => Status::Failed,
            _ if is_retry || word.starts_with("SIG") => Status::Failed,
            _ => return None,
        })
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Marker<'a> {
    /// `running 3 tests`.
    Suite(u64),
    /// `test NAME ... `, followed by the verdict or by the test's first output.
    Test(&'a str, &'a str),
    /// The following output was captured from this test.
    Output(&'a str),
    /// `failures:` or `successes:`.
    List,
    SuiteEnd(bool),
    /// Cargo's `error: test failed`.
    RunFailed,
    /// Cargo has built, or is starting, another test program.
    Cargo,
    NextestStart,
    /// The binary and name of a test, its status, and nextest's word for that.
    Nextest(&'a str, Status, &'a str),
    NextestSummary(bool),
}

impl<'a> Marker<'a> {
    pub(super) fn parse(line: &'a str) -> Option<Self> {
        let line = trim(line);
        // With `--quiet`.
        if let Some(name) = line.strip_suffix(" --- FAILED")
            && !line.starts_with("test ")
        {
            return Some(Marker::Test(test_name(name)?, "FAILED"));
        }
        let (first, rest) = first_of_marker(line)?;
        let (second, after) = word(rest);
        let marker = match (first, second) {
            ("running", count) if matches!(after, "test" | "tests") => Marker::Suite(count.parse().ok()?),
            ("test", "result:") if after.starts_with("ok.") => Marker::SuiteEnd(true),
            ("test", "result:") if after.starts_with("FAILED.") => Marker::SuiteEnd(false),
            ("test", _) => {
                let (name, rest) = rest.split_once(" ... ").or_else(|| Some((rest.strip_suffix(" ...")?, "")))?;
                Marker::Test(test_name(name)?, rest.trim())
            }
            ("----", _) => Marker::Output(test_name(rest.strip_suffix(" stdout ----")?)?),
            ("failures:" | "successes:", "") => Marker::List,
            ("error:", "test" | "doctest") if after.starts_with("failed,") || after == "run failed" => {
                Marker::RunFailed
            }
            ("Doc-tests", _) if after.is_empty() && !second.is_empty() => Marker::Cargo,
            ("Finished", "`test`" | "`release`") if after.starts_with("profile [") => Marker::Cargo,
            ("Starting", count) if count.parse::<u64>().is_ok() => {
                let is_start = after.starts_with("test across ") || after.starts_with("tests across ");
                is_start.then_some(Marker::NextestStart)?
            }
            ("Summary", _) => {
                let counts = after_duration(rest.trim_start())?.split_once(" run: ")?.1;
                Marker::NextestSummary(!counts.contains(" failed") && !counts.contains(" timed out"))
            }
            _ => nextest_status(line)?,
        };
        Some(marker)
    }
}

/// Removes the mode that follows a name. Only a doctest's name has spaces: `src/lib.rs - Raft::new (line 7)`.
fn test_name(text: &str) -> Option<&str> {
    let modes = [" - should panic", " - compile fail", " - compile"];
    let name = modes.iter().find_map(|mode| text.strip_suffix(mode)).unwrap_or(text).trim();
    let is_doctest = name.contains(" - ") && name.contains("(line ");
    (!name.is_empty() && name.len() <= MAX_NAME && (is_doctest || !name.contains(' '))).then_some(name)
}

/// The text after `[   0.010s]`, `[> 60.000s]` or `[         ]`.
fn after_duration(text: &str) -> Option<&str> {
    let (duration, rest) = text.strip_prefix('[')?.split_once(']')?;
    let seconds = duration.trim_start_matches([' ', '>']);
    (seconds.is_empty() || seconds.strip_suffix('s')?.parse::<f64>().is_ok()).then(|| rest.trim_start())
}

/// Parses `TRY 2 FAIL [   0.006s] (3/6) lab tests::elects`.
fn nextest_status(line: &str) -> Option<Marker<'_>> {
    let retry = line.strip_prefix("TRY ").map(|rest| word(rest).1);
    let (label, rest) = word(retry.unwrap_or(line));
    let status = Status::of_nextest(label, retry.is_some())?;
    let mut name = after_duration(&rest[rest.find('[')?..])?;
    // The iteration of a stress run, and the number of the test.
    for (open, close) in [('[', ']'), ('(', ')')] {
        name = name.strip_prefix(open).and_then(|it| it.split_once(close)).map_or(name, |it| it.1.trim_start());
    }
    (name.contains(' ') && name.len() <= MAX_NAME).then_some(Marker::Nextest(name, status, label))
}
