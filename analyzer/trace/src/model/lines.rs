//! Compact lists of event ids, and the index that lists each task's events in program order (the task's *line*).

use super::packed::{Packed, Packer};
use super::{Dense, EventId, Trace, for_each_group};

/// Events in groups that are numbered from 0. Each group is in trace order.
#[derive(Debug, Default)]
pub struct EventLists {
    /// Where in `events` each group begins; one entry more than there are groups.
    starts: Vec<u32>,
    events: Packed<1>,
}

/// Builds the list of events of each line. Few callers need it, so the trace calls this on first use.
pub(super) fn of_trace(trace: &Trace) -> EventLists {
    let events = || trace.event_lines().enumerate().filter_map(|(id, line)| Some((line?.index(), EventId(id as u32))));
    EventLists::new(trace.line_count(), events)
}

impl EventLists {
    /// Sorts events into `count` groups. `pairs` yields each event with its group, in trace order, and the same on every call.
    pub fn new<P: Iterator<Item = (usize, EventId)>>(count: usize, pairs: impl Fn() -> P) -> Self {
        let mut events = Packer::default();
        let starts = for_each_group(count, pairs, |group| events.extend(group.iter().map(|event| [event.0.into()])));
        EventLists { starts, events: events.finish() }
    }

    /// The events of a group.
    #[inline]
    pub fn of(&self, group: usize) -> EventList<'_> {
        let (begin, end) = (self.starts[group] as usize, self.starts[group + 1] as usize);
        EventList { events: &self.events, begin, end }
    }
}

/// A compact list of events, in trace order.
#[derive(Clone, Copy)]
pub struct EventList<'t> {
    events: &'t Packed<1>,
    begin: usize,
    end: usize,
}

/// The storage behind an empty list.
static NONE: Packed<1> = Packed::new();

impl Default for EventList<'_> {
    fn default() -> Self {
        EventList { events: &NONE, begin: 0, end: 0 }
    }
}

impl<'t> EventList<'t> {
    /// Returns the number of events.
    #[inline]
    pub fn len(self) -> usize {
        self.end - self.begin
    }

    /// Returns whether the list is empty.
    #[inline]
    pub fn is_empty(self) -> bool {
        self.begin == self.end
    }

    /// Returns the event at `index`, or `None` if that is out of bounds.
    #[inline]
    pub fn get(self, index: usize) -> Option<EventId> {
        (index < self.len()).then(|| EventId(self.events.get(self.begin + index, 0) as u32))
    }

    /// Returns the first event.
    #[inline]
    pub fn first(self) -> Option<EventId> {
        self.get(0)
    }

    /// Returns the last event.
    #[inline]
    pub fn last(self) -> Option<EventId> {
        self.get(self.len().checked_sub(1)?)
    }

    /// Iterates over the events in order.
    #[inline]
    pub fn iter(self) -> impl DoubleEndedIterator<Item = EventId> + ExactSizeIterator + use<'t> {
        (self.begin..self.end).map(move |place| EventId(self.events.get(place, 0) as u32))
    }

    /// Returns the events before `event`.
    pub fn before(self, event: EventId) -> EventList<'t> {
        EventList { end: self.place(event), ..self }
    }

    /// Returns the events after `event`.
    pub fn after(self, event: EventId) -> EventList<'t> {
        let is_last = event.0 == u32::MAX;
        EventList { begin: if is_last { self.end } else { self.place(EventId(event.0 + 1)) }, ..self }
    }

    /// The position of the first event that is not before `event`.
    fn place(self, event: EventId) -> usize {
        self.events.lower_bound(self.begin..self.end, 0, event.0.into())
    }
}

impl std::fmt::Debug for EventList<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::LineId;
    use crate::testing::trace_from_jsonl;

    #[test]
    fn a_line_has_its_events_before_and_after_any_other() {
        let lines = (0..500).map(|ts| format!("{{\"ts\":{ts},\"task\":{},\"kind\":\"log\"}}\n", ts * ts % 7));
        let trace = trace_from_jsonl(&lines.collect::<String>());
        assert!(trace.line_count() > 2);
        for line in (0..trace.line_count()).map(LineId::from_index) {
            let plain: Vec<EventId> =
                trace.events().filter(|event| event.line() == Some(line)).map(|event| event.id()).collect();
            let list = trace.line_events(line);
            assert_eq!(
                (list.len(), list.first(), list.last()),
                (plain.len(), plain.first().copied(), plain.last().copied())
            );
            for event in (0..trace.len() as u32 + 2).chain([u32::MAX]).map(EventId) {
                let (before, after): (Vec<EventId>, Vec<EventId>) =
                    plain.iter().filter(|other| **other != event).partition(|other| **other < event);
                assert!(list.before(event).iter().eq(before) && list.after(event).iter().eq(after), "{event:?}");
            }
        }
    }
}
