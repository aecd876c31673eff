//! Decides whether a change has fixed a failure, from the runs of both versions.

use crate::engine::comparison::{Evidence, Known};

pub(crate) enum FixVerdict<'a> {
    Fixed(&'a Known),
    /// This failure is gone, and all others were there before.
    PartlyFixed(&'a Known),
    StillFails,
    FailsDifferently,
    /// With the reason, unless that is too few runs.
    NotShown(Option<&'a str>),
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

/// `failure` is the age of the new version's main failure, if it has any.
pub(crate) fn verdict(evidence: &Evidence, failure: Option<Age>, is_interrupted: bool) -> FixVerdict<'_> {
    let asked = || evidence.known.iter().filter(|known| known.is_asked);
    let has_recurred = evidence.known.first().is_some_and(|known| known.has_recurred);
    let gone = asked().find(|known| known.is_gone() && evidence.doubt.is_none() && !has_recurred);
    match (failure, gone) {
        (Some(Age::New), _) => FixVerdict::FailsDifferently,
        (Some(_), Some(gone)) => FixVerdict::PartlyFixed(gone),
        (Some(Age::Known), None) => FixVerdict::StillFails,
        (Some(Age::Old), None) => FixVerdict::FailsDifferently,
        (None, _) if is_interrupted => FixVerdict::NotShown(Some("the search was interrupted")),
        (None, Some(gone)) => FixVerdict::Fixed(gone),
        (None, None) => FixVerdict::NotShown(evidence.doubt.as_deref()),
    }
}
