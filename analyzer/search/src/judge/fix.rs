//! Decides whether a change has fixed a failure, from the runs of both versions.

use super::doubt::{self, FixDoubt};
use crate::compare::{Evidence, Known};

pub enum FixVerdict<'a> {
    Fixed(&'a Known),
    StillFails,
    FailsDifferently,
    NotShown(FixDoubt<'a>),
}

/// What has become of one failure of the old version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status<'a> {
    Gone,
    StillThere,
    NotKnown(FixDoubt<'a>),
}

impl Status<'_> {
    pub(crate) const TOO_FEW_RUNS: Self = Status::NotKnown(FixDoubt::TooFewRuns);
}

/// Decides what has become of one `known` failure in the new version.
pub fn status<'e>(known: &'e Known, evidence: &Evidence) -> Status<'e> {
    if known.has_recurred {
        return Status::StillThere;
    }
    if let Some(doubt) = doubt::about(known, evidence) {
        return Status::NotKnown(doubt);
    }
    // Another failure that has recurred may come from the same bug.
    let is_symptom = |other: &Known| other.has_recurred && !known.is_other_bug_than(other);
    // Other failures have ended more than half of the runs too early to count for this one.
    let is_hidden = 2 * known.new.same.runs < known.new.any.runs;
    if known.observed.fails_beside_other_cause {
        Status::NotKnown(FixDoubt::BesideOtherCause)
    } else if known.observed.hangs_elsewhere || evidence.known.iter().any(is_symptom) {
        Status::NotKnown(FixDoubt::OtherSymptom)
    } else if known.is_gone() {
        Status::Gone
    } else if is_hidden {
        Status::NotKnown(FixDoubt::Hidden)
    } else {
        Status::NotKnown(FixDoubt::TooFewRuns)
    }
}

/// Returns the failures that the change has removed.
pub fn gone(evidence: &Evidence) -> impl Iterator<Item = &Known> {
    evidence.known.iter().filter(|known| status(known, evidence) == Status::Gone)
}

/// What the runs of the new version have failed with.
#[derive(Clone, Copy)]
pub enum Remaining {
    Nothing,
    /// At least one failure of the old version.
    Old,
    /// Only failures that the old version has not shown.
    OnlyNew,
}

/// Returns the answer of a whole comparison. It does not depend on the order in which the failures were found.
pub fn verdict(evidence: &Evidence, remaining: Remaining, is_interrupted: bool) -> FixVerdict<'_> {
    match remaining {
        Remaining::Old => return FixVerdict::StillFails,
        Remaining::OnlyNew => return FixVerdict::FailsDifferently,
        Remaining::Nothing => {}
    }
    let doubt = if is_interrupted { Some(FixDoubt::Interrupted) } else { doubt::of(evidence) };
    // A fix needs a failure that is gone. Among several, the one with the lowest number in the list of bugs is named.
    match (doubt, gone(evidence).min_by_key(|known| known.bug)) {
        (None, Some(gone)) => FixVerdict::Fixed(gone),
        (doubt, _) => FixVerdict::NotShown(doubt.unwrap_or(FixDoubt::TooFewRuns)),
    }
}
