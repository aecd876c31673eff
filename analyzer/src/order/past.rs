//! The past of one event. Of each line it is a beginning, so that one event a line tells all of it: the last that is in it.

use rustc_hash::FxHashSet;

use crate::model::{Dense, EventId, LineId, Trace};

/// All that happened before one event, and the event itself.
#[derive(Clone, Debug)]
pub struct Past {
    of: EventId,
    /// By line: how many of the trace's events stand up to the last of the line that is in it; 0 if none is.
    until: Vec<u32>,
    /// Events without a line that are in it.
    singles: FxHashSet<EventId>,
}

impl Past {
    /// The past of `event`. One look at each edge before it is all that it costs; no [`Order`](super::Order) is needed.
    ///
    /// # Panics
    /// If the trace has no such event.
    pub fn new(trace: &Trace, event: EventId) -> Past {
        let mut past = Past { of: event, until: vec![0; trace.line_count()], singles: FxHashSet::default() };
        past.reach(trace, event);
        // Whoever took stands behind whoever gave: all that leads to a taker has been seen when its turn comes.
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

    /// Whose past it is.
    pub fn of(&self) -> EventId {
        self.of
    }

    /// Whether `event` is in it.
    #[inline]
    pub fn contains(&self, trace: &Trace, event: EventId) -> bool {
        match trace.event(event).line() {
            Some(line) => event.0 < self.until[line.index()],
            None => self.singles.contains(&event),
        }
    }

    /// The last event of `line` that is in it.
    pub fn last_of(&self, line: LineId) -> Option<EventId> {
        self.until.get(line.index())?.checked_sub(1).map(EventId)
    }

    /// The last event of each line that is in it.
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
