//! Puts a finding before each failure that nothing explains. A broken rule is worth fixing even without a proven link to
//! the failure, and says more than the test's own message.
//!
//! Each failure gets only one such finding, so that it stays near the top itself.

use peerscope_detect::detect::registry;
use peerscope_detect::finding::{OVERDUE_WAIT, Severity, TASK_PANICKED, TEST_FAILED};

use super::Group;
use crate::report::FindingNote;

/// The parts of a report, from its top.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    /// A failure with its causes, or a violation that ranks like one.
    Explained,
    Leading,
    Unexplained,
    Rest,
}

/// A root cause, followed by its consequences.
struct Bug<'r> {
    groups: &'r [Group],
    findings: &'r [FindingNote],
}

/// Reorders `groups`, which begin with the failed tests and their causes, and then have the other bugs from the worst.
pub(super) fn findings_first(findings: &[FindingNote], groups: Vec<Group>) -> Vec<Group> {
    let bugs = Vec::from_iter(groups.chunk_by(|_, next| next.depth > 0).map(|groups| Bug { groups, findings }));
    let Some(last_failure) = bugs.iter().rposition(Bug::has_failed_test) else { return groups };
    let mut parts = vec![Part::Rest; bugs.len()];
    parts[..=last_failure].fill(Part::Explained);

    let candidates = Vec::from_iter((last_failure + 1..bugs.len()).filter(|it| bugs[*it].can_lead()));
    for (position, failure) in bugs[..=last_failure].iter().enumerate().filter(|(_, bug)| bug.lacks_cause()) {
        let leader = candidates.iter().find(|it| bugs[**it].accompanies(failure));
        if let Some(leader) = leader {
            parts[*leader] = Part::Leading;
        }
        // A panic has a line of the program, and so is a finding in its own right.
        if leader.is_some() || failure.root().detector == TEST_FAILED {
            parts[position] = Part::Unexplained;
        }
    }
    // A rule that another test has broken still says more than a report that begins with "cause unknown".
    if parts.iter().all(|part| *part >= Part::Unexplained) {
        let is_of_other_test = |bug: &Bug<'_>| bug.root().test.is_some() && !bug.groups[0].is_unrelated;
        if let Some(leader) = candidates.iter().find(|it| is_of_other_test(&bugs[**it])) {
            parts[*leader] = Part::Leading;
        }
    }

    let mut placed = Vec::from_iter(parts.into_iter().zip(&bugs));
    placed.sort_by_key(|(part, _)| *part);
    let mut ordered = Vec::with_capacity(groups.len());
    for (part, bug) in placed {
        let precedes_failure = part == Part::Leading;
        ordered.extend(bug.groups.iter().map(|group| Group { precedes_failure, ..group.clone() }));
    }
    ordered
}

impl Bug<'_> {
    fn root(&self) -> &FindingNote {
        &self.findings[self.groups[0].shown]
    }

    fn shown(&self) -> impl Iterator<Item = &FindingNote> {
        self.groups.iter().map(|group| &self.findings[group.shown])
    }

    fn has_failed_test(&self) -> bool {
        self.shown().any(|finding| finding.detector == TEST_FAILED)
    }

    /// Whether it begins with the failure itself. A check of one of our scenarios states the rule that was broken.
    fn lacks_cause(&self) -> bool {
        [TEST_FAILED, TASK_PANICKED].contains(&self.root().detector) && self.root().check().is_none()
    }

    /// Whether it has an error or an overdue wait. Any other warning is about a risk, which need not have done harm.
    fn can_lead(&self) -> bool {
        let is_stall =
            |name| name == OVERDUE_WAIT || registry::find(name).is_some_and(|it| it.matches("raft/liveness"));
        self.shown().any(|finding| match finding.severity {
            Severity::Error => true,
            Severity::Warning => is_stall(finding.detector),
            Severity::Info => false,
        })
    }

    /// Whether it occurs in the test of `failure`, and early enough to have had a part in that.
    fn accompanies(&self, failure: &Bug<'_>) -> bool {
        let failed = failure.root();
        let occurrences = &self.groups[0].occurrences;
        // Only an error that fits a panic says more than its line. Diagnosis has put those before it.
        if failed.detector == TASK_PANICKED && occurrences[0] > failure.groups[0].shown {
            return false;
        }
        occurrences.iter().map(|index| &self.findings[*index]).any(|finding| {
            // What only begins in the test's clean-up may follow from the failure.
            let has_begun = finding.witnesses.iter().any(|witness| witness.ts <= failed.ts);
            finding.run() == failed.run() && !finding.is_of_other_test_than(failed) && has_begun
        })
    }
}
