//! The tests that cannot be simulated, and how a test binary is told to run without them, or to run only them.

use std::collections::BTreeMap;

use super::refusal::Refusal;
use crate::go::packages::Packages;
use crate::recording::{Missing, Unrecorded};

/// The environment variable with the path of a [`Selection`].
pub(crate) const SELECTION: &str = "PEERSCOPE_SELECTION";

/// Each refusal costs a start of the command, so a test with more refused subtests than this is left out as a whole.
const MAX_SUBTESTS: usize = 16;

/// The top-level test of a test or subtest.
pub(crate) fn top_level(test: &str) -> &str {
    test.split_once('/').map_or(test, |(top, _)| top)
}

/// The causes, by the directory of a package and the name of a test or subtest. `None` is the whole package.
#[derive(Clone, Default)]
pub struct LeftOut(BTreeMap<String, BTreeMap<Option<String>, String>>);

/// The tests to run, in the format that `rt/selection.go` reads. An empty one selects all.
#[derive(Default)]
pub struct Selection(pub(crate) String);

impl Selection {
    /// Starts with a rule for the packages that have none of their own.
    fn without_other_packages() -> Selection {
        Selection("only\t\t\n".into())
    }

    fn add<'n>(&mut self, mode: &str, tests: impl Iterator<Item = &'n str>, directory: &str) {
        let tests = Vec::from_iter(tests).join(" ");
        self.0 += &format!("{mode}\t{tests}\t{directory}\n");
    }
}

impl LeftOut {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Leaves out the tests that `refusal` blames. Returns whether any of them is new.
    pub fn add(&mut self, refusal: &Refusal) -> bool {
        let Some(directory) = &refusal.directory else { return false };
        let causes = self.0.entry(directory.clone()).or_default();
        let before = Vec::from_iter(causes.keys().cloned());
        if refusal.blamed.is_empty() {
            causes.entry(None).or_insert_with(|| refusal.cause.clone());
        }
        for test in &refusal.blamed {
            let top = top_level(test);
            let is_subtest = |it: &Option<String>| it.as_ref().is_some_and(|it| it != top && top_level(it) == top);
            let is_crowded = causes.keys().filter(|it| is_subtest(it)).count() >= MAX_SUBTESTS;
            let is_whole = test == top || is_crowded || causes.contains_key(&Some(top.into()));
            causes.retain(|it, _| !(is_whole && is_subtest(it)));
            causes.entry(Some(if is_whole { top } else { test }.into())).or_insert_with(|| refusal.cause.clone());
        }
        causes.keys().ne(&before)
    }

    /// Selects the tests that are left out if `is_wanted`, and otherwise all the others. A wanted subtest may need those
    /// before it, so it selects its whole test.
    pub fn selection(&self, is_wanted: bool) -> Selection {
        let mut selection = if is_wanted { Selection::without_other_packages() } else { Selection::default() };
        for (directory, causes) in &self.0 {
            let is_whole = causes.contains_key(&None);
            let mode = if is_wanted == is_whole { "except" } else { "only" };
            let tests = causes.keys().flatten().filter(|_| !is_whole);
            selection.add(mode, tests.map(|it| if is_wanted { top_level(it) } else { it }), directory);
        }
        selection
    }

    /// Selects the tests that `refusals` have kept from running, apart from those in `finished`, which it extends.
    /// Returns `None` if there can be no such test.
    pub fn untried(&self, refusals: &[Refusal], finished: &mut Vec<(String, String)>) -> Option<Selection> {
        let mut selection = None;
        for refusal in refusals {
            let Some((directory, causes)) = refusal.directory.as_ref().and_then(|it| Some((it, self.0.get(it)?)))
            else {
                continue;
            };
            finished.extend(refusal.finished.iter().map(|test| (directory.clone(), test.clone())));
            if !causes.contains_key(&None) {
                let own = finished.iter().filter(|(of, _)| of == directory).map(|(_, test)| test);
                let tried = causes.keys().flatten().chain(own).map(String::as_str);
                selection.get_or_insert_with(Selection::without_other_packages).add("except", tried, directory);
            }
        }
        selection
    }

    /// The tests and packages, grouped by cause.
    pub(crate) fn by_cause(&self, packages: Option<&Packages>) -> Vec<Unrecorded> {
        let mut groups = BTreeMap::<&String, Unrecorded>::new();
        for (directory, causes) in &self.0 {
            if let Some(cause) = causes.get(&None) {
                let name = packages.and_then(|packages| packages.path_of(directory.as_ref())).unwrap_or(directory);
                groups.entry(cause).or_default().packages.push(name.into());
                continue;
            }
            causes.iter().for_each(|(test, cause)| groups.entry(cause).or_default().tests.extend(test.clone()));
        }
        groups
            .into_iter()
            .map(|(cause, group)| Unrecorded { cause: cause.clone(), kind: Missing::Refused, ..group })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn subtests_are_left_out_alone_until_there_are_too_many() {
        let mut left_out = LeftOut::default();
        let add = |to: &mut LeftOut, test: &str| to.add(&Refusal::of_test("dir".as_ref(), test, "why".into()));
        assert!(add(&mut left_out, "TestA/x") && !add(&mut left_out, "TestA/x"));
        assert_eq!(left_out.selection(false).0, "except\tTestA/x\tdir\n");
        assert_eq!(left_out.selection(true).0, "only\t\t\nonly\tTestA\tdir\n");
        assert!((0..MAX_SUBTESTS).all(|n| add(&mut left_out, &format!("TestA/{n}"))));
        assert!(!add(&mut left_out, "TestA/y"));
        assert_eq!(left_out.selection(false).0, "except\tTestA\tdir\n");
    }
}
