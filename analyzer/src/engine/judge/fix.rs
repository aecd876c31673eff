//! Decides whether a change has fixed a failure, from the runs of both versions.

use super::doubt::{self, FixDoubt};
use crate::engine::comparison::{Evidence, Known};

pub(crate) enum FixVerdict<'a> {
    Fixed(&'a Known),
    /// A failure is gone, and all others were there before.
    PartlyFixed,
    StillFails,
    FailsDifferently,
    NotShown(FixDoubt<'a>),
}

/// What has become of one failure of the old version.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Status<'a> {
    Gone,
    StillThere,
    NotKnown(FixDoubt<'a>),
}

pub(crate) fn status<'e>(known: &'e Known, evidence: &Evidence) -> Status<'e> {
    let is_symptom = |other: &Known| other.has_recurred && !known.is_other_bug_than(other);
    match doubt::about(known, evidence) {
        _ if known.has_recurred => Status::StillThere,
        Some(doubt) => Status::NotKnown(doubt),
        None if evidence.known.first().is_some_and(is_symptom) => Status::NotKnown(FixDoubt::OtherSymptom),
        None if known.is_gone() => Status::Gone,
        None if 2 * known.new.same.runs < known.new.any.runs => Status::NotKnown(FixDoubt::Hidden),
        None => Status::NotKnown(FixDoubt::TooFewRuns),
    }
}

/// Returns the failures that the change has removed.
pub(crate) fn gone(evidence: &Evidence) -> impl Iterator<Item = &Known> {
    evidence.known.iter().filter(|known| status(known, evidence) == Status::Gone)
}

/// If the new version has any failure, `is_any_new` says whether the old version has not shown one of them.
pub(crate) fn verdict(evidence: &Evidence, is_any_new: Option<bool>, is_interrupted: bool) -> FixVerdict<'_> {
    let doubt = if is_interrupted { Some(FixDoubt::Interrupted) } else { doubt::of(evidence) };
    match (is_any_new, gone(evidence).next().filter(|_| doubt.is_none())) {
        (Some(true), _) => FixVerdict::FailsDifferently,
        (Some(false), Some(_)) => FixVerdict::PartlyFixed,
        (Some(false), None) => FixVerdict::StillFails,
        (None, Some(gone)) => FixVerdict::Fixed(gone),
        (None, None) => FixVerdict::NotShown(doubt.unwrap_or(FixDoubt::TooFewRuns)),
    }
}
