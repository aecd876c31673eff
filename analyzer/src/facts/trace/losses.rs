//! Losses: where in the trace's order events are missing, and whose.
//!
//! A `lost` event with a peer is that peer's; without one, but with a task, it is that task's; with neither it concerns
//! its whole file. One that says `events: 0` is none. What a recorder merely counted, and what a damaged file lacks,
//! has no place: whatever is open at the end may have ended in it.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::{Body, Kind};
use rustc_hash::FxHashMap;

use crate::model::{Dense, Event, EventId, PeerId, SourceId, TaskId, Trace};
use crate::read::{Problem, ProblemKind};

/// The losses of a trace.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    /// All that have a place, whosever they are.
    all: FxHashMap<SourceId, Vec<EventId>>,
    by_file: FxHashMap<SourceId, Vec<EventId>>,
    by_peer: FxHashMap<(SourceId, PeerId), Vec<EventId>>,
    by_task: FxHashMap<TaskId, Vec<EventId>>,
    /// Who writes in a file that lacks events.
    writers: FxHashMap<SourceId, BTreeSet<PeerId>>,
    /// Files of which events are missing that have no place.
    unplaced: Vec<SourceId>,
    /// Files that lack only their end.
    torn: Vec<SourceId>,
}

impl Losses {
    pub(crate) fn new(trace: &Trace, problems: &[Problem]) -> Self {
        let mut losses = Losses::default();
        for event in trace.events_of(&[Kind::Lost]).filter(|event| lost_count(*event).is_some()) {
            losses.all.entry(event.source()).or_default().push(event.id());
            let list = match (event.peer(), event.task()) {
                (Some(peer), _) => losses.by_peer.entry((event.source(), peer)).or_default(),
                (None, Some(task)) => losses.by_task.entry(task).or_default(),
                (None, None) => losses.by_file.entry(event.source()).or_default(),
            };
            list.push(event.id());
        }
        for scope in trace.base_scopes().iter().filter(|scope| losses.all.contains_key(&scope.source)) {
            losses.writers.entry(scope.source).or_default().extend(scope.peer);
        }
        let sources = trace.sources().iter().enumerate().filter(|(_, source)| source.lost_events > 0);
        losses.unplaced = sources.map(|(index, _)| SourceId::from_index(index)).collect();
        losses.unplaced.extend(
            problems.iter().filter(|problem| leaves_holes(trace, problem)).filter_map(|problem| problem.source),
        );
        losses.torn = problems
            .iter()
            .filter(|problem| problem.kind == ProblemKind::Truncated)
            .filter_map(|problem| problem.source)
            .collect();
        losses.unplaced.sort();
        losses.unplaced.dedup();
        losses
    }

    /// Of whom something may be missing where `event` says that events were lost; nobody, if it says nothing of the kind.
    pub(crate) fn concerned(&self, event: Event<'_>) -> impl Iterator<Item = PeerId> {
        let lost = lost_count(event).map(|_| event);
        let others = lost.filter(|lost| lost.peer().is_none()).and_then(|lost| self.writers.get(&lost.source()));
        lost.and_then(Event::peer).into_iter().chain(others.into_iter().flatten().copied())
    }

    fn is_none(&self) -> bool {
        self.all.is_empty() && self.unplaced.is_empty() && self.torn.is_empty()
    }

    /// Whether anything of this file is missing.
    pub(crate) fn are_in(&self, file: SourceId) -> bool {
        self.all.contains_key(&file) || self.unplaced.contains(&file) || self.torn.contains(&file)
    }

    /// Whether something may be missing that anybody of the file wrote between `from` and `to`: that it did not happen, or that
    /// nothing orders the two, is then unknown.
    pub(crate) fn may_hide(&self, from: Event<'_>, to: EventId) -> bool {
        let placed = self.all.get(&from.source());
        let first = placed.and_then(|placed| placed.get(placed.partition_point(|lost| *lost <= from.id())));
        first.is_some_and(|lost| *lost < to) || self.unplaced.contains(&from.source())
    }

    /// The same, of what only the peer or the task of `from` could have written.
    pub(crate) fn may_hide_own(&self, from: Event<'_>, to: EventId) -> bool {
        self.between(from, Some(to)).is_some() || self.unplaced.contains(&from.source())
    }

    /// From where on it is no longer known whether what `begin` began and `end` ended still goes on. What is ended was
    /// seen to end, so that a loss of unknown place hides nothing of it.
    pub(crate) fn between(&self, begin: Event<'_>, end: Option<EventId>) -> Option<EventId> {
        if self.is_none() {
            return None;
        }
        let first = |list: Option<&Vec<EventId>>| {
            let list = list?;
            list.get(list.partition_point(|lost| *lost <= begin.id())).copied()
        };
        let source = begin.source();
        let placed = [
            first(self.by_file.get(&source)),
            begin.peer().and_then(|peer| first(self.by_peer.get(&(source, peer)))),
            begin.task().and_then(|task| first(self.by_task.get(&task))),
        ];
        let last = || EventId(begin.trace().len().saturating_sub(1) as u32);
        let unplaced = (end.is_none() && (self.unplaced.contains(&source) || self.torn.contains(&source))).then(last);
        let lost = placed.into_iter().flatten().chain(unplaced).min()?;
        end.is_none_or(|end| lost < end).then_some(lost)
    }
}

/// Whether a damaged file can lack events before its last one. A truncated file with a single writer lacks only its end.
pub(crate) fn leaves_holes(trace: &Trace, problem: &Problem) -> bool {
    match problem.kind {
        ProblemKind::Truncated => !problem.source.is_some_and(|source| trace.source(source).header.one_writer),
        kind => kind == ProblemKind::Corrupt,
    }
}

/// How many events are missing, if `event` says that some are; 0 = it does not say how many.
pub(crate) fn lost_count(event: Event<'_>) -> Option<u64> {
    if event.kind() != Some(Kind::Lost) {
        return None;
    }
    match event.body() {
        Body::Lost(body) if body.events == Some(0) => None,
        Body::Lost(body) => Some(body.events.unwrap_or(0)),
        _ => Some(0),
    }
}
