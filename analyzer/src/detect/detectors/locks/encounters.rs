//! Whether a task could have come for a lock while another one had it, though in the trace it did not.

use std::collections::BTreeMap;

use crate::detect::finding::Gap;
use crate::facts::{Facts, Hold};
use crate::model::{EventId, TaskId};
use crate::reorder::{Ignored, Meeting, Reorder};

/// Other runs of the trace, looked for as long as their detector may take.
pub(crate) struct Encounters<'f, 't> {
    facts: &'f Facts<'t>,
    /// Made for the first question: few traces have one.
    reorder: Option<Reorder<'f, 't>>,
    work: usize,
    gave_up: bool,
}

/// A run in which tasks ask for a lock that another one keeps.
#[derive(Debug)]
pub(crate) struct Encounter {
    /// By which events they ask for it, in the order of the question.
    pub(crate) requests: Vec<EventId>,
    /// The last event of each line up to there; see [`Meeting::Possible`].
    pub(crate) last: Vec<EventId>,
}

impl<'f, 't> Encounters<'f, 't> {
    /// Nothing has been asked yet.
    pub(crate) fn new(facts: &'f Facts<'t>) -> Self {
        // As many steps as the trace has events; what little trace there is must not be the reason to give up.
        const LEAST: usize = 100_000;
        Encounters { facts, reorder: None, work: facts.trace().len().max(LEAST), gave_up: false }
    }

    /// Whether there is a run in which each of `others` asks for the lock of `hold` when its holder is about to do `step`.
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

    /// By task: by which events others asked for the lock of `hold` in a way that must wait for it, and would have waited as long as it
    /// takes. Which async tasks can run side by side is unknown, so they are left out.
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

    /// That there was more to be asked than there was time for.
    pub(crate) fn gap(&self) -> Option<Gap> {
        self.gave_up.then(|| Gap::everywhere("the search limit was reached before all interleavings were checked"))
    }
}
