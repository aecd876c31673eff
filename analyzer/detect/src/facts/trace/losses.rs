//! Locates the points at which a trace is missing events, and the peers or tasks that they may belong to. Analyses use
//! this to avoid concluding that something did not happen when it was only not recorded.
//!
//! A `lost` event applies to its peer, or else to its task, or else to its whole file. One with `events: 0` is ignored.
//!
//! Some losses have no known position: those that the recorder only counted, and those after an `ongoing` one. Any hold
//! or wait that is open at the end of such a file may really have ended.

use std::collections::BTreeSet;

use peerscope_format::vocabulary::{Body, Kind, Lost};
use peerscope_trace::model::{Dense, Event, EventId, PeerId, SourceId, TaskId, Trace};
use peerscope_trace::read::{Problem, ProblemKind};
use rustc_hash::FxHashMap;

/// The losses of a trace.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    /// By file: all losses with a known position.
    all: FxHashMap<SourceId, Vec<EventId>>,
    by_file: FxHashMap<SourceId, Vec<EventId>>,
    by_peer: FxHashMap<(SourceId, PeerId), Vec<EventId>>,
    by_task: FxHashMap<TaskId, Vec<EventId>>,
    /// The peers of each file that has such a loss.
    writers: FxHashMap<SourceId, BTreeSet<PeerId>>,
    /// The files that are missing events at unknown positions, each with the event from which on they are.
    unplaced: FxHashMap<SourceId, EventId>,
    /// By file: the parts that could not be read.
    damage: FxHashMap<SourceId, Damage>,
    /// Files that lack only their end.
    torn: Vec<SourceId>,
    /// By peer: the event from which on its history may have gaps.
    incomplete_from: FxHashMap<PeerId, EventId>,
}

/// The parts of one file that could not be read.
#[derive(Debug, Default)]
pub(crate) struct Damage {
    /// Their `lost` events, in trace order.
    places: Vec<EventId>,
    /// The event from which on any part may be missing.
    ongoing: Option<EventId>,
}

impl Damage {
    /// Whether events may be missing at unknown places up to `event`.
    pub(crate) fn is_ongoing_at(&self, event: EventId) -> bool {
        self.ongoing.is_some_and(|since| since <= event)
    }

    /// Whether events are missing between `first` and `last`.
    pub(crate) fn has_place_in(&self, first: EventId, last: EventId) -> bool {
        self.places.get(self.places.partition_point(|place| *place < first)).is_some_and(|place| *place <= last)
    }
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
            if is_unread(event) {
                let damage = losses.damage.entry(event.source()).or_default();
                damage.places.push(event.id());
                if event.typed::<Lost<'_>>().is_some_and(|lost| lost.ongoing == Some(true)) {
                    damage.ongoing.get_or_insert(event.id());
                }
            }
        }
        // Damage for which the reader has found no place can be anywhere.
        for file in problems.iter().filter(|problem| leaves_holes(trace, problem)).filter_map(|problem| problem.source)
        {
            losses.damage.entry(file).or_insert(Damage { places: Vec::new(), ongoing: Some(EventId(0)) });
        }
        let has_loss = |file: &SourceId| losses.all.contains_key(file) || losses.damage.contains_key(file);
        for scope in trace.base_scopes().iter().filter(|scope| has_loss(&scope.source)) {
            losses.writers.entry(scope.source).or_default().extend(scope.peer);
        }
        let sources = trace.sources().iter().enumerate().filter(|(_, source)| source.lost_events > 0);
        losses.unplaced = losses.damage.iter().filter_map(|(file, damage)| Some((*file, damage.ongoing?))).collect();
        losses.unplaced.extend(sources.map(|(index, _)| (SourceId::from_index(index), EventId(0))));
        losses.torn = problems
            .iter()
            .filter(|problem| problem.kind == ProblemKind::Truncated)
            .filter_map(|problem| problem.source)
            .collect();
        losses.incomplete_from = losses.first_gaps(trace);
        losses
    }

    fn first_gaps(&self, trace: &Trace) -> FxHashMap<PeerId, EventId> {
        let scopes = trace.base_scopes().iter().filter(|scope| self.are_in(scope.source));
        let writers = BTreeSet::from_iter(scopes.filter_map(|scope| Some((scope.source, scope.peer?))));
        let last_of = |file: &SourceId| Some((*file, trace.events().rfind(|event| event.source() == *file)?.id()));
        let torn_at = FxHashMap::from_iter(self.torn.iter().filter_map(last_of));
        let mut first = FxHashMap::default();
        for (file, peer) in writers {
            let concerns_peer = |lost: &&EventId| trace.event(**lost).peer().is_none_or(|own| own == peer);
            let placed = self.all.get(&file).and_then(|all| all.iter().find(concerns_peer));
            let gaps = [placed, self.unplaced.get(&file), torn_at.get(&file), first.get(&peer)];
            if let Some(gap) = gaps.into_iter().flatten().min().copied() {
                first.insert(peer, gap);
            }
        }
        first
    }

    /// Whether `peer` may have changed its state up to `event`, or right after it, in events that are missing.
    pub(crate) fn may_hide_state(&self, peer: PeerId, event: EventId) -> bool {
        self.incomplete_from.get(&peer).is_some_and(|since| *since <= event)
    }

    /// The peers that may be missing events at `event`; none unless it reports a loss.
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
        self.all.contains_key(&file) || self.unplaced.contains_key(&file) || self.torn.contains(&file)
    }

    /// Whether any task of `from`'s file may be missing events between `from` and `to`. If so, it is unknown whether
    /// something happened in between, or whether the two are ordered.
    pub(crate) fn may_hide(&self, from: Event<'_>, to: EventId) -> bool {
        let placed = self.all.get(&from.source());
        let first = placed.and_then(|placed| placed.get(placed.partition_point(|lost| *lost <= from.id())));
        first.is_some_and(|lost| *lost < to) || self.is_unplaced_before(from.source(), to)
    }

    fn is_unplaced_before(&self, file: SourceId, event: EventId) -> bool {
        self.unplaced.get(&file).is_some_and(|since| *since <= event)
    }

    /// The damage in the files of `events`, and in other files of their clusters.
    pub(crate) fn damage_near(&self, trace: &Trace, events: &[EventId]) -> impl Iterator<Item = &Damage> {
        let concerns = move |file: &SourceId, event: Event<'_>| {
            let cluster = event.peer().map(|peer| trace.peers().scope(peer));
            let mut peers = self.writers.get(file).into_iter().flatten();
            event.source() == *file || peers.any(|peer| Some(trace.peers().scope(*peer)) == cluster)
        };
        let is_near = move |file| events.iter().any(|event| concerns(file, trace.event(*event)));
        self.damage.iter().filter(move |(file, _)| is_near(*file)).map(|(_, damage)| damage)
    }

    /// Like [`Losses::may_hide`], but only for events of the peer or task of `from`.
    pub(crate) fn may_hide_own(&self, from: Event<'_>, to: EventId) -> bool {
        self.between(from, Some(to)).is_some() || self.is_unplaced_before(from.source(), to)
    }

    /// The first loss during a hold or wait that lasts from `begin` to `end`. From there on, it is not known to
    /// continue. If its end was recorded, losses at an unknown position are ignored.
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
        let unplaced =
            (end.is_none() && (self.unplaced.contains_key(&source) || self.torn.contains(&source))).then(last);
        let lost = placed.into_iter().flatten().chain(unplaced).min()?;
        end.is_none_or(|end| lost < end).then_some(lost)
    }
}

/// Whether a damaged file can lack events before its last one. A truncated file with a single writer lacks only its
/// end.
pub(crate) fn leaves_holes(trace: &Trace, problem: &Problem) -> bool {
    match problem.kind {
        ProblemKind::Truncated => !problem.source.is_some_and(|source| trace.source(source).header.one_writer),
        kind => kind == ProblemKind::Corrupt,
    }
}

/// Whether `event` stands for a part of its file that could not be read.
pub(crate) fn is_unread(event: Event<'_>) -> bool {
    event.typed::<Lost<'_>>().is_some_and(|lost| lost.unread == Some(true))
}

/// The number of missing events, if `event` reports a loss; 0 if it gives no count.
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
