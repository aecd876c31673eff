//! Says on which peer, and in which term, a line ran.

use peerscope_format::value::{Id, Term};
use peerscope_trace::model::{ClusterId, Event, EventId, PeerId, TaskId, TestId, Trace};
use rustc_hash::FxHashMap;

use super::files::Moment;

/// Whose line it is.
#[derive(Clone, Copy, Debug, Default, Hash, PartialEq, Eq)]
pub struct Who {
    /// The test that was running.
    pub test: Option<TestId>,
    /// The cluster of the peer.
    pub cluster: Option<ClusterId>,
    /// The peer that the task worked for.
    pub peer: Option<PeerId>,
    /// How often the peer had restarted.
    pub incarnation: u64,
    /// The latest recorded term of the peer.
    pub term: Option<Term>,
    /// The task.
    pub task: Option<TaskId>,
}

impl Who {
    pub(crate) fn of(event: Event<'_>) -> Who {
        Who {
            test: event.test(),
            cluster: event.cluster(),
            peer: event.peer(),
            incarnation: event.incarnation(),
            term: event.term(),
            task: event.task(),
        }
    }

    /// Whether it belongs to one of these tests. What belongs to no test may serve any.
    pub(crate) fn is_in(&self, tests: &[TestId]) -> bool {
        self.test.is_none_or(|own| tests.contains(&own))
    }
}

/// Follows a trace from its start. Ask it about moments in the order of the run.
pub struct Contexts<'t> {
    trace: &'t Trace,
    tasks: FxHashMap<u64, TaskId>,
    /// How many events it has followed.
    seen: u32,
    latest_of_task: FxHashMap<TaskId, EventId>,
    terms: FxHashMap<(PeerId, u64), Term>,
}

impl<'t> Contexts<'t> {
    /// `trace` is that of the replay which has recorded the moments.
    pub fn new(trace: &'t Trace) -> Contexts<'t> {
        let numbered = |task| match trace.tasks().id(task) {
            Id::Number(number) => Some((number, task)),
            _ => None,
        };
        let tasks = trace.tasks().ids().filter_map(numbered).collect();
        Contexts { trace, tasks, seen: 0, latest_of_task: FxHashMap::default(), terms: FxHashMap::default() }
    }

    /// Returns `None` for a moment after the end of the trace. A run that hangs is cut back to its hang.
    pub fn at(&mut self, moment: Moment) -> Option<Who> {
        if moment.events as usize > self.trace.len() {
            return None;
        }
        self.advance_to(moment.events);
        let task = self.tasks.get(&moment.task.into()).copied();
        let alike = if (1..=moment.events).contains(&moment.context) {
            Some(EventId(moment.context - 1))
        } else {
            task.and_then(|task| self.latest_of_task.get(&task).copied())
        };
        let Some(alike) = alike else {
            return Some(Who { task, ..Who::default() });
        };
        let who = Who::of(self.trace.event(alike));
        let term = who.peer.and_then(|peer| self.terms.get(&(peer, who.incarnation)).copied());
        Some(Who { term, task, ..who })
    }

    fn advance_to(&mut self, events: u32) {
        while self.seen < events {
            let event = self.trace.event(EventId(self.seen));
            if let Some(task) = event.task() {
                self.latest_of_task.insert(task, event.id());
            }
            if let (Some(peer), Some(term)) = (event.peer(), event.term()) {
                self.terms.insert((peer, event.incarnation()), term);
            }
            self.seen += 1;
        }
    }
}
