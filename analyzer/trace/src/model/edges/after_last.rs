//! Resolves happens-before edges whose earlier event is known only as "the last event of that task before this point".
//!
//! This happens when an operation is recorded after it took effect, or among the events of another task, as the wake-up
//! of an async task is. One scan of the trace resolves all such edges.

use rustc_hash::FxHashMap;

use crate::model::{Dense, Event, EventId, LineId, TaskId, Trace};

/// An unresolved edge to `taker` from the last event of `line` before `at`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AfterLast {
    pub(super) at: EventId,
    pub(super) line: LineId,
    pub(super) taker: EventId,
}

/// Resolves `wanted`, and calls `found(giver, taker)` for each edge that has a giver.
pub(super) fn last_before(trace: &Trace, mut wanted: Vec<AfterLast>, mut found: impl FnMut(EventId, EventId)) {
    if wanted.is_empty() {
        return;
    }
    wanted.sort();
    let mut wanted = wanted.into_iter().peekable();
    let mut last: Vec<Option<EventId>> = Vec::new();
    for event in trace.events() {
        while let Some(after_last) = wanted.next_if(|after_last| after_last.at == event.id()) {
            let giver = last.get(after_last.line.index()).copied().flatten();
            giver.into_iter().for_each(|giver| found(giver, after_last.taker));
        }
        if wanted.peek().is_none() {
            return;
        }
        let Some(line) = event.line().map(Dense::index) else { continue };
        if last.len() <= line {
            last.resize(line + 1, None);
        }
        last[line] = Some(event.id());
    }
}

/// Collects the wake-ups of async tasks. A task's next poll happens after everything that its waker did before the
/// wake-up.
///
/// A `task.wake` event belongs to the line of the woken task, and names the waker. The waker records it, after its own
/// earlier events. File order can therefore be trusted here, even if the file has several writers.
#[derive(Debug, Default)]
pub(super) struct Wakes {
    /// For each line, the wake-ups since its last poll: the waker and the `task.wake` event.
    woken: FxHashMap<LineId, Vec<(TaskId, EventId)>>,
    /// The waker, the `task.wake` event, and the poll that followed.
    polls: Vec<(TaskId, EventId, EventId)>,
}

impl Wakes {
    pub(super) fn wakes(&mut self, by: Option<TaskId>, event: Event<'_>) {
        if let (Some(by), Some(line)) = (by, event.line()) {
            self.woken.entry(line).or_default().push((by, event.id()));
        }
    }

    pub(super) fn polled(&mut self, event: Event<'_>) {
        let woken = event.line().and_then(|line| self.woken.get_mut(&line));
        let woken = woken.into_iter().flat_map(|woken| woken.drain(..));
        self.polls.extend(woken.map(|(by, wake)| (by, wake, event.id())));
    }

    pub(super) fn finish(self, trace: &Trace) -> Vec<AfterLast> {
        if self.polls.is_empty() {
            return Vec::new();
        }
        let lines: FxHashMap<TaskId, LineId> =
            trace.scopes().filter_map(|scope| Some((scope.task?, scope.line?))).collect();
        let after_last =
            |(by, at, taker): (TaskId, EventId, EventId)| Some(AfterLast { at, line: *lines.get(&by)?, taker });
        self.polls.into_iter().filter_map(after_last).collect()
    }
}
