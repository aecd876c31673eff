//! Names the tests of a search in its text report.

use std::path::Path;

use peerscope_run::target::TestId;

use crate::report::escape::{Escaped, clip};
use crate::results::search::Summary;

#[derive(Clone, Copy)]
pub struct Names<'s> {
    /// The start of the path that all packages share.
    common: &'s str,
}

impl<'s> Names<'s> {
    pub fn new(summary: &'s Summary) -> Names<'s> {
        let first = summary.tests.first().map_or("", |test| &test.id.package);
        let is_common = |start: &&str| summary.tests.iter().all(|test| Path::new(&test.id.package).starts_with(start));
        let common = Path::new(first).ancestors().filter_map(Path::to_str).find(is_common).unwrap_or_default();
        Names { common }
    }

    /// Returns the escaped name of a test, with the part of its package that tells it from the others.
    pub fn of(self, id: &TestId) -> String {
        let package = id.package.strip_prefix(self.common).unwrap_or(&id.package).trim_start_matches('/');
        let package = if package.is_empty() || id.is_doc_tests() { String::new() } else { format!(" in {package}") };
        Escaped(format!("{}{package}", clip(&id.to_string(), 200))).to_string()
    }
}
