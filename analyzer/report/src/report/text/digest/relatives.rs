//! Sorts the other findings of a run by their relation to one finding.

use std::collections::BTreeSet;

use crate::report::{FindingNote, Group, Report};

#[derive(Default)]
pub(super) struct Relatives<'r> {
    /// What the finding has led to, directly or not.
    pub(super) consequences: Vec<&'r FindingNote>,
    /// Its causes, and their other consequences.
    pub(super) linked: Vec<&'r FindingNote>,
    pub(super) unlinked: Vec<&'r FindingNote>,
}

impl<'r> Relatives<'r> {
    /// Leaves out `own` itself, and the group that is shown `first`.
    pub(super) fn of(report: &'r Report, groups: &[Group], own: &Group, first: &Group) -> Relatives<'r> {
        let links = Vec::from_iter(groups.iter().flat_map(|it| it.causes.iter().map(|cause| (*cause, it.shown))));
        let backwards = Vec::from_iter(links.iter().map(|(cause, effect)| (*effect, *cause)));
        let consequences = reached(&links, BTreeSet::from([own.shown]));
        let linked = reached(&links, reached(&backwards, BTreeSet::from([own.shown])));

        let mut relatives = Relatives::default();
        for group in groups.iter().filter(|group| *group != own && *group != first) {
            let list = if consequences.contains(&group.shown) {
                &mut relatives.consequences
            } else if linked.contains(&group.shown) {
                &mut relatives.linked
            } else {
                &mut relatives.unlinked
            };
            list.push(&report.findings[group.shown]);
        }
        relatives
    }
}

/// Adds to `found` all that the `links` lead to from there.
fn reached(links: &[(usize, usize)], mut found: BTreeSet<usize>) -> BTreeSet<usize> {
    let mut open = Vec::from_iter(found.iter().copied());
    while let Some(next) = open.pop() {
        for (_, to) in links.iter().filter(|(from, _)| *from == next) {
            if found.insert(*to) {
                open.push(*to);
            }
        }
    }
    found
}
