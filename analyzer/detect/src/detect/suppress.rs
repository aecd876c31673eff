//! Suppresses the findings that the traced program has marked as intended with `allow!`.
//!
//! An `allow!` names one detector, and applies to the source line of its task's next event. A finding of that detector
//! is dropped if one of its witness events is at that line.

use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, Trace};
use rustc_hash::FxHashSet;

use crate::finding::Finding;

/// The pairs of detector name and source line whose findings are suppressed.
pub struct Allowed<'t>(FxHashSet<(&'t str, &'t str)>);

impl<'t> Allowed<'t> {
    /// Collects what the program allows.
    pub fn of(trace: &'t Trace) -> Self {
        let place = |asks: Event<'t>| match asks.body() {
            Body::Allow(body) => Some((body.detector?, next_place(asks)?)),
            _ => None,
        };
        Allowed(trace.events_of(&[Kind::Allow]).filter_map(place).collect())
    }

    /// The lines at which the findings of `detector` are allowed.
    pub(crate) fn lines_of(&self, detector: &str) -> impl Iterator<Item = &'t str> {
        self.0.iter().filter(move |(name, _)| *name == detector).map(|(_, src)| *src)
    }

    /// Whether the finding is suppressed, because one of its witnesses is at an allowed line.
    pub fn silences(&self, trace: &Trace, detector: &str, finding: &Finding) -> bool {
        let mut places = finding.witnesses.iter().filter_map(|witness| trace.event(witness.event).src());
        !self.0.is_empty() && places.any(|src| self.0.contains(&(detector, src)))
    }
}

/// The source line of the task's next event, skipping further `allow` events.
fn next_place<'t>(asks: Event<'t>) -> Option<&'t str> {
    let trace = asks.trace();
    let next = |event: Event<'t>| trace.next_in_line(event.id()).map(|next| trace.event(next));
    std::iter::successors(next(asks), |event| next(*event)).find(|event| event.kind() != Some(Kind::Allow))?.src()
}
