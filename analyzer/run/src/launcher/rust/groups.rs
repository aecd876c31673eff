//! Decides which tests of a Cargo command share a process.

use std::fs;

use super::RustTarget;
use crate::Error;
use crate::place::Place;
use crate::rust::cargo::process::{self, MAX_TESTS};
use crate::target::{Meeting, Run, Target};

impl RustTarget {
    /// Divides `units` into the processes of `run`, each with its units in the order in which the harness starts them.
    pub(super) fn groups(&self, units: &[usize], run: &Run<'_>) -> Vec<Vec<usize>> {
        let may_share = self.meeting() != Meeting::Never;
        let can_meet = |index: usize| {
            let unit = &self.suite.units[index];
            // The plain command skips a scenario with nodes, so that meets no other test.
            let is_scenario = run.seed.is_some() && run.others.is_empty() && self.known(index).has_nodes;
            // The harness starts no thread for an ignored test.
            unit.has_harness && !unit.is_ignored && !is_scenario
        };
        let binary = |index: usize| self.suite.units[index].binary;
        let (mut groups, mut open) = (Vec::<Vec<usize>>::new(), None::<usize>);
        for index in units.iter().copied() {
            let fits = |open: &usize| binary(groups[*open][0]) == binary(index) && groups[*open].len() < MAX_TESTS;
            match open.filter(|open| can_meet(index) && fits(open)) {
                Some(open) => groups[open].push(index),
                None => {
                    open = (may_share && can_meet(index)).then_some(groups.len()).or(open);
                    groups.push(vec![index]);
                }
            }
        }
        groups
    }

    /// Finds out which tests of a `group` cannot be simulated, after their process was refused for this `cause`.
    pub(super) fn find_refused(&self, group: &[usize], cause: &str, place: &Place, run: &Run<'_>) -> Result<(), Error> {
        let folder = place.path().join("trial");
        let trial = Place::new(Some(&folder), "".as_ref()).map_err(Error::Other)?;
        let apart = Vec::from_iter(group.iter().map(|index| vec![*index]));
        let tried = self.run_groups(&apart, &trial, &Run { echo: false, follower: None, ..*run });
        let _ = fs::remove_dir_all(&folder);
        tried?;
        let needs_all_of_them = group.iter().all(|index| self.known(*index).refusal.is_none());
        if needs_all_of_them && !self.session.is_interrupted() {
            group.iter().for_each(|index| self.known(*index).refusal = Some(cause.to_owned()));
        }
        Ok(())
    }

    /// Notes the tests of a `group` that have skipped their scenario with nodes in `place`, because they shared a process.
    /// Returns whether there are any.
    pub(super) fn find_scenarios(&self, group: &[usize], place: &Place) -> bool {
        let skipped = process::skipped_scenarios(place.path());
        let is_skipped =
            |index: &&usize| self.suite.units[**index].test.as_ref().is_some_and(|it| skipped.contains(it));
        let scenarios = Vec::from_iter(group.iter().filter(is_skipped));
        scenarios.iter().for_each(|index| self.known(**index).has_nodes = true);
        !scenarios.is_empty()
    }
}
