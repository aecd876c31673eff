//! Withholds the findings that may rest on a part of the trace that could not be read.
//!
//! Most findings say that something did not happen between their witnesses, such as a release or a reply. Where the
//! file is damaged, it may have.

#[cfg(test)]
mod tests;

use crate::detect::detector::Detector;
use crate::detect::registry;
use crate::facts::Facts;
use crate::finding::{Finding, Gap, Outcome};

/// The wording of the gap for a damaged trace.
pub(super) const UNREAD: &str = "part of the trace could not be read";

/// Detectors whose witnesses prove a finding whatever other events are missing.
pub(super) const SELF_EVIDENT: &[&str] = &[
    registry::APPLY_DIVERGENCE,
    registry::COMMIT_REGRESSION,
    registry::DOUBLE_VOTE,
    registry::INVARIANT_VIOLATED,
    registry::TASK_PANICKED,
    registry::TERM_REGRESSION,
    registry::TEST_FAILED,
    registry::TWO_LEADERS_IN_TERM,
];

/// Replaces the findings that damage may explain with a gap.
pub(crate) fn apply(facts: &Facts<'_>, detector: &Detector, outcome: &mut Outcome) {
    // Of a damaged trace, this one reports only what Go's race detector has seen.
    let needs_no_events = detector.name == registry::DATA_RACE;
    if !facts.coverage().damaged || needs_no_events || SELF_EVIDENT.contains(&detector.name) {
        return;
    }
    // The facts about a Raft peer start anew at each `lost` event, so its detectors know exactly what one can hide.
    let knows_places = detector.matches("raft");
    let spans_damage = |finding: &Finding| {
        let events = finding.witnesses.iter().map(|witness| witness.event).chain([finding.key_event]);
        let events = Vec::from_iter(events);
        let (Some(&first), Some(&last)) = (events.iter().min(), events.iter().max()) else { return false };
        let mut damage = facts.losses().damage_near(facts.trace(), &events);
        damage.any(|damage| damage.is_ongoing_at(last) || !knows_places && damage.has_place_in(first, last))
    };
    let found = outcome.findings.len();
    outcome.findings.retain(|finding| !spans_damage(finding));
    let gap = Gap::everywhere(UNREAD);
    if outcome.findings.len() < found && !outcome.gaps.contains(&gap) {
        outcome.gaps.push(gap);
    }
}
