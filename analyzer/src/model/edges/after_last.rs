//! Givers that no event names: the last thing that a line did before something else.

use rustc_hash::FxHashMap;

use crate::model::{Dense, Event, EventId, LineId, TaskId, Trace};

/// `taker` follows the last event of `line` that stands before `at`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct AfterLast {
    pub(super) at: EventId,
    pub(super) line: LineId,
    pub(super) taker: EventId,
}

/// Tells `found` of each giver that there is, and its taker.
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

/// Async tasks that are woken: their next poll follows what the one who woke them had done by then.
///
/// `task.wake` stands in the line of the one who is woken, and names the other. Whoever wakes writes it, after all that
/// he has written before: so here the order of the file counts whoever else wrote it.
#[derive(Debug, Default)]
pub(super) struct Wakes {
    /// By line: who has woken it since its last poll, and where.
    woken: FxHashMap<LineId, Vec<(TaskId, EventId)>>,
    /// Who woke, where, and the poll to which that led.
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
