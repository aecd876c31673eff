//! Asks a simulated Go test for the names of its subtests.

use std::fs;
use std::path::PathBuf;

use crate::place::Place;
use crate::target::Subtests;

/// Appears in the directory of a run when it reaches its first subtest.
pub const FILE: &str = "subtests.txt";
const FILE_VARIABLE: &str = "PEERSCOPE_SUBTESTS";
const SKIP_VARIABLE: &str = "PEERSCOPE_SKIP_SUBTESTS";

fn file(place: &Place) -> PathBuf {
    let file = place.path().join(FILE);
    std::path::absolute(&file).unwrap_or(file)
}

pub fn variables(place: &Place, wanted: Subtests) -> impl Iterator<Item = (&'static str, PathBuf)> {
    let list = (wanted != Subtests::Run).then(|| (FILE_VARIABLE, file(place)));
    list.into_iter().chain((wanted == Subtests::List).then(|| (SKIP_VARIABLE, "1".into())))
}

/// The full names of the subtests that the run in `place` has reached.
pub fn take(place: &Place, wanted: Subtests) -> Vec<String> {
    let Some(text) = (wanted != Subtests::Run).then(|| fs::read_to_string(file(place)).ok()).flatten() else {
        return Vec::new();
    };
    let _ = fs::remove_file(file(place));
    text.lines().map(str::to_owned).collect()
}

/// Returns the innermost subtests that the output in `folder` shows as failed.
pub fn failed(folder: &std::path::Path) -> Vec<String> {
    let name = |line: &str| Some(line.trim_start().strip_prefix("--- FAIL: ")?.split(' ').next()?.to_owned());
    let mut names = Vec::from_iter(crate::captured::lines(folder).filter_map(|line| name(&line.text)));
    // Go prints a test before its subtests.
    names.reverse();
    names.dedup_by(|outer, inner| contains(outer, inner));
    names.into_iter().rev().filter(|name| name.contains('/')).collect()
}

/// Whether `inner` is the test `outer`, or one of its subtests.
pub fn contains(outer: &str, inner: &str) -> bool {
    inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}
