//! Chooses which tests of a command a search runs.

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use peerscope_run::Error;
use peerscope_run::target::{Target, TestId};

use super::{Request, Scenarios};
use crate::judge::account::{Account, Weight};
use crate::suite::focus::Focus;
use crate::versions::Base;

pub(super) struct Selection {
    pub(super) tests: Vec<TestId>,
    /// Whether quick tests also run in real time.
    pub(super) has_plain_runs: bool,
    /// Whether the command asks for our scenarios, if it tests a lab.
    pub(super) asks_for_scenarios: bool,
    /// What the selection leaves out, although the command would run it.
    pub(super) gaps: Account,
}

impl Selection {
    /// Chooses the tests for `request`. If it `has_base`, failures are compared with an older revision.
    ///
    /// Scenarios are the tests that Peerscope generates for a lab. Plain runs are extra runs in real time, without injections.
    pub(super) fn of(request: &Request<'_>, target: &dyn Target, has_base: bool) -> Result<Selection, Error> {
        let session = target.session();
        let wants_only_scenarios = request.scenarios == Scenarios::Only;
        let is_auto = request.scenarios == Scenarios::Auto;
        // A shard does not see which of the course's tests pass, so it cannot tell which scenarios apply.
        let wants_both = is_auto && request.shard.is_none();

        // 1. List the tests of the command, and the scenarios that go with them.
        let mut tests = target.tests()?;
        let selects_all_go_tests = session.checker.packages.as_ref().is_some_and(|packages| packages.selects_all());
        let is_unfiltered =
            if session.is_go() { selects_all_go_tests } else { !leaves_out_scenarios(&request.command, &tests) };
        if selects_all_go_tests || wants_only_scenarios {
            tests.extend(target.scenarios());
        }

        // 2. Keep the ordinary tests, the scenarios, or both.
        let mut gaps = Account::default();
        if is_auto && !wants_both && tests.iter().any(TestId::is_scenario) {
            gaps.add(Weight::Lesser, "the scenarios, which `--shard` leaves out; add a job with `--scenarios only`");
        }
        if wants_only_scenarios {
            tests.retain(TestId::is_scenario);
        } else if !wants_both {
            tests.retain(|test| !test.is_scenario());
        }

        // 3. Add the doc tests, which run only in real time.
        // A failure in real time is not repeatable, so it cannot be looked for in another revision either.
        let has_plain_runs = request.runs.is_none() && !has_base && !wants_only_scenarios;
        if let Some(doc_tests) = target.doc_tests()
            && !wants_only_scenarios
        {
            // Without any other test, the doc tests are all that the command asks for.
            if has_plain_runs || tests.is_empty() {
                tests.push(doc_tests);
            } else {
                gaps.add(Weight::Lesser, "doc tests; `cargo test --doc` runs them");
            }
        }
        let asks_for_scenarios = wants_only_scenarios || (wants_both && is_unfiltered);
        Ok(Selection { tests, has_plain_runs, asks_for_scenarios, gaps })
    }

    pub(super) fn has_only_doc_tests(&self) -> bool {
        matches!(&self.tests[..], [only] if only.is_doc_tests())
    }

    /// Keeps the tests that the change since `base` concerns, the closest first. Also returns how many it has removed.
    pub(super) fn focus_on_change(&mut self, base: &Base, target: &dyn Target) -> (Focus, usize) {
        let removed = remove_unconcerned(&mut self.tests, target, &base.changed_files());
        let root = target.session().source_root().unwrap_or(Path::new("."));
        let focus = Focus::new(&base.change(root));
        self.tests.sort_by_key(|test| focus.of_name(test));
        (focus, removed)
    }
}

/// Whether a Cargo command has a filter that would not select the scenarios of a lab. `tests` are those that it selects.
fn leaves_out_scenarios(command: &[OsString], tests: &[TestId]) -> bool {
    // This name contains that of Raft's scenario, `raft::tests::peerscope_scenario`, so one comparison covers both.
    const SCENARIO: &str = "kvraft::tests::peerscope_scenario";
    let names = Vec::from_iter(tests.iter().filter_map(|test| test.name.as_deref()));
    // A word after `cargo test` is taken for a filter if it is part of a test's name.
    let words = command.iter().skip(2).filter_map(|word| word.to_str());
    let filters = Vec::from_iter(words.filter(|word| names.iter().any(|name| name.contains(word))));
    let selects_scenario = filters.is_empty() || filters.iter().any(|filter| SCENARIO.contains(filter));
    !selects_scenario
}

/// Removes the tests that depend on none of the `changed` files, and returns their number.
fn remove_unconcerned(tests: &mut Vec<TestId>, target: &dyn Target, changed: &[PathBuf]) -> usize {
    let mut unconcerned_binaries = BTreeSet::from_iter(tests.iter().filter_map(|test| test.binary));
    unconcerned_binaries.retain(|binary| !target.may_use(*binary, changed));
    let count_before = tests.len();
    tests.retain(|test| test.binary.is_none_or(|binary| !unconcerned_binaries.contains(&binary)));
    count_before - tests.len()
}

/// Returns the tests of a `shard`, which is its number from 1 and the count of all shards.
///
/// Neighbors in a suite tend to take equally long, so the shards take turns.
pub(super) fn part_of(tests: Vec<TestId>, shard: Option<(usize, usize)>) -> Vec<TestId> {
    let (index, count) = shard.unwrap_or((1, 1));
    tests.into_iter().skip(index - 1).step_by(count).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_leaves_out_the_scenarios_unless_it_matches_their_name() {
        let tests = [TestId { binary: None, package: "raft".into(), name: Some("raft::tests::test_backup_2b".into()) }];
        for (arguments, expected) in [("--release", false), ("-p raft", false), ("raft::tests", false), ("2b", true)] {
            let command = Vec::from_iter(["cargo", "test"].into_iter().chain(arguments.split(' ')).map(OsString::from));
            assert_eq!(leaves_out_scenarios(&command, &tests), expected, "{arguments}");
        }
    }
}
