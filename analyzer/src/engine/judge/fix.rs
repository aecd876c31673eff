//! Decides whether a change has fixed a failure, from the runs of both versions.

use super::doubt::{self, FixDoubt};
use crate::engine::comparison::{Evidence, Known};

pub(crate) enum FixVerdict<'a> {
    Fixed(&'a Known),
    /// This failure is gone, and all others were there before.
    PartlyFixed(&'a Known),
    StillFails,
    FailsDifferently,
    NotShown(FixDoubt<'a>),
}

/// Whether the old version has a failure of the new one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Age {
    /// It had shown that failure before the new version ran.
    Known,
    /// It has shown it since.
    Old,
    New,
}

/// Returns the failure that the change has removed. While the first one recurs, that must be a different bug.
pub(crate) fn gone(evidence: &Evidence) -> Option<&Known> {
    let recurred = evidence.known.first().filter(|known| known.has_recurred);
    let can_be_fixed = |known: &&Known| known.is_asked && recurred.is_none_or(|first| known.is_other_bug_than(first));
    evidence.known.iter().filter(can_be_fixed).find(|known| known.is_gone() && doubt::of(evidence).is_none())
}

/// `failure` is the age of the new version's main failure, if it has any.
pub(crate) fn verdict(evidence: &Evidence, failure: Option<Age>, is_interrupted: bool) -> FixVerdict<'_> {
    match (failure, gone(evidence)) {
        (Some(Age::New), _) => FixVerdict::FailsDifferently,
        (Some(_), Some(gone)) => FixVerdict::PartlyFixed(gone),
        (Some(Age::Known), None) => FixVerdict::StillFails,
        (Some(Age::Old), None) => FixVerdict::FailsDifferently,
        (None, _) if is_interrupted => FixVerdict::NotShown(FixDoubt::Interrupted),
        (None, Some(gone)) => FixVerdict::Fixed(gone),
        (None, None) => FixVerdict::NotShown(doubt::of(evidence).unwrap_or(FixDoubt::TooFewRuns)),
    }
}
