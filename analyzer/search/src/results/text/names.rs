//! Names the tests of a search in its text report.

use std::collections::BTreeSet;
use std::path::Path;

use peerscope_report::report::escape::{Escaped, clip};
use peerscope_run::target::TestId;

use crate::results::limits::MAX_NAME;
use crate::results::search::Summary;
use crate::results::search::bug::Bug;
use crate::results::search::headline::{plural, title};

/// How many tests a count of failures names.
const MAX_TESTS: usize = 3;

#[derive(Clone, Copy)]
pub(super) struct Names<'s> {
    /// The start of the path that all packages share.
    common: &'s str,
}

impl<'s> Names<'s> {
    /// Finds the longest path with which the packages of all tests begin.
    pub(super) fn new(summary: &'s Summary) -> Names<'s> {
        let first_package = summary.tests.first().map_or("", |test| &test.id.package);
        for start in Path::new(first_package).ancestors() {
            let is_common = summary.tests.iter().all(|test| Path::new(&test.id.package).starts_with(start));
            if is_common {
                return Names { common: start.to_str().unwrap_or_default() };
            }
        }
        Names { common: "" }
    }

    /// Returns the escaped name of a test, with the part of its package that tells it from the others.
    pub(super) fn of(self, id: &TestId) -> String {
        let mut name = clip(&id.to_string(), MAX_NAME).into_owned();
        let package = id.package.strip_prefix(self.common).unwrap_or(&id.package);
        let package = package.trim_start_matches('/');
        if !package.is_empty() && !id.is_doc_tests() {
            name += &format!(" in {package}");
        }
        Escaped(name).to_string()
    }

    /// Counts the failures of `bugs` that have no entry, such as "5 other failures, in TestA, TestB, TestC and 1 more".
    pub(super) fn count_others(self, bugs: &[Bug<'_>]) -> String {
        let failures = Vec::from_iter(bugs.iter().flat_map(|bug| &bug.failures));
        let tests = BTreeSet::from_iter(failures.iter().map(|(test, _)| &test.id));
        let named = Vec::from_iter(tests.iter().take(MAX_TESTS).map(|id| self.of(id)));
        let mut text = format!("{}, in {}", plural(failures.len() as u64, "other failure"), named.join(", "));
        if tests.len() > MAX_TESTS {
            text += &format!(" and {} more", tests.len() - MAX_TESTS);
        }
        text
    }
}

/// Quotes a failure of `bugs` that have no entry. Users look for the failure that they know from their own runs of a test.
pub(super) fn quote_one(bugs: &[Bug<'_>]) -> String {
    let failures = bugs.iter().flat_map(|bug| &bug.failures);
    let most_familiar = failures.min_by_key(|(test, found)| (test.is_scenario, found.results.assertions_passed()));
    most_familiar.map_or_else(String::new, |(_, found)| format!("for example: {}", title(&found.run)))
}
