//! Assigns each event a logical time, called its *step*, that respects happens-before.
//!
//! Events with the same step are concurrent, and an event has a higher step than all events that happen before it.

use crate::model::{Dense, EventId, Trace};

/// The logical time of each event. Steps never decrease in trace order.
#[derive(Clone, Debug)]
pub struct Steps(Vec<u32>);

impl Steps {
    /// Computes the steps of `trace`. This visits each event and each edge once.
    pub fn new(trace: &Trace) -> Steps {
        let mut edges = trace.edges().iter().peekable();
        let mut last_of_line = vec![None; trace.line_count()];
        let (mut step, mut first) = (0, EventId(0));
        let of = trace.events().map(|event| {
            let id = event.id();
            let mut known = event.line().and_then(|line| last_of_line[line.index()].replace(id));
            while let Some(edge) = edges.next_if(|edge| edge.taker <= id) {
                known = known.max(Some(edge.giver));
            }
            // A step is a contiguous range of events, so only the latest predecessor matters.
            if known >= Some(first) {
                (step, first) = (step + 1, id);
            }
            step
        });
        Steps(of.collect())
    }

    /// Returns the step of `event`. Steps start at 0.
    ///
    /// # Panics
    /// If the trace has no such event.
    #[inline]
    pub fn of(&self, event: EventId) -> u32 {
        self.0[event.index()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::trace_from_jsonl;

    #[test]
    fn what_happens_side_by_side_shares_a_step_and_an_effect_has_a_later_one() {
        let trace = trace_from_jsonl(
            r#"
            {"ts":1,"peer":0,"task":1,"kind":"log","msg":"begins"}
            {"ts":2,"peer":1,"task":2,"kind":"log","msg":"knows nothing of that"}
            {"ts":3,"kind":"log","msg":"nobody's"}
            {"ts":4,"peer":0,"task":1,"kind":"rpc.send","rpc":1,"to":1}
            {"ts":5,"peer":1,"task":3,"kind":"log","msg":"beside it"}
            {"ts":900,"peer":1,"task":2,"kind":"rpc.recv","rpc":1,"from":0}
            {"ts":901,"peer":1,"task":2,"kind":"log","msg":"obeys"}
            "#,
        );
        let steps = Steps::new(&trace);
        let all: Vec<u32> = trace.events().map(|event| steps.of(event.id())).collect();
        assert_eq!(all, [0, 0, 0, 1, 1, 2, 3]);
    }
}
