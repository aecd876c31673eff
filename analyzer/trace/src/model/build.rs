//! Builds a [`Trace`] from decoded events.
//!
//! A [`Draft`] first collects the events in file order. [`Draft::connect`] then fills the tables of objects (tasks,
//! locks and so on) and finds the happens-before edges. Finally, [`Draft::finish`] puts the events into the order that
//! the reader computed from those edges.

use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use peerscope_format::shape::ResolvedShape;
use peerscope_format::value::{FieldType, FromValue, Id, Term, Value, ValueRef};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::Context;
use rustc_hash::FxHashMap;

use super::columns::{Columns, Growing, MAX_SHAPES, Part};
use super::edges::{Collector, Edge, Edges, Locks, in_order};
use super::naming::End;
use super::present::Present;
use super::scopes::{Interner, Scopes};
use super::{
    Correction, Dense, Event, EventId, EventsOf, Pairs, PeerScope, Scope, Source, SourceId, SourceShape, Tables, Trace,
};
use crate::parallel;

/// Event ids have 32 bits, and the highest values are reserved as markers.
const MAX_EVENTS: usize = u32::MAX as usize - 16;

/// The number of events between two progress reports.
const BETWEEN_WORDS: usize = 1 << 16;

/// A trace under construction. Its events are still in the order in which they were appended.
#[derive(Debug)]
pub(crate) struct Draft {
    /// Its columns stay empty until [`Draft::connect`] is called.
    trace: Trace,
    growing: Growing,
    scopes: Interner,
    edges: Vec<Edge>,
}

/// How to reorder the events of a draft.
#[derive(Debug)]
pub(crate) enum Order {
    /// Keep the order.
    Same,
    /// Move a few events. Each pair is `(new position, old position)`, sorted by new position.
    Moved(Vec<(u32, u32)>),
    /// Reorder all events. The list has the old position of every event, in the new order.
    New(Vec<u32>),
}

impl Draft {
    pub(crate) fn new() -> Self {
        let trace = Trace {
            sources: Vec::new(),
            shapes: Vec::new(),
            scopes: Scopes::default(),
            seen: OnceLock::new(),
            present: Present::default(),
            columns: Columns::default(),
            line_count: 0,
            lines: OnceLock::new(),
            has_terms: OnceLock::new(),
            next_terms: OnceLock::new(),
            endings: OnceLock::new(),
            tables: Tables::default(),
            labeling: Default::default(),
            tasks: OnceLock::new(),
            edges: Edges::default(),
            pairs: Pairs::default(),
            is_corrected: false,
            restarts: Vec::new(),
        };
        Draft { trace, growing: Growing::default(), scopes: Interner::default(), edges: Vec::new() }
    }

    /// The number of events appended so far.
    pub(crate) fn len(&self) -> usize {
        self.growing.len() + self.trace.len()
    }

    /// The events in the order in which they were appended. Valid after [`Draft::connect`].
    pub(crate) fn trace(&self) -> &Trace {
        &self.trace
    }

    /// The happens-before edges, sorted by taker and then by giver. Valid after [`Draft::connect`].
    pub(crate) fn edges(&self) -> &[Edge] {
        &self.edges
    }

    pub(crate) fn add_source(&mut self, source: Source) -> SourceId {
        self.trace.sources.push(source);
        SourceId::from_index(self.trace.sources.len() - 1)
    }

    /// Adds a shape and returns its row, or `None` if the limit on shapes is reached.
    pub(crate) fn add_shape(&mut self, source: SourceId, resolved: ResolvedShape) -> Option<u32> {
        let row = self.trace.shapes.len();
        (row < MAX_SHAPES).then(|| {
            let may_restore = resolved.shape.fields.iter().any(|field| *field.name == *"restored");
            self.trace.shapes.push(SourceShape { source, resolved, may_restore });
            row as u32
        })
    }

    /// The base scope that `context` describes. It has no term.
    pub(crate) fn base(&mut self, source: SourceId, context: &Context) -> u32 {
        let tables = &mut self.trace.tables;
        let test = id_of(context.test.as_ref()).map(|id| tables.tests.intern((), id));
        let cluster = id_of(context.cluster.as_ref()).map(|id| tables.clusters.intern((), id));
        let peer = id_of(context.peer.as_ref()).map(|id| tables.peers.intern(PeerScope { test, cluster }, id));
        let recorded_incarnation = match id_of(context.incarnation.as_ref()) {
            Some(Id::Number(number)) => Some(number),
            _ => None,
        };
        let incarnation = recorded_incarnation.unwrap_or(0);
        let says_incarnation = recorded_incarnation.is_some();
        let (task, term, line) = (None, None, None);
        self.scopes.root(Scope { source, test, cluster, peer, incarnation, says_incarnation, task, term, line })
    }

    /// The base scope that differs from `base` in its term alone.
    #[inline]
    pub(crate) fn with_term(&mut self, base: u32, term: Option<Term>) -> u32 {
        self.scopes.with_term(base, term)
    }

    /// The row of the scope with this `base`, and this `task` or else the context's.
    #[inline]
    pub(crate) fn scope(&mut self, base: u32, context: &Context, task: Option<u64>) -> u32 {
        let task = task.map(Id::Number).or_else(|| id_of(context.task.as_ref()));
        self.scopes.row(base, task, &mut self.trace.tables.tasks)
    }

    /// Reserves space for `bytes` bytes of event fields, to avoid copying them when the buffer grows.
    pub(crate) fn reserve(&mut self, bytes: usize) {
        self.growing.reserve(bytes);
    }

    /// Appends the range `events` of `part`, which all belong to `source` and `scope`. The caller must stay within
    /// [`Draft::remaining_capacity`].
    #[inline]
    pub(crate) fn append(&mut self, source: SourceId, part: &Part, events: Range<usize>, scope: u32) {
        self.trace.sources[source.index()].events += events.len() as u32;
        self.growing.append(part, events, scope);
    }

    /// How many more events fit before the ids run out.
    pub(crate) fn remaining_capacity(&self) -> usize {
        MAX_EVENTS - self.len()
    }

    /// Adds every object that the events refer to to the tables, and finds the happens-before edges between lines.
    ///
    /// `goes_on` is called periodically with the number of events processed. If it returns `false`, this function stops
    /// and returns `false`.
    pub(crate) fn connect(&mut self, goes_on: &mut dyn FnMut(usize) -> bool) -> bool {
        self.trace.columns = std::mem::take(&mut self.growing).finish();
        (self.trace.scopes, self.trace.line_count) = std::mem::take(&mut self.scopes).finish();
        self.trace.present = Present::new(&self.trace);
        // Move the tables out of the trace, so that they can be changed while its events are borrowed.
        let mut tables = std::mem::take(&mut self.trace.tables);
        let mut locks = Locks::new(std::mem::take(&mut tables.locks));
        let mut task_tables = Tables { tasks: std::mem::take(&mut tables.tasks), ..Tables::default() };
        let trace = &self.trace;
        let concerns: Vec<Concerns> = trace.shapes.iter().map(|shape| Concerns::of(&shape.resolved)).collect();
        let line_of = |id: EventId| trace.scopes.line(trace.columns.scope(id));
        let file_order = |id: EventId| {
            let source = trace.event(id).source();
            trace.source(source).header.one_writer.then_some(source.0)
        };
        let collect = |tables: &mut Tables, wanted: fn(Concerns) -> bool, goes_on: &mut dyn FnMut(usize) -> bool| {
            let mut signals = Collector::default();
            let take_in = |event| match End::of(event) {
                Some(end) => {
                    let message = tables.take_in_end(&event.head(), &end);

                    message.into_iter().for_each(|message| signals.take_in_end(event, message));
                }
                None => {
                    let body = event.body();
                    tables.take_in(&event.head(), &body);
                    signals.take_in(event, &body, tables);
                }
            };
            let done = walk(trace, |shape| wanted(concerns[shape]), goes_on, take_in);
            done.then(|| signals.finish(trace, line_of, file_order))
        };
        let stopped = AtomicBool::new(false);
        let runs = |_| !stopped.load(Ordering::Relaxed);
        // Locks, tasks and the rest have separate tables and edges, so each can have a thread.
        let of_locks = || {
            walk(trace, |shape| concerns[shape].locks, &mut { runs }, |event| locks.take_in(event))
                .then(|| locks.finish(line_of, file_order))
        };
        let of_tasks = || collect(&mut task_tables, |shape| shape.tasks, &mut { runs });
        let others = || {
            let others = collect(&mut tables, |shape| shape.others, goes_on);
            stopped.store(others.is_none(), Ordering::Relaxed);
            others
        };
        let done = parallel::both(of_locks, || parallel::both(of_tasks, others));
        let (Some((locks, mut edges)), (Some(of_tasks), Some(others))) = done else { return false };
        task_tables.tasks.name_handlers(&self.trace);
        self.trace.tables = Tables { locks, tasks: task_tables.tasks, ..tables };
        edges.extend(of_tasks);
        edges.extend(others);
        self.edges = in_order(edges);
        true
    }

    /// Sets the correction that converts the timestamps of `source` to the time of the run.
    pub(crate) fn correct(&mut self, source: SourceId, clock: Correction) {
        self.trace.sources[source.index()].clock = clock;
        self.trace.is_corrected |= !clock.is_none();
    }

    /// Puts the events into `order`, and builds the indexes over it. Also returns how many edges the order contradicts.
    pub(crate) fn finish(self, order: Order) -> (Trace, u64) {
        let Draft { mut trace, edges, .. } = self;
        let is_reordered = !matches!(&order, Order::Same) && !matches!(&order, Order::Moved(moved) if moved.is_empty());
        let place: Box<dyn Fn(EventId) -> EventId + Send> = match order {
            Order::Same => Box::new(|place| place),
            Order::Moved(moved) if moved.is_empty() => Box::new(|place| place),
            Order::Moved(moved) => {
                trace.columns = std::mem::take(&mut trace.columns).rearranged(&moved);
                let places: FxHashMap<u32, u32> = moved.into_iter().map(|(place, old)| (old, place)).collect();
                Box::new(move |old| places.get(&old.0).map_or(old, |place| EventId(*place)))
            }
            Order::New(order) => {
                trace.columns = std::mem::take(&mut trace.columns).in_order(&order);
                let mut places = vec![EventId(0); order.len()];
                order.iter().enumerate().for_each(|(place, old)| places[*old as usize] = EventId::from_index(place));
                Box::new(move |old| places[old.index()])
            }
        };
        let ((edges, contradicted), present) =
            parallel::both(|| Edges::new(edges, place), || is_reordered.then(|| Present::new(&trace)));
        (Trace { present: present.unwrap_or(trace.present), edges, ..trace }, contradicted)
    }
}

/// Calls `take_in` for each event of the `wanted` shapes, in order. Reports progress to `goes_on` periodically, and
/// returns `false` as soon as that does.
fn walk<'t>(
    trace: &'t Trace,
    wanted: impl Fn(usize) -> bool,
    goes_on: &mut dyn FnMut(usize) -> bool,
    mut take_in: impl FnMut(Event<'t>),
) -> bool {
    let mut next_report = 0;
    for event in EventsOf::new(trace, (0..trace.shapes.len()).map(wanted).collect()) {
        if event.id().index() >= next_report {
            if !goes_on(event.id().index()) {
                return false;
            }
            next_report = event.id().index() + BETWEEN_WORDS;
        }
        take_in(event);
    }
    true
}

/// Which passes of [`Draft::connect`] need the events of a shape. The other passes skip them without decoding.
#[derive(Clone, Copy)]
struct Concerns {
    /// The events refer to a lock, for example to acquire or release it.
    locks: bool,
    /// The events refer to a task, or begin, end or poll one.
    tasks: bool,
    /// The events refer to other objects, or create edges for another reason.
    others: bool,
}

impl Concerns {
    fn of(shape: &ResolvedShape) -> Concerns {
        let own = shape.kind.map_or(&[][..], Kind::fields);
        let own = own.iter().filter(|info| shape.shape.fields.iter().any(|field| *field.name == *info.name));
        let (mut locks, mut others) = (false, false);
        for field in own.filter(|field| matches!(field.ty, FieldType::Id | FieldType::Ids | FieldType::IdSets)) {
            // Only fields called `lock` hold lock ids.
            if field.name == "lock" { locks = true } else { others = true }
        }
        // For these kinds, the object is identified by the event's scope rather than by a field.
        use Kind::{PeerStart, TaskBegin, TaskEnd, TaskPoll, TestBegin};
        others |= matches!(shape.kind, Some(TaskBegin | TaskEnd | TaskPoll | TestBegin | PeerStart));
        let is_of_task = shape.kind.is_some_and(|kind| kind.name().starts_with("task."));
        Concerns { locks, tasks: others && is_of_task, others: others && !is_of_task }
    }
}

/// Converts a value of a context to an id, if it is an integer or a string.
fn id_of(value: Option<&Value>) -> Option<Id<'_>> {
    Id::from_value(match value? {
        Value::U64(number) => ValueRef::U64(*number),
        Value::I64(number) => ValueRef::I64(*number),
        Value::Text(text) => ValueRef::Text(text),
        _ => return None,
    })
}
