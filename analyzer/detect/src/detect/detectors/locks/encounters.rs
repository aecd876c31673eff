//! Predicts lock contention that did not occur in the recorded run.
//!
//! It searches other feasible interleavings of the recorded events for one in which a task requests a lock while
//! another task holds it. The detectors for locks held across a sleep or a channel operation use it.

use std::collections::BTreeMap;

use peerscope_trace::model::{EventId, TaskId};

use crate::facts::{Facts, Hold};
use crate::finding::Gap;
use crate::reorder::{Ignored, Meeting, Reorder};

/// The search for such interleavings, with a step budget that all queries of one detector share.
pub(crate) struct Encounters<'f, 't> {
    facts: &'f Facts<'t>,
    /// Built on the first query, because few traces need one.
    reorder: Option<Reorder<'f, 't>>,
    work: usize,
    gave_up: bool,
}

/// An interleaving in which tasks request a lock that another task holds.
#[derive(Debug)]
pub(crate) struct Encounter {
    /// The events that request the lock, in the order of the query.
    pub(crate) requests: Vec<EventId>,
    /// The last event of each task in that interleaving; see [`Meeting::Possible`].
    pub(crate) last: Vec<EventId>,
}

impl<'f, 't> Encounters<'f, 't> {
    /// Creates a search with its full budget.
    pub(crate) fn new(facts: &'f Facts<'t>) -> Self {
        // The budget is one step per event, with a minimum so that the search does not give up on a short trace.
        const LEAST: usize = 100_000;
        Encounters { facts, reorder: None, work: facts.trace().len().max(LEAST), gave_up: false }
    }

    /// Searches for an interleaving in which each of `others` requests the lock of `hold` just before its holder
    /// executes `step`.
    pub(crate) fn meet(&mut self, hold: &Hold, step: EventId, others: &[&[EventId]]) -> Option<Encounter> {
        let steps = [step];
        let candidates = [&[&steps[..]], others].concat();
        let facts = self.facts;
        let reorder = self.reorder.get_or_insert_with(|| Reorder::new(facts));
        match reorder.meet(&candidates, Ignored::In(&[hold.lock]), &mut self.work) {
            Meeting::Possible { next, last } => Some(Encounter { requests: next[1..].to_vec(), last }),
            Meeting::Impossible => None,
            Meeting::Unknown => {
                self.gave_up = true;
                None
            }
        }
    }

    /// The requests of other tasks that would block on `hold` without a timeout, by task. Async tasks are left out,
    /// because it is unknown which of them can run in parallel.
    pub(crate) fn requests(&self, hold: &Hold) -> BTreeMap<TaskId, Vec<EventId>> {
        let (facts, mut requests) = (self.facts, BTreeMap::<_, Vec<_>>::new());
        for other in facts.holds().of_lock(hold.lock) {
            let Some(task) = other.task.filter(|task| Some(*task) != hold.task) else { continue };
            if !other.mode.goes_with(hold.mode) && !other.gives_up(facts.trace()) && !facts.coverage().is_polled(task) {
                requests.entry(task).or_default().push(other.wait.unwrap_or(other.acquire));
            }
        }
        requests
    }

    /// The coverage gap to report if the budget ran out.
    pub(crate) fn gap(&self) -> Option<Gap> {
        self.gave_up.then(|| Gap::everywhere("the search limit was reached before all interleavings were checked"))
    }
}
