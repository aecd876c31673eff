//! The textbook implementation of happens-before, with a full vector clock at every event (Fidge 1988, Mattern 1989).
//!
//! It is simple but takes much memory. It serves as the reference against which the analyzer's own happens-before index
//! is tested and measured.

use crate::model::{Dense, EventId, Trace};

/// A vector clock for each event. For each line of execution, it stores the latest event of that line that is known
/// there.
pub struct VectorClocks<'t> {
    trace: &'t Trace,
    lines: usize,
    clocks: Vec<u32>,
}

impl<'t> VectorClocks<'t> {
    /// The clocks of `trace`.
    ///
    /// # Panics
    /// If an event has no line.
    pub fn new(trace: &'t Trace) -> VectorClocks<'t> {
        let lines = trace.line_count();
        let mut clocks = vec![0_u32; trace.len() * lines];
        let mut now = vec![0_u32; lines * lines];
        let mut edges = trace.edges().iter().peekable();
        for event in trace.events() {
            let line = event.line().expect("every event has a line").index();
            let own = &mut now[line * lines..(line + 1) * lines];
            while let Some(edge) = edges.next_if(|edge| edge.taker == event.id()) {
                let given = &clocks[edge.giver.index() * lines..][..lines];
                own.iter_mut().zip(given).for_each(|(own, given)| *own = (*own).max(*given));
            }
            own[line] = event.id().0 + 1;
            clocks[event.id().index() * lines..][..lines].copy_from_slice(own);
        }
        VectorClocks { trace, lines, clocks }
    }

    /// Whether `a` happened before `b`.
    pub fn before(&self, a: EventId, b: EventId) -> bool {
        let line = self.trace.event(a).line().map_or(0, Dense::index);
        a != b && self.clocks[b.index() * self.lines + line] > a.0
    }

    /// How many bytes they take.
    pub fn bytes(&self) -> usize {
        self.clocks.len() * size_of::<u32>()
    }
}
