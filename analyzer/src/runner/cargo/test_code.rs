//! Tells the lines of Rust tests from those of the program.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

use crate::explore::start_of_tests;

/// By file, how many lines come before its tests, if it has any.
#[derive(Default)]
pub(super) struct TestCode(HashMap<String, Option<usize>>);

impl TestCode {
    /// `file` is relative to `root`.
    pub(super) fn contains(&mut self, root: &Path, file: &str, line: u32) -> bool {
        let read = |file: &str| fs::read_to_string(root.join(file)).ok();
        let start = self.0.entry(file.into()).or_insert_with(|| start_of_tests(file, &read));
        start.is_some_and(|start| line as usize > start)
    }
}
