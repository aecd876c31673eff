//! Finds the failure of the failing run, and the events that can have led to it.

use peerscope_detect::facts::Facts;
use peerscope_report::words::story::Stories;
use peerscope_trace::model::{EventId, Trace};

/// The first failed test of a run, or else its first panic.
pub(super) struct Failure<'t> {
    trace: &'t Trace,
    pub(super) event: EventId,
    /// Its causal past, in order. It is empty if the trace does not show which peer has heard from which.
    past: Vec<EventId>,
}

impl<'t> Failure<'t> {
    pub(super) fn find(facts: &Facts<'t>) -> Option<Failure<'t>> {
        let trace = facts.trace();
        let panic = || facts.panics().iter().map(|panic| panic.said.unwrap_or(panic.end)).min();
        let event = facts.failures().first().map(|failure| failure.event).or_else(panic)?;
        let has_ids = !trace.tables().rpcs.is_empty() || !trace.tables().messages.is_empty();
        // A message without an id adds nothing to a causal past.
        let is_order_known = has_ids && trace.pairs().all().iter().all(|pair| pair.is_edge);
        let past = if is_order_known { Stories::new(facts).whole_past(event) } else { None };
        Some(Failure { trace, event, past: past.unwrap_or_default() })
    }

    pub(super) fn follows_from(&self, event: EventId) -> bool {
        self.past.binary_search(&event).is_ok()
    }

    /// Whether `event` is a step of a peer that happened before the failure.
    pub(super) fn follows_from_peer(&self, event: EventId) -> bool {
        event != self.event && self.trace.event(event).peer().is_some() && self.follows_from(event)
    }

    pub(super) fn is_in_another_test(&self, event: EventId) -> bool {
        let tests = self.trace.event(event).test().zip(self.trace.event(self.event).test());
        tests.is_some_and(|(one, other)| one != other)
    }
}
