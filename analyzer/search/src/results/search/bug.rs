//! One bug of a search, with all its failures.

use std::collections::BTreeMap;
use std::ptr;

use super::impact::Impact;
use super::{Found, Test};
use crate::bugs::Group;

/// The failures that have one cause.
pub(crate) struct Bug<'s> {
    /// There is at least one, and the clearest comes first.
    pub(crate) failures: Vec<(&'s Test, &'s Found)>,
    pub(crate) number: u32,
    /// In a lab: what it does to the course's tests.
    pub(crate) impact: Option<Impact>,
    /// The bugs among its `failures` that only resemble the first one. Each may be another defect, and so has its own number.
    pub(crate) similar: Vec<Bug<'s>>,
    /// The bugs whose runs all have its finding too. They have no entry of their own.
    pub(crate) included: Vec<Bug<'s>>,
}

impl<'s> Bug<'s> {
    /// Returns its clearest failure.
    pub(crate) fn first(&self) -> (&'s Test, &'s Found) {
        self.failures[0]
    }

    /// Returns the similar bug to which one of its failures belongs, if any.
    pub(crate) fn similar_with(&self, found: &Found) -> Option<&Bug<'s>> {
        self.similar.iter().find(|bug| bug.failures.iter().any(|(_, other)| ptr::eq(*other, found)))
    }

    /// Returns the failures that have its own number.
    pub(crate) fn own_failures(&self) -> Vec<(&'s Test, &'s Found)> {
        self.failures.iter().copied().filter(|(_, found)| self.similar_with(found).is_none()).collect()
    }

    /// In a lab, returns the group of bugs that do the same to the course's tests.
    pub(crate) fn group(&self) -> Option<Group> {
        self.impact.as_ref().map(|it| it.group)
    }

    /// Returns each of its tests once, ordered by their IDs.
    pub(crate) fn tests(&self) -> Vec<&'s Test> {
        let by_id = BTreeMap::from_iter(self.failures.iter().map(|(test, _)| (&test.id, *test)));
        by_id.into_values().collect()
    }
}
