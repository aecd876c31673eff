//! The tests that cannot be simulated, and how a test binary is told to run without them, or to run only them.

use std::collections::BTreeMap;

use super::refusal::Refusal;
use crate::runner::go::packages::Packages;
use crate::runner::recording::{Missing, Unrecorded};

/// The environment variable with the path of a [`Selection`].
pub(crate) const SELECTION: &str = "PEERSCOPE_SELECTION";

/// The causes, by the directory of a package and the name of a top-level test. `None` is the whole package.
#[derive(Clone, Default)]
pub(crate) struct LeftOut(BTreeMap<String, BTreeMap<Option<String>, String>>);

/// The tests to run, in the format that `rt/selection.go` reads. An empty one selects all.
#[derive(Default)]
pub(crate) struct Selection(pub(crate) String);

impl Selection {
    /// Starts with a rule for the packages that have none of their own.
    fn without_other_packages() -> Selection {
        Selection("only\t\t\n".into())
    }

    fn add<'n>(&mut self, mode: &str, tests: impl Iterator<Item = &'n String>, directory: &str) {
        let tests = Vec::from_iter(tests.map(String::as_str)).join(" ");
        self.0 += &format!("{mode}\t{tests}\t{directory}\n");
    }
}

impl LeftOut {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Leaves out the tests that `refusal` blames. Returns whether any of them is new.
    pub(crate) fn add(&mut self, refusal: &Refusal) -> bool {
        let Some(directory) = &refusal.directory else { return false };
        let causes = self.0.entry(directory.clone()).or_default();
        let before = causes.len();
        for test in refusal.blamed.iter().cloned().map(Some).chain(refusal.blamed.is_empty().then_some(None)) {
            causes.entry(test).or_insert_with(|| refusal.cause.clone());
        }
        causes.len() > before
    }

    /// Selects the tests that are left out if `is_wanted`, and otherwise all the others.
    pub(crate) fn selection(&self, is_wanted: bool) -> Selection {
        let mut selection = if is_wanted { Selection::without_other_packages() } else { Selection::default() };
        for (directory, causes) in &self.0 {
            let is_whole = causes.contains_key(&None);
            let mode = if is_wanted == is_whole { "except" } else { "only" };
            selection.add(mode, causes.keys().flatten().filter(|_| !is_whole), directory);
        }
        selection
    }

    /// Selects the tests that `refusals` have kept from running, apart from those in `finished`, which it extends.
    /// Returns `None` if there can be no such test.
    pub(crate) fn untried(&self, refusals: &[Refusal], finished: &mut Vec<(String, String)>) -> Option<Selection> {
        let mut selection = None;
        for refusal in refusals {
            let Some((directory, causes)) = refusal.directory.as_ref().and_then(|it| Some((it, self.0.get(it)?)))
            else {
                continue;
            };
            finished.extend(refusal.finished.iter().map(|test| (directory.clone(), test.clone())));
            if !causes.contains_key(&None) {
                let own = finished.iter().filter(|(of, _)| of == directory).map(|(_, test)| test);
                let tried = causes.keys().flatten().chain(own);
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
