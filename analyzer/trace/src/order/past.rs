//! Computes the causal past of an event: all events that happen before it.
//!
//! Within each task, the past is a prefix of the task's events. It is therefore stored as one event per task, the last
//! one included.

use rustc_hash::FxHashSet;

use crate::model::{Dense, EventId, LineId, Trace};

/// The causal past of an event: the event itself, and all events that happen before it.
#[derive(Clone, Debug)]
pub struct Past {
    of: EventId,
    /// For each line, the id of its last event in the past plus one; 0 if it has none.
    until: Vec<u32>,
    /// The events in the past that have no line.
    singles: FxHashSet<EventId>,
}

impl Past {
    /// Computes the past of `event`. This visits each earlier edge once, and needs no [`Order`](super::Order).
    ///
    /// # Panics
    /// If the trace has no such event.
    pub fn new(trace: &Trace, event: EventId) -> Past {
        let mut past = Past { of: event, until: vec![0; trace.line_count()], singles: FxHashSet::default() };
        past.reach(trace, event);
        // A taker comes after its giver. Going backwards, all paths from a taker to `event` are thus known before its
        // own edges are visited.
        for edge in trace.edges().back_from(event) {
            if past.contains(trace, edge.taker) && !past.contains(trace, edge.giver) {
                past.reach(trace, edge.giver);
            }
        }
        past
    }

    fn reach(&mut self, trace: &Trace, event: EventId) {
        match trace.event(event).line() {
            Some(line) => self.until[line.index()] = event.0 + 1,
            None => _ = self.singles.insert(event),
        }
    }

    /// Returns the event whose past this is.
    pub fn of(&self) -> EventId {
        self.of
    }

    /// Returns whether `event` is in the past.
    #[inline]
    pub fn contains(&self, trace: &Trace, event: EventId) -> bool {
        match trace.event(event).line() {
            Some(line) => event.0 < self.until[line.index()],
            None => self.singles.contains(&event),
        }
    }

    /// Returns the last event of `line` that is in the past.
    pub fn last_of(&self, line: LineId) -> Option<EventId> {
        self.until.get(line.index())?.checked_sub(1).map(EventId)
    }

    /// Returns the last event in the past of each line that has one.
    pub fn lasts(&self) -> impl Iterator<Item = EventId> {
        self.until.iter().filter_map(|until| until.checked_sub(1).map(EventId))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::trace_from_jsonl;

    #[test]
    fn what_one_event_can_know_of_each_task_is_a_beginning_of_it() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"peer":0,"task":1,"kind":"log","msg":"decides"}
            {"ts":2,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"to":1}
            {"ts":3,"peer":0,"task":1,"kind":"log","msg":"changes its mind"}
            {"ts":4,"kind":"log","msg":"nobody's"}
            {"ts":5,"peer":1,"task":2,"kind":"rpc.recv","rpc":1,"from":0}
            {"ts":6,"peer":1,"task":3,"kind":"log","msg":"knows nothing"}
            {"ts":7,"peer":1,"task":2,"kind":"log","msg":"obeys"}
            "#,
        );
        let known = |event: u32| {
            let past = Past::new(&trace, EventId(event));
            let known: Vec<u32> =
                trace.events().map(|event| event.id()).filter(|at| past.contains(&trace, *at)).map(|at| at.0).collect();
            let mut lasts: Vec<u32> = past.lasts().map(|last| last.0).collect();
            lasts.sort_unstable();
            (known, lasts)
        };
        assert_eq!(known(6), (vec![0, 1, 4, 6], vec![1, 6]));
        assert_eq!(known(3).0, [3], "what has no task and no peer knows of itself");
        assert_eq!(known(5), (vec![5], vec![5]));
        let line = trace.event(EventId(0)).line().expect("a task's event");
        assert_eq!(Past::new(&trace, EventId(6)).last_of(line), Some(EventId(1)));
        assert_eq!(Past::new(&trace, EventId(5)).last_of(line), None);
    }
}
