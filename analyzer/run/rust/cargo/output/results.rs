//! Collects the results that Rust's test harness prints for several tests in one process.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::rust::libtest::{self, Outcome, TestLine, Totals};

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
        let report = TestLine::find(line);
        if let Some(name) = report.map(|it| it.name).or(libtest::section_of(line)) {
            self.current = name.into();
            self.should_panic = libtest::should_panic(line);
        }
        let rest = report.map_or(line, |it| it.rest);
        let outcome = Outcome::parse(rest);
        match outcome {
            Some(Outcome::Passed) => _ = self.reported.insert(self.current.clone(), false),
            Some(Outcome::Failed) => {
                self.reported.insert(self.current.clone(), true);
                if !self.should_panic && !has_panicked(&self.current) {
                    self.errors.extend(self.pending_errors.pop_front().map(|error| (self.current.clone(), error)));
                }
            }
            None if rest == libtest::FAILURES => {
                self.is_in_summary = true;
                self.listed.clear();
            }
            None if self.is_in_summary && !self.is_complete => {
                self.listed.extend(libtest::listed_test(line).map(str::to_owned));
            }
            None => {}
        }
        self.is_complete |= Totals::parse(line).is_some();
        let after_panic = if self.should_panic { Outcome::Passed } else { Outcome::Failed };
        (outcome == Some(after_panic)).then_some(self.current.as_str())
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
