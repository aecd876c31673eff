//! Building a trace: events are taken in as their files hold them, then put into one order.

use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use peerscope_format::shape::ResolvedShape;
use peerscope_format::value::{FieldType, FromValue, Id, Term, Value, ValueRef};
use peerscope_format::vocabulary::{Kind, TaskBegin, TaskSpawn};
use peerscope_format::wire::Context;
use rustc_hash::FxHashMap;

use super::columns::{Columns, Growing, MAX_SHAPES, Part};
use super::edges::{Collector, Edge, Edges, Locks, in_order};
use super::naming::End;
use super::packed::BLOCK;
use super::present::{self, Present};
use super::{
    Correction, Dense, Event, EventId, LineId, PeerId, PeerScope, Scope, Seen, Source, SourceId, SourceShape, Tables,
    Task, Trace,
};

/// Events are numbered with 32 bits, of which the last values have meanings of their own.
const MAX_EVENTS: usize = u32::MAX as usize - 16;

/// How many events are walked between two words on the progress.
const BETWEEN_WORDS: usize = 1 << 16;

/// A trace whose events are still in the order in which they were taken in.
#[derive(Debug)]
pub(crate) struct Draft {
    /// Its columns are empty until no more events come.
    trace: Trace,
    growing: Growing,
    /// By line: the rows of its first scopes. Most tasks have no more, which keeps them out of a large hash table.
    first_scopes: Vec<[Option<u32>; 3]>,
    other_scopes: FxHashMap<Scope, u32>,
    task_lines: Vec<Option<LineId>>,
    /// The lines of events without a task, by file, peer and incarnation.
    peer_lines: FxHashMap<(SourceId, PeerId, u64), LineId>,
    edges: Vec<Edge>,
}

/// Where the events of a draft go.
#[derive(Debug)]
pub(crate) enum Order {
    /// They stay.
    Same,
    /// Few go elsewhere: by place, and in that order, the event that is to stand there.
    Moved(Vec<(u32, u32)>),
    /// All go elsewhere: each, named once by its place, in the order in which they are to stand.
    New(Vec<u32>),
}

impl Draft {
    pub(crate) fn new() -> Self {
        let trace = Trace {
            sources: Vec::new(),
            shapes: Vec::new(),
            scopes: Vec::new(),
            seen: Vec::new(),
            present: Present::default(),
            columns: Columns::default(),
            line_count: 0,
            lines: OnceLock::new(),
            has_terms: OnceLock::new(),
            tables: Tables::default(),
            tasks: OnceLock::new(),
            edges: Edges::default(),
            is_corrected: false,
        };
        Draft {
            trace,
            growing: Growing::default(),
            first_scopes: Vec::new(),
            other_scopes: FxHashMap::default(),
            task_lines: Vec::new(),
            peer_lines: FxHashMap::default(),
            edges: Vec::new(),
        }
    }

    /// How many events were taken in.
    pub(crate) fn len(&self) -> usize {
        self.growing.len() + self.trace.len()
    }

    /// The events in the order in which they were taken in, once they are connected.
    pub(crate) fn trace(&self) -> &Trace {
        &self.trace
    }

    /// Which events each is known to follow, by taker, then by giver, once they are connected.
    pub(crate) fn edges(&self) -> &[Edge] {
        &self.edges
    }

    pub(crate) fn add_source(&mut self, source: Source) -> SourceId {
        self.trace.sources.push(source);
        SourceId::from_index(self.trace.sources.len() - 1)
    }

    /// The row of a shape; `None` if there are too many to tell apart.
    pub(crate) fn add_shape(&mut self, source: SourceId, resolved: ResolvedShape) -> Option<u32> {
        let row = self.trace.shapes.len();
        (row < MAX_SHAPES).then(|| {
            let may_restore = resolved.shape.fields.iter().any(|field| *field.name == *"restored");
            self.trace.shapes.push(SourceShape { source, resolved, may_restore });
            row as u32
        })
    }

    /// Whose events `context` says they are, their term left open. `task` overrides the context's.
    pub(crate) fn resolve(&mut self, source: SourceId, context: &Context, task: Option<u64>) -> Scope {
        let tables = &mut self.trace.tables;
        let test = id_of(context.test.as_ref()).map(|id| tables.tests.intern((), id));
        let cluster = id_of(context.cluster.as_ref()).map(|id| tables.clusters.intern((), id));
        let peer = id_of(context.peer.as_ref()).map(|id| tables.peers.intern(PeerScope { test, cluster }, id));
        let said_incarnation = match id_of(context.incarnation.as_ref()) {
            Some(Id::Number(number)) => Some(number),
            _ => None,
        };
        let incarnation = said_incarnation.unwrap_or(0);
        let says_incarnation = said_incarnation.is_some();
        let scope =
            Scope { source, test, cluster, peer, incarnation, says_incarnation, task: None, term: None, line: None };
        self.with_task(scope, task.map(Id::Number).or_else(|| id_of(context.task.as_ref())))
    }

    /// `scope` with another task, and the line that follows from that.
    pub(crate) fn with_task(&mut self, scope: Scope, task: Option<Id<'_>>) -> Scope {
        let Scope { source, peer, incarnation, .. } = scope;
        let task = task.map(|id| self.trace.tables.tasks.intern(source, id));
        self.task_lines.resize(self.trace.tables.tasks.len(), None);
        let new_line = || {
            self.first_scopes.push(Default::default());
            LineId::from_index(self.first_scopes.len() - 1)
        };
        let line = match task {
            Some(task) => Some(*self.task_lines[task.index()].get_or_insert_with(new_line)),
            None => peer.map(|peer| *self.peer_lines.entry((source, peer, incarnation)).or_insert_with(new_line)),
        };
        Scope { task, line, ..scope }
    }

    /// The row of `scope` with `term`.
    pub(crate) fn scope(&mut self, scope: &Scope, term: Option<Term>) -> u32 {
        let scope = Scope { term, ..*scope };
        let rows = &mut self.trace.scopes;
        let slot = scope.line.and_then(|line| {
            self.first_scopes[line.index()].iter_mut().find(|slot| slot.is_none_or(|row| rows[row as usize] == scope))
        });
        let new_row = || {
            rows.push(scope);
            rows.len() as u32 - 1
        };
        match slot {
            Some(slot) => *slot.get_or_insert_with(new_row),
            None => *self.other_scopes.entry(scope).or_insert_with(new_row),
        }
    }

    /// Makes room for events whose own fields take so many `bytes`, or fewer: growing would copy those that are there.
    pub(crate) fn reserve(&mut self, bytes: usize) {
        self.growing.reserve(bytes);
    }

    /// Takes in some `events` of `part`, all of this `source` and this `scope`. There must be room.
    #[inline]
    pub(crate) fn append(&mut self, source: SourceId, part: &Part, events: Range<usize>, scope: u32) {
        self.trace.sources[source.index()].events += events.len() as u32;
        self.growing.append(part, events, scope);
    }

    /// How many more events can be numbered.
    pub(crate) fn room(&self) -> usize {
        MAX_EVENTS - self.len()
    }

    /// Enters all that the events name into the tables, and finds which events follow which of other lines. `goes_on` is
    /// told now and then how many are done, and ends it (`false`) where it says no.
    pub(crate) fn connect(&mut self, goes_on: &mut dyn FnMut(usize) -> bool) -> bool {
        self.trace.columns = std::mem::take(&mut self.growing).finish();
        self.trace.line_count = std::mem::take(&mut self.first_scopes).len();
        (self.other_scopes, self.task_lines) = Default::default();
        // The tables are taken out for the walk, which reads the events that stand beside them.
        let mut tables = std::mem::take(&mut self.trace.tables);
        let (mut signals, mut locks) = (Collector::default(), Locks::new(std::mem::take(&mut tables.locks)));
        let trace = &self.trace;
        let concerns: Vec<Concerns> = trace.shapes.iter().map(|shape| Concerns::of(&shape.resolved)).collect();
        let one_writer: Vec<bool> = trace.sources.iter().map(|source| source.header.one_writer).collect();
        // Scopes are too large to stay in the CPU cache.
        let lines: Vec<Option<LineId>> = trace.scopes.iter().map(|scope| scope.line).collect();
        let line_of = |id: EventId| lines[trace.columns.scope(id) as usize];
        let file_order = |id: EventId| {
            let source = trace.event(id).source();
            one_writer[source.index()].then_some(source.0)
        };
        let stopped = AtomicBool::new(false);
        let done = thread::scope(|scope| {
            // Locks are about half of the work, and nothing else names them.
            let of_locks = scope.spawn(|| {
                let mut goes_on = |_| !stopped.load(Ordering::Relaxed);
                walk(trace, |shape| concerns[shape].locks, &mut goes_on, |event| locks.take_in(event))
                    .then(|| locks.finish(line_of, file_order))
            });
            let done = walk(
                trace,
                |shape| concerns[shape].others,
                goes_on,
                |event| match End::of(event) {
                    Some(end) => {
                        let message = tables.take_in_end(event.scope(), &end);
                        message.into_iter().for_each(|message| signals.take_in_end(event, message));
                    }
                    None => {
                        let body = event.body();
                        tables.take_in(event.scope(), &body);
                        signals.take_in(event, &body, &tables);
                    }
                },
            );
            stopped.store(!done, Ordering::Relaxed);
            let signals = done.then(|| signals.finish(trace, line_of, file_order));
            let of_locks = of_locks.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            signals.zip(of_locks)
        });
        let Some((mut signals, (locks, grants))) = done else { return false };
        tables.locks = locks;
        self.trace.tables = tables;
        signals.extend(grants);
        self.edges = in_order(signals);
        true
    }

    /// From here on the times of `source` are those of the run, as `clock` says.
    pub(crate) fn correct(&mut self, source: SourceId, clock: Correction) {
        self.trace.sources[source.index()].clock = clock;
        self.trace.is_corrected |= !clock.is_none();
    }

    /// Puts the events into `order`, and builds the indexes over it. Also returns how many edges the order contradicts.
    pub(crate) fn finish(self, order: Order) -> (Trace, u64) {
        let Draft { mut trace, edges, .. } = self;
        let (edges, contradicted) = match order {
            Order::Same => Edges::new(edges, |place| place),
            Order::Moved(moved) if moved.is_empty() => Edges::new(edges, |place| place),
            Order::Moved(moved) => {
                trace.columns = std::mem::take(&mut trace.columns).rearranged(&moved);
                let places: FxHashMap<u32, u32> = moved.into_iter().map(|(place, old)| (old, place)).collect();
                Edges::new(edges, |old| places.get(&old.0).map_or(old, |place| EventId(*place)))
            }
            Order::New(order) => {
                trace.columns = std::mem::take(&mut trace.columns).in_order(&order);
                let mut places = vec![EventId(0); order.len()];
                order.iter().enumerate().for_each(|(place, old)| places[*old as usize] = EventId::from_index(place));
                drop(order);
                Edges::new(edges, |old| places[old.index()])
            }
        };
        trace.edges = edges;
        (trace.seen, trace.present) = seen(&trace);
        (trace, contradicted)
    }
}

/// What there is of the events of each scope, and of each kind.
fn seen(trace: &Trace) -> (Vec<Seen>, Present) {
    let kinds: Vec<u128> = trace.shapes.iter().map(|shape| present::bit(shape.resolved.kind)).collect();
    let mut all = vec![Seen::default(); trace.scopes.len()];
    let mut present = Present::new(kinds.len(), trace.len());
    for event in trace.events() {
        let kind = kinds[event.shape_row() as usize];
        present.note(event.id().index(), event.shape_row(), kind);
        let seen = &mut all[event.scope_row() as usize];
        if seen.events == 0 {
            seen.first = event.id();
        }
        seen.last = event.id();
        seen.events += 1;
        seen.kinds |= kind;
    }
    (all, present)
}

/// Hands all events of the `wanted` shapes to `take_in`, in their order; `false` if `goes_on` ended it, which is told now
/// and then how many are done.
fn walk<'t>(
    trace: &'t Trace,
    wanted: impl Fn(usize) -> bool,
    goes_on: &mut dyn FnMut(usize) -> bool,
    mut take_in: impl FnMut(Event<'t>),
) -> bool {
    let (mut scopes, mut shapes) = ([0; BLOCK], [0; BLOCK]);
    for first in (0..trace.len()).step_by(BLOCK) {
        if first.is_multiple_of(BETWEEN_WORDS) && !goes_on(first) {
            return false;
        }
        trace.columns.read_scopes(first / BLOCK, &mut scopes);
        trace.columns.read_shapes(first / BLOCK, &mut shapes);
        // A mask avoids an unpredictable branch per event.
        let block = &shapes[..BLOCK.min(trace.len() - first)];
        let mut mask = block.iter().rfold(0, |mask, shape| mask << 1 | u64::from(wanted(*shape as usize)));
        while mask != 0 {
            let at = mask.trailing_zeros() as usize;
            mask &= mask - 1;
            take_in(Event::read(trace, EventId::from_index(first + at), scopes[at] as u32, shapes[at] as u32));
        }
    }
    true
}

/// What events of one shape can tell at all; the rest need not be decoded.
#[derive(Clone, Copy)]
struct Concerns {
    /// They name a lock, or take or release one.
    locks: bool,
    /// They name other things, or follow events of other lines for another reason.
    others: bool,
}

impl Concerns {
    fn of(shape: &ResolvedShape) -> Concerns {
        let own = shape.kind.map_or(&[][..], Kind::fields);
        let own = own.iter().filter(|info| shape.shape.fields.iter().any(|field| *field.name == *info.name));
        let (mut locks, mut others) = (false, false);
        for field in own.filter(|field| matches!(field.ty, FieldType::Id | FieldType::Ids | FieldType::IdSets)) {
            // Only the fields of this name are ids of locks.
            if field.name == "lock" { locks = true } else { others = true }
        }
        // Of some, the head names the thing.
        use Kind::{PeerStart, TaskBegin, TaskEnd, TaskPoll, TestBegin};
        let by_head = matches!(shape.kind, Some(TaskBegin | TaskEnd | TaskPoll | TestBegin | PeerStart));
        Concerns { locks, others: others || by_head }
    }
}

/// The lives of all tasks.
pub(super) fn lives(trace: &Trace) -> Vec<Task> {
    let mut tasks = vec![Task::default(); trace.tables.tasks.len()];
    let mut first_with_peer: Vec<Option<EventId>> = vec![None; tasks.len()];
    for (scope, seen) in trace.seen().filter(|(_, seen)| seen.events > 0) {
        let Some(task) = scope.task.map(Dense::index) else { continue };
        let life = &mut tasks[task];
        life.line = scope.line;
        life.first = Some(life.first.map_or(seen.first, |first| first.min(seen.first)));
        life.last = life.last.max(Some(seen.last));
        let first = &mut first_with_peer[task];
        if scope.peer.is_some() && first.is_none_or(|first| seen.first < first) {
            (life.peer, *first) = (scope.peer, Some(seen.first));
        }
    }
    for event in trace.events_of(&[Kind::TaskSpawn, Kind::TaskBegin, Kind::TaskEnd]) {
        match event.kind() {
            Some(Kind::TaskSpawn) => note_spawn(trace, event, &mut tasks),
            Some(Kind::TaskBegin) => {
                if let Some(task) = event.task() {
                    let life = &mut tasks[task.index()];
                    life.begin = life.begin.or(Some(event.id()));
                }
            }
            _ => {
                if let Some(task) = event.task() {
                    tasks[task.index()].end = Some(event.id());
                }
            }
        }
    }
    for event in trace.events_saying(&[Kind::TaskBegin], "daemon") {
        if let (Some(task), Some(TaskBegin { daemon: Some(true), .. })) = (event.task(), event.typed()) {
            tasks[task.index()].daemon = true;
        }
    }
    tasks
}

fn note_spawn(trace: &Trace, event: Event<'_>, tasks: &mut [Task]) {
    let Some(body) = event.typed::<TaskSpawn<'_>>() else { return };
    let Some(child) = body.child.and_then(|id| trace.task_of(event, id)) else { return };
    let life = &mut tasks[child.index()];
    if life.spawn.is_none() {
        life.spawn = Some(event.id());
        life.parent = event.task();
    }
    life.daemon |= body.daemon.unwrap_or(false);
}

/// The id that a context carries, if it is one.
fn id_of(value: Option<&Value>) -> Option<Id<'_>> {
    Id::from_value(match value? {
        Value::U64(number) => ValueRef::U64(*number),
        Value::I64(number) => ValueRef::I64(*number),
        Value::Text(text) => ValueRef::Text(text),
        _ => return None,
    })
}
