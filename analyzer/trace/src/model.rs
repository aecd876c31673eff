//! The in-memory model of a recorded run: its events, and tables of the objects that they refer to, such as tasks,
//! locks and RPCs. Start with [`Trace::events`].
//!
//! A [`Trace`] can have millions of events, so it is stored in columns. It uses about 6 bytes per event plus the
//! event's fields, which are decoded on demand ([`Event::body`]). This module does no I/O.
//!
//! These terms are used throughout:
//!
//! - A *line* is the sequence of one task's events in program order.
//! - An *edge* is a happens-before relation between events of different lines, such as a send and its receive.
//! - A *scope* is the context of an event: its file, test, cluster, peer, task and Raft term.
//! - A *shape* is the layout of an event record: its kind, and the names and encodings of its fields.

mod build;
mod clock;
mod columns;
mod edges;
mod endings;
mod event;
mod events;
mod grants;
mod grouped;
mod id;
mod labels;
mod lines;
mod naming;
pub mod packed;
mod pairs;
mod present;
mod scopes;
mod sections;
mod seen;
mod source;
mod stacks;
mod table;
mod tables;
mod tasks;
mod time_of_day;

use std::collections::BTreeSet;
use std::sync::OnceLock;

use peerscope_format::header::{StopReason, Stopped};
use peerscope_format::shape::ResolvedShape;
use peerscope_format::value::{Id, Term, Value};
use peerscope_format::vocabulary::Kind;

pub(crate) use self::build::{Draft, Order};
pub use self::clock::{Accuracy, Correction};
use self::columns::Columns;
pub(crate) use self::columns::Part;
pub use self::edges::{Edge, Edges};
pub use self::endings::{Downtime, Ending, Endings};
pub use self::event::Event;
pub use self::events::{Events, EventsOf};
pub use self::grants::granted;
pub use self::grouped::Grouped;
pub use self::grouped::for_each_group;
pub use self::id::OrNone;
pub use self::id::{
    ChannelId, ClientId, ClusterId, ConditionId, Dense, EventId, GroupId, LineId, LockId, MessageId, OnceId, PeerId,
    RpcId, SemaphoreId, SourceId, TaskId, TestId, TimerId, VariableId,
};
use self::labels::Labeling;
pub use self::labels::{Labeled, Labeler, Labels, Primitive};
pub use self::lines::EventList;
pub use self::lines::EventLists;
use self::packed::BLOCK;
pub use self::pairs::{Pair, Pairs};
use self::present::Present;
use self::scopes::Scopes;
pub use self::seen::Seen;
pub use self::source::Source;
pub(crate) use self::source::UNKNOWN_FORMAT;
pub use self::stacks::Stacks;
pub use self::table::Table;
pub use self::tables::{PeerScope, Tables, Task};
use rustc_hash::FxHashMap;

use self::tasks::Tasks;

/// The events of one run, merged from one or more files.
///
/// They are stored in a linear extension of happens-before: a cause always precedes its effects. If the files contradict that,
/// [`crate::read`] reports a problem.
#[derive(Debug)]
pub struct Trace {
    sources: Vec<Source>,
    shapes: Vec<SourceShape>,
    scopes: Scopes,
    /// By base scope: a summary of its events. Built on first use.
    seen: OnceLock<Vec<Seen>>,
    /// An index of the event kinds in each block of events. It reflects the final order of the trace.
    present: Present,
    columns: Columns,
    line_count: usize,
    lines: OnceLock<EventLists>,
    has_terms: OnceLock<bool>,
    next_terms: OnceLock<sections::NextTerms>,
    endings: OnceLock<Endings>,
    tables: Tables,
    labeling: Labeling,
    /// The lifetimes of tasks. Built on first use, because most queries do not need them.
    tasks: OnceLock<Tasks>,
    edges: Edges,
    pairs: Pairs,
    /// Whether the clock of any file is corrected.
    is_corrected: bool,
    /// The starts that turn out to be restarts, in order; see [`Event::how_started`].
    restarts: Vec<EventId>,
}

/// An event layout, with the file that defines it.
#[derive(Debug)]
struct SourceShape {
    source: SourceId,
    resolved: ResolvedShape,
    /// Whether it has the `restored` field, which marks state that was read back from disk. Few shapes do.
    may_restore: bool,
}

/// The context in which an event was recorded. Every part but the file may be unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Scope {
    /// The file.
    pub source: SourceId,
    /// The test.
    pub test: Option<TestId>,
    /// The consensus group.
    pub cluster: Option<ClusterId>,
    /// The peer.
    pub peer: Option<PeerId>,
    /// The peer's incarnation, from 0; unknown counts as the first.
    pub incarnation: u64,
    /// Whether the incarnation was recorded, rather than assumed to be 0.
    pub says_incarnation: bool,
    /// The task.
    pub task: Option<TaskId>,
    /// The peer's current term.
    pub term: Option<Term>,
    /// The line: the sequence of events in program order that the event belongs to.
    pub line: Option<LineId>,
}

impl Trace {
    /// Returns the number of events.
    #[inline]
    pub fn len(&self) -> usize {
        self.columns.len()
    }

    /// Returns whether the trace has no events.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the event with this id.
    ///
    /// # Panics
    /// If `id` comes from another, longer trace.
    #[inline]
    pub fn event(&self, id: EventId) -> Event<'_> {
        Event::new(self, id)
    }

    /// The same as `self.event(id).head()`, without reading the event's shape.
    #[inline(never)]
    pub fn head(&self, id: EventId) -> Scope {
        self.scopes.get(self.columns.scope(id))
    }

    /// The same as `self.event(id).ts()`, without reading the event's scope and shape unless its clock is corrected.
    #[inline]
    pub fn ts(&self, id: EventId) -> u64 {
        if self.is_corrected { self.event(id).ts() } else { self.columns.ts(id) }
    }

    /// All events in the trace's order.
    #[inline]
    pub fn events(&self) -> Events<'_> {
        Events::new(self, 0, self.len())
    }

    /// Returns the timestamps of all events, in ns, in trace order.
    pub fn times(&self) -> impl Iterator<Item = u64> {
        (0..self.len().div_ceil(BLOCK)).flat_map(|block| {
            let mut times = [0; BLOCK];
            self.columns.read_ts(block, &mut times);
            if self.is_corrected {
                let mut scopes = [0; BLOCK];
                self.columns.read_scopes(block, &mut scopes);
                // The entries after the last event are unspecified.
                for (time, scope) in times.iter_mut().zip(scopes).take(self.len() - block * BLOCK) {
                    *time = self.source(self.scopes.base(scope as u32).source).clock.apply(*time);
                }
            }
            times.into_iter().take(self.len() - block * BLOCK)
        })
    }

    /// Returns the events of these kinds in order. This is much faster than filtering all events.
    pub fn events_of(&self, kinds: &[Kind]) -> EventsOf<'_> {
        EventsOf::of_kinds(self, kinds)
    }

    /// The events of these kinds whose layout has `field`. For example, only lock acquisitions that can fail have an
    /// `outcome`. Almost all other events are skipped without being read.
    pub fn events_with_field(&self, kinds: &[Kind], field: &str) -> EventsOf<'_> {
        self.events_by_field(kinds, field, true)
    }

    /// The events of these kinds that do not have `field`.
    pub fn events_without(&self, kinds: &[Kind], field: &str) -> EventsOf<'_> {
        self.events_by_field(kinds, field, false)
    }

    fn events_by_field(&self, kinds: &[Kind], field: &str, has_field: bool) -> EventsOf<'_> {
        let is_wanted = |shape: &SourceShape| {
            let mut fields = shape.resolved.shape.fields.iter();
            shape.resolved.kind.is_some_and(|kind| kinds.contains(&kind))
                && fields.any(|one| &*one.name == field) == has_field
        };
        EventsOf::new(self, self.shapes.iter().map(is_wanted).collect())
    }

    /// Returns the number of events of these kinds.
    pub fn count_of(&self, kinds: &[Kind]) -> usize {
        let all = self.shapes.iter().zip(&self.present.counts);
        let wanted = all.filter(|(shape, _)| shape.resolved.kind.is_some_and(|kind| kinds.contains(&kind)));
        wanted.map(|(_, count)| *count as usize).sum()
    }

    /// Whether an event of this kind may have `field`, because its recorder supports the field.
    pub fn may_have_field(&self, kind: Kind, field: &str) -> bool {
        let mut of_kind = self.shapes.iter().filter(|shape| shape.resolved.kind == Some(kind));
        of_kind.any(|shape| shape.resolved.shape.fields.iter().any(|one| &*one.name == field))
    }

    /// Sets the metadata `key` to `value` for every file that does not have that key.
    pub fn assume(&mut self, key: &str, value: &Value) {
        for source in &mut self.sources {
            if source.header.meta(key).is_none() {
                source.header.meta.push((key.to_owned(), value.clone()));
            }
        }
    }

    /// Notes that the recorded processes were still running when this machine's monotonic clock showed `monotonic_ns`.
    pub fn observe(&mut self, monotonic_ns: u64) {
        for Source { header, .. } in &mut self.sources {
            if let Some(at_ns) = header.elapsed_ns(monotonic_ns) {
                header.meta.extend(Stopped::new(at_ns, StopReason::Observed).meta());
            }
        }
    }

    /// The files.
    pub fn sources(&self) -> &[Source] {
        &self.sources
    }

    /// The file with this id.
    #[inline]
    pub fn source(&self, id: SourceId) -> &Source {
        &self.sources[id.index()]
    }

    /// Returns the tables of all objects that events refer to, such as locks and RPCs.
    #[inline]
    pub fn tables(&self) -> &Tables {
        &self.tables
    }

    /// The tests.
    pub fn tests(&self) -> &Table<TestId, ()> {
        &self.tables.tests
    }

    /// The consensus groups.
    pub fn clusters(&self) -> &Table<ClusterId, ()> {
        &self.tables.clusters
    }

    /// The peers.
    #[inline]
    pub fn peers(&self) -> &Table<PeerId, PeerScope> {
        &self.tables.peers
    }

    /// Returns the table of tasks.
    #[inline]
    pub fn tasks(&self) -> &Table<TaskId, SourceId> {
        &self.tables.tasks
    }

    /// The locks.
    #[inline]
    pub fn locks(&self) -> &Table<LockId, SourceId> {
        &self.tables.locks
    }

    /// When a task began and ended, its parent and its peer.
    #[inline]
    pub fn lifetime(&self, task: TaskId) -> Task {
        self.tasks.get_or_init(|| Tasks::new(self)).get(task)
    }

    /// As [`Trace::lifetime`], by reference. The first call builds a table with 68 bytes per task.
    #[inline]
    pub fn task(&self, task: TaskId) -> &Task {
        &self.tasks.get_or_init(|| Tasks::new(self)).expanded()[task.index()]
    }

    /// The events of `task` in program order.
    #[inline]
    pub fn task_events(&self, task: TaskId) -> EventList<'_> {
        self.lifetime(task).line.map_or_else(EventList::default, |line| self.line_events(line))
    }

    /// Returns the number of lines. A line is the sequence of one task's events in program order.
    pub fn line_count(&self) -> usize {
        self.line_count
    }

    /// Returns the events of `line` in program order. The first call builds the index for all lines.
    #[inline]
    pub fn line_events(&self, line: LineId) -> EventList<'_> {
        self.lines.get_or_init(|| lines::of_trace(self)).of(line.index())
    }

    /// Returns the next event after `event` in program order.
    #[inline]
    pub fn next_in_line(&self, event: EventId) -> Option<EventId> {
        self.line_events(self.event(event).line()?).after(event).first()
    }

    /// Returns the event before `event` in program order.
    #[inline]
    pub fn previous_in_line(&self, event: EventId) -> Option<EventId> {
        self.line_events(self.event(event).line()?).before(event).last()
    }

    /// Like [`Trace::next_in_line`], but skips what a search has noted or injected.
    pub fn next_step(&self, event: EventId) -> Option<EventId> {
        self.step(event, Trace::next_in_line)
    }

    /// Like [`Trace::previous_in_line`], but skips what a search has noted or injected.
    pub fn previous_step(&self, event: EventId) -> Option<EventId> {
        self.step(event, Trace::previous_in_line)
    }

    fn step(&self, event: EventId, neighbor: fn(&Trace, EventId) -> Option<EventId>) -> Option<EventId> {
        std::iter::successors(neighbor(self, event), |id| neighbor(self, *id))
            .find(|id| !self.event(*id).is_of_search())
    }

    /// Resolves a peer id from a field of `event`, such as `to` or `for`, within the event's test and cluster.
    pub fn peer_of(&self, event: Event<'_>, id: Id<'_>) -> Option<PeerId> {
        self.tables.peers.get(PeerScope { test: event.test(), cluster: event.cluster() }, id)
    }

    /// Resolves a task id from a field of `event`.
    pub fn task_of(&self, event: Event<'_>, id: Id<'_>) -> Option<TaskId> {
        self.tables.tasks.get(event.source(), id)
    }

    /// Resolves a lock id from a field of `event`.
    pub fn lock_of(&self, event: Event<'_>, id: Id<'_>) -> Option<LockId> {
        self.tables.locks.get(event.source(), id)
    }

    /// Gives a task the name that it has in events which are not part of this trace.
    pub(crate) fn name_task(&mut self, task: TaskId, name: &str) {
        self.tables.tasks.set_name(task, name);
    }

    /// As [`Trace::name_task`], for a peer.
    pub(crate) fn name_peer(&mut self, peer: PeerId, name: &str) {
        self.tables.peers.set_name(peer, name);
    }

    /// The happens-before edges between events of different lines.
    #[inline]
    pub fn edges(&self) -> &Edges {
        &self.edges
    }

    /// Returns the happens-before edges between lines as `(cause, effect)` pairs, sorted by effect. Only edges whose
    /// effect is `first` or a later event are included.
    pub fn follows_from(&self, first: EventId) -> impl Iterator<Item = (EventId, EventId)> {
        self.edges.from(first).map(|edge| (edge.giver, edge.taker))
    }

    /// Returns the latest edge into the line of `event`, at or before `event`, as `(own event, cause on another line)`.
    ///
    /// Returns `None` if the last 10,000 events of the line have no such edge. Acquiring an uncontended lock explains
    /// little, so such an edge is returned only if no other is found.
    pub fn learned_from(&self, event: EventId) -> Option<(EventId, EventId)> {
        let mut line = std::iter::successors(Some(event), |event| self.previous_in_line(*event)).take(10_000);
        let heard = |taker: EventId| {
            let givers = self.edges.from(taker).take_while(|edge| edge.taker == taker);
            givers.map(|edge| edge.giver).max().map(|giver| Edge { taker, giver })
        };
        let first = line.find_map(heard)?;
        let mut before = std::iter::once(first).chain(line.take(1_000).filter_map(heard));
        let news = before.find(|edge| self.is_news(*edge)).unwrap_or(first);
        Some((news.taker, news.giver))
    }

    /// Returns the first edge out of the line of `event`, at or after `event`, as
    /// `(own event, effect on another line)`.
    ///
    /// Returns `None` if the next 200,000 edges include no such edge. Locks are treated as in [`Trace::learned_from`].
    pub fn told_to(&self, event: EventId) -> Option<(EventId, EventId)> {
        let line = self.event(event).line()?;
        let later = self.edges.from(event).take(200_000).filter(|edge| edge.giver >= event);
        let mut own = later.filter(|edge| self.event(edge.giver).line() == Some(line));
        let first = own.next()?;
        let news = std::iter::once(first).chain(own).find(|edge| self.is_news(*edge)).unwrap_or(first);
        Some((news.giver, news.taker))
    }

    /// Whether `edge` is anything other than the acquisition of a lock that the task did not have to wait for.
    fn is_news(&self, edge: Edge) -> bool {
        let takes_lock = self.event(edge.taker).kind() == Some(Kind::LockAcquire);
        !takes_lock || self.previous_in_line(edge.taker).is_some_and(|before| before < edge.giver)
    }

    /// The processes that ended while the run went on.
    #[inline]
    pub fn endings(&self) -> &Endings {
        self.endings.get_or_init(|| Endings::new(self))
    }

    /// The latest time at which the process of `source`, whose last event is `last`, is known to have been alive.
    pub(crate) fn last_seen_ns(&self, source: SourceId, last: EventId) -> u64 {
        let source = self.source(source);
        let census = source.header.census().map(|census| source.run_ns(census.at_ns));
        census.max(source.stopped_ns()).unwrap_or(0).max(self.event(last).ts())
    }

    /// Returns whether any event carries a term.
    pub fn has_terms(&self) -> bool {
        *self.has_terms.get_or_init(|| self.base_scopes().iter().any(|scope| scope.term.is_some()))
    }

    /// Returns the term that a peer entered in the critical section or step in which it logged `line`, if it did.
    pub fn next_term(&self, line: EventId) -> Option<Term> {
        self.next_terms.get_or_init(|| sections::next_terms(self)).get(&line).copied()
    }

    /// Returns all terms that events carry.
    pub fn terms(&self) -> BTreeSet<u64> {
        self.base_scopes().iter().filter_map(|scope| Some(scope.term?.0)).collect()
    }

    /// Returns whether the program ran under a simulator, so that events can carry a simulated time.
    pub fn is_simulated(&self) -> bool {
        let has_field = |shape: &SourceShape| shape.resolved.shape.fields.iter().any(|field| &*field.name == "sim");
        self.columns.is_simulated() || self.shapes.iter().any(has_field)
    }

    /// All scopes, by row.
    pub fn scopes(&self) -> impl ExactSizeIterator<Item = Scope> {
        self.scopes.iter()
    }

    /// The distinct scopes without their task and line, of which there are far fewer.
    #[inline]
    pub fn base_scopes(&self) -> &[Scope] {
        &self.scopes.bases
    }

    /// By base scope: a number for its peer's incarnation, or for all without a peer. Also returns how many numbers there are.
    pub fn lives(&self) -> (Vec<u32>, usize) {
        let mut numbers: FxHashMap<(Option<PeerId>, u64), u32> = FxHashMap::default();
        let lives = self.base_scopes().iter().map(|scope| {
            let next = numbers.len() as u32;
            *numbers.entry((scope.peer, scope.incarnation)).or_insert(next)
        });
        (lives.collect(), numbers.len())
    }

    /// Renumbers incarnations across files: adds `before(file, peer)` to each incarnation that a file recorded for a
    /// peer.
    pub(crate) fn count_incarnations(&mut self, before: impl Fn(SourceId, PeerId) -> u64) {
        for scope in &mut self.scopes.bases {
            if let Some(peer) = scope.peer {
                scope.incarnation = scope.incarnation.saturating_add(before(scope.source, peer));
            }
        }
    }

    /// Declares that these starts of peers restore the state of another process.
    pub(crate) fn set_restarts(&mut self, mut starts: Vec<EventId>) {
        starts.sort();
        self.restarts = starts;
    }

    /// The base scopes that have events, each with a summary of them.
    pub fn seen(&self) -> impl Iterator<Item = (Scope, Seen)> {
        let seen = self.seen.get_or_init(|| seen::of_trace(self));
        self.base_scopes().iter().copied().zip(seen.iter().copied()).filter(|(_, seen)| seen.events > 0)
    }

    /// Each event's line, in trace order. Unlike [`Trace::events`], it does not read the kinds.
    pub fn event_lines(&self) -> impl Iterator<Item = Option<LineId>> {
        self.columns.scopes().map(|row| self.scopes.line(row))
    }
}
