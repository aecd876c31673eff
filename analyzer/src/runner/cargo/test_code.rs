//! Tells the lines of Rust tests from those of the program.

use std::collections::HashMap;
use std::fs;
use std::path::Path;

/// By file, how many lines come before its tests, if it has any.
#[derive(Default)]
pub(super) struct TestCode(HashMap<String, Option<usize>>);

impl TestCode {
    /// `file` is relative to `root`.
    pub(super) fn contains(&mut self, root: &Path, file: &str, line: u32) -> bool {
        let start = self.0.entry(file.into()).or_insert_with(|| start_of_tests(root, file));
        start.is_some_and(|start| line as usize > start)
    }
}

fn start_of_tests(root: &Path, file: &str) -> Option<usize> {
    if file.split('/').any(|part| matches!(part, "tests" | "tests.rs" | "test.rs")) {
        return Some(0);
    }
    let is_marker = |line: &str| {
        line.trim_start().starts_with("#[") && ["test]", "test(", "(test)"].iter().any(|it| line.contains(it))
    };
    fs::read_to_string(root.join(file)).ok()?.lines().position(is_marker)
}
