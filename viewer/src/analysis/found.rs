//! The set of events that the timeline highlights: the matches of a search, or the events counted in one bar of a
//! histogram in the statistics panel.
//!
//! The set is shared between threads, so a background search can add matches while the UI draws them.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use peerscope_trace::model::EventId;

use crate::time::axis::Times;
use crate::time::timescale::{Span, TimeScale};

/// A set of highlighted events, in trace order. Clones share the set, so they see the matches that a search adds.
#[derive(Clone, Default)]
pub struct Found(Arc<Mutex<Vec<EventId>>>);

impl Found {
    /// Creates a set from `events`, which may be in any order.
    pub fn new(mut events: Vec<EventId>) -> Found {
        events.sort_unstable();
        Found(Arc::new(Mutex::new(events)))
    }

    /// Appends `events`, which must be in trace order and after all existing ones. Returns the previous length.
    pub fn extend(&self, events: Vec<EventId>) -> usize {
        let mut all = self.lock();
        let before = all.len();
        all.extend(events);
        before
    }

    /// The number of events.
    pub fn len(&self) -> usize {
        self.lock().len()
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Whether the set contains `event`.
    pub fn has(&self, event: EventId) -> bool {
        self.lock().binary_search(&event).is_ok()
    }

    /// Returns the next event after or before `event`, wrapping around, and its 1-based position in the set.
    pub fn next(&self, event: Option<EventId>, forward: bool) -> Option<(EventId, usize)> {
        let all = self.lock();
        let place = match event {
            None => 0,
            Some(event) if forward => all.partition_point(|other| *other <= event),
            Some(event) => all.partition_point(|other| *other < event).checked_sub(1).unwrap_or(all.len().max(1) - 1),
        };
        let place = if place < all.len() { place } else { 0 };
        all.get(place).map(|event| (*event, place + 1))
    }

    /// Maps the events to a reloaded run with `moved`. Returns an empty set if there are more than 1,000, in which case
    /// the search has to run again.
    pub fn moved(&self, moved: impl Fn(EventId) -> Option<EventId>) -> Found {
        const MOST: usize = 1_000;
        let all = self.lock();
        Found::new(all.iter().take(if all.len() > MOST { 0 } else { MOST }).filter_map(|event| moved(*event)).collect())
    }

    /// Returns the x coordinates of the visible events, in points, from left to right. Events in the same column of
    /// `wide` points yield one coordinate. Only one event is examined per coordinate.
    pub fn places(&self, times: Times<'_>, scale: TimeScale, wide: f32) -> Vec<f32> {
        let all = self.lock();
        let (mut next, end) = within(&all, times, scale.visible);
        let mut places = Vec::new();
        while next < end {
            let x = scale.x(times.at(all[next]));
            places.push(x);
            let column = ((x - scale.left) / wide).max(0.0).floor();
            let next_column = times.first_since(scale.at(scale.left + (column + 1.0) * wide));
            next = (next + 1).max(all.partition_point(|event| *event < next_column));
        }
        places
    }

    /// Returns the events in `visible`, or `None` if there are more than `most`.
    pub fn few(&self, times: Times<'_>, visible: Span, most: usize) -> Option<Vec<EventId>> {
        let all = self.lock();
        let (begin, end) = within(&all, times, visible);
        (end.saturating_sub(begin) <= most).then(|| all[begin..end.max(begin)].to_vec())
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Vec<EventId>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The index range of the `events` that lie in `span`.
fn within(events: &[EventId], times: Times<'_>, span: Span) -> (usize, usize) {
    let place = |at: i64| {
        let first = times.first_since(at);
        events.partition_point(|event| *event < first)
    };
    (place(span.begin), place(span.end))
}

/// Compares by identity, so the cost does not depend on the number of events.
impl PartialEq for Found {
    fn eq(&self, other: &Found) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for Found {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Found({})", self.len())
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    fn found(events: &[u32]) -> Found {
        Found::new(events.iter().copied().map(EventId).collect())
    }

    #[test]
    fn next_and_previous_wrap_around() {
        let found = found(&[9_001, 1, 3_001, 6_001]);
        let at = |event: u32, forward| found.next(Some(EventId(event)), forward).map(|(hit, number)| (hit.0, number));
        assert_eq!(found.next(None, true), Some((EventId(1), 1)));
        assert_eq!((at(1, true), at(9_001, true)), (Some((3_001, 2)), Some((1, 1))));
        assert_eq!((at(3_001, false), at(1, false)), (Some((1, 1)), Some((9_001, 4))));
        assert!(found.has(EventId(6_001)) && !found.has(EventId(6_002)));
        assert_eq!(Found::default().next(Some(EventId(1)), false), None);
        let moved = found.moved(|event| (event.0 > 1).then_some(EventId(event.0 - 1)));
        assert!(moved.len() == 3 && moved.has(EventId(3_000)));
    }

    #[test]
    fn nearby_events_share_one_position() {
        let lines = (0..1_000).map(|ts| format!("{{\"ts\":{ts},\"kind\":\"log\",\"msg\":\"\"}}\n"));
        let trace = trace_from_jsonl(&lines.collect::<String>());
        let times = Times::new(&trace, 999);
        let scale = |begin, end| TimeScale { visible: Span::new(begin, end), left: 100.0, width: 100.0 };
        let found = found(&[0, 1, 2, 500, 998]);
        assert_eq!(found.places(times, scale(0, 1_000), 2.0).len(), 3);
        assert_eq!(found.places(times, scale(0, 10), 2.0), [100.0, 110.0, 120.0]);
        assert!(found.places(times, scale(600, 700), 2.0).is_empty());
        let all = Found::new((0..1_000).map(EventId).collect());
        assert_eq!(all.places(times, scale(0, 1_000), 2.0).len(), 50, "one position per column");
        assert_eq!(found.few(times, Span::new(0, 600), 4), Some([0, 1, 2, 500].map(EventId).to_vec()));
        assert_eq!(found.few(times, Span::new(0, 600), 3), None);
    }
}
