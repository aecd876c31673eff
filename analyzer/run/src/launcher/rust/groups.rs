//! Decides which tests of a Cargo command share a process.

use super::RustTarget;
use crate::rust::cargo::process::MAX_TESTS;
use crate::target::{Meeting, Run, Target};

impl RustTarget {
    /// Divides `units` into the processes of `run`, each with its units in the order in which the harness starts them.
    pub(super) fn groups(&self, units: &[usize], run: &Run<'_>) -> Vec<Vec<usize>> {
        let is_wanted = run.seed.is_some() && run.is_together || !run.others.is_empty();
        let may_share = is_wanted && self.meeting() != Meeting::Never;
        // The harness starts no thread for an ignored test.
        let can_meet = |index: usize| self.suite.units[index].has_harness && !self.suite.units[index].is_ignored;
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
}
