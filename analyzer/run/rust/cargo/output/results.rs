//! Reads the results that Rust's test harness prints for several tests in one process.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The test's name and the rest of a line in which the harness reports a test.
pub(super) fn split_report(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.strip_prefix("test ")?.split_once(" ... ")?;
    Some((name.trim_end_matches(" - should panic"), rest))
}

/// Whether the harness has printed this line about a test.
pub(super) fn is_from_harness(line: &str) -> bool {
    let is_warning = line.starts_with("test ") && line.contains(" has been running for ");
    line == "ok" || line.starts_with("FAILED") || is_warning || split_report(line).is_some()
}

#[derive(Default)]
pub(in crate::rust::cargo) struct Results {
    /// Whether each test has failed, from its own line.
    reported: BTreeMap<String, bool>,
    /// The list of failed tests at the end. Unlike those lines, it is not mixed with the output of tests.
    listed: BTreeSet<String>,
    /// Whether the harness has printed its last line.
    pub(in crate::rust::cargo) is_complete: bool,
    errors: BTreeMap<String, String>,
    /// Errors that tests have returned, until the harness reports those tests.
    pending_errors: VecDeque<String>,
    /// The test that was named last.
    current: String,
    /// Whether it should panic, and so cannot return an error.
    should_panic: bool,
    is_in_summary: bool,
}

impl Results {
    /// `has_panicked` says whether the thread of a test has panicked so far. Returns the test that this line reports,
    /// if it has failed or has panicked as it should.
    pub(super) fn add_line(&mut self, line: &str, has_panicked: impl Fn(&str) -> bool) -> Option<&str> {
        // A test can leave an unfinished line before the harness's.
        let report = line.match_indices("test ").find_map(|(at, _)| split_report(&line[at..]));
        let section = line.strip_prefix("---- ").and_then(|rest| rest.strip_suffix(" stdout ----"));
        if let Some(name) = report.map(|(name, _)| name).or(section) {
            (self.current, self.should_panic) = (name.into(), line.contains(" - should panic ... "));
        }
        let result = report.map_or(line, |(_, rest)| rest);
        match result {
            "ok" => _ = self.reported.insert(self.current.clone(), false),
            "FAILED" => {
                self.reported.insert(self.current.clone(), true);
                if !self.should_panic && !has_panicked(&self.current) {
                    self.errors.extend(self.pending_errors.pop_front().map(|error| (self.current.clone(), error)));
                }
            }
            "failures:" => (self.is_in_summary, self.listed) = (true, BTreeSet::new()),
            _ if self.is_in_summary && !self.is_complete => {
                self.listed.extend(line.strip_prefix("    ").map(Into::into))
            }
            _ => {}
        }
        self.is_complete |= line.starts_with("test result: ");
        (result == if self.should_panic { "ok" } else { "FAILED" }).then_some(&self.current)
    }

    /// Adds a reason for a failure, from the latest line.
    pub(super) fn add_error(&mut self, error: &str) {
        if self.is_in_summary {
            self.errors.insert(self.current.clone(), error.into());
        } else {
            self.pending_errors.push_back(error.into());
        }
    }

    /// `None` if the process ended before the harness reported the test.
    pub(in crate::rust::cargo) fn has_failed(&self, test: &str) -> Option<bool> {
        if self.is_complete { Some(self.listed.contains(test)) } else { self.reported.get(test).copied() }
    }

    /// Why a test has failed, if that is not its panic.
    pub(in crate::rust::cargo) fn error(&self, test: &str) -> Option<&str> {
        self.errors.get(test).map(String::as_str)
    }
}
