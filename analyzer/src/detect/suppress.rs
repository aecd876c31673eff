//! What the program itself asks not to be told, place by place.

use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::FxHashSet;

use super::finding::Finding;
use crate::model::{Event, Trace};

/// Detectors, each with a line of the source at which their findings are meant to be so.
pub(crate) struct Allowed<'t>(FxHashSet<(&'t str, &'t str)>);

impl<'t> Allowed<'t> {
    pub(crate) fn of(trace: &'t Trace) -> Self {
        let place = |asks: Event<'t>| match asks.body() {
            Body::Allow(body) => Some((body.detector?, next_place(asks)?)),
            _ => None,
        };
        Allowed(trace.events_of(&[Kind::Allow]).filter_map(place).collect())
    }

    /// Whether the finding is about such a place: one of the events that prove it stands there.
    pub(crate) fn silences(&self, trace: &Trace, detector: &str, finding: &Finding) -> bool {
        let mut places = finding.witnesses.iter().filter_map(|witness| trace.event(witness.event).src());
        !self.0.is_empty() && places.any(|src| self.0.contains(&(detector, src)))
    }
}

/// Where the task goes on, but for what else it asks.
fn next_place<'t>(asks: Event<'t>) -> Option<&'t str> {
    let trace = asks.trace();
    let next = |event: Event<'t>| trace.next_in_line(event.id()).map(|next| trace.event(next));
    std::iter::successors(next(asks), |event| next(*event)).find(|event| event.kind() != Some(Kind::Allow))?.src()
}
