//! [`Event`], a cheap handle to one event of a trace.
//!
//! A trace stores its events in columns, not as structs. The accessors of the handle read the time, task, kind and
//! other fields from those columns on demand.

use peerscope_format::shape::Record;
use peerscope_format::value::{FromValue, Term};
use peerscope_format::vocabulary::{Body, Common, Kind, PeerStart, Typed};

use super::{ClusterId, EventId, LineId, PeerId, Scope, SourceId, SourceShape, TaskId, TestId, Trace};

/// A view of one event, as cheap to copy as a reference. Its fields are decoded on demand by [`Event::body`].
#[derive(Clone, Copy)]
pub struct Event<'t> {
    trace: &'t Trace,
    id: EventId,
    /// Rows of its scope and its shape.
    scope: u32,
    shape: u32,
}

impl<'t> Event<'t> {
    #[inline]
    pub(super) fn new(trace: &'t Trace, id: EventId) -> Self {
        let (scope, shape) = trace.columns.scope_and_shape(id);
        Event { trace, id, scope, shape }
    }

    /// The view of an event with this scope and this shape.
    #[inline]
    pub(super) fn read(trace: &'t Trace, id: EventId, scope: u32, shape: u32) -> Self {
        Event { trace, id, scope, shape }
    }

    /// The row of its scope in [`Trace::scopes`].
    #[inline(always)]
    pub fn scope_row(self) -> u32 {
        self.scope
    }

    /// The row of its shape in `Trace::shapes`.
    #[inline(always)]
    pub fn shape_row(self) -> u32 {
        self.shape
    }

    #[inline(always)]
    fn shape(self) -> &'t SourceShape {
        &self.trace.shapes[self.shape_row() as usize]
    }

    /// Returns the event's position in the trace.
    #[inline]
    pub fn id(self) -> EventId {
        self.id
    }

    /// The trace that it belongs to.
    #[inline]
    pub fn trace(self) -> &'t Trace {
        self.trace
    }

    /// Returns the time in ns since the start of the run. The clocks of different machines are aligned first, which is
    /// approximate. To order events, compare their [`EventId`]s, not their times.
    #[inline]
    pub fn ts(self) -> u64 {
        let ns = self.trace.columns.ts(self.id);
        if self.trace.is_corrected { self.trace.source(self.source()).clock.apply(ns) } else { ns }
    }

    /// Returns the time as recorded, in ns since the start of the event's file.
    #[inline]
    pub fn own_ts(self) -> u64 {
        self.trace.columns.ts(self.id).saturating_sub(self.trace.source(self.source()).begin_ns)
    }

    /// Its file, test, peer, task and term. The first call builds a table of all scopes, at least one per task; [`Event::head`] does not.
    #[inline]
    pub fn scope(self) -> &'t Scope {
        &self.trace.scopes.expanded()[self.scope_row() as usize]
    }

    /// As [`Event::scope`], by value.
    #[inline]
    pub fn head(self) -> Scope {
        self.trace.scopes.get(self.scope_row())
    }

    /// The index of its scope in [`Trace::base_scopes`].
    #[inline(always)]
    pub fn base_index(self) -> usize {
        self.trace.scopes.base_index(self.scope_row())
    }

    #[inline(always)]
    fn base(self) -> &'t Scope {
        self.trace.scopes.base(self.scope_row())
    }

    /// The file that it comes from.
    #[inline]
    pub fn source(self) -> SourceId {
        self.base().source
    }

    /// The test that it belongs to.
    #[inline]
    pub fn test(self) -> Option<TestId> {
        self.base().test
    }

    /// The consensus group that it belongs to.
    #[inline]
    pub fn cluster(self) -> Option<ClusterId> {
        self.base().cluster
    }

    /// The peer that recorded it.
    #[inline]
    pub fn peer(self) -> Option<PeerId> {
        self.base().peer
    }

    /// The incarnation of that peer, starting at 0, which is also the default.
    #[inline]
    pub fn incarnation(self) -> u64 {
        self.base().incarnation
    }

    /// The peer's current term at this moment, where known.
    #[inline]
    pub fn term(self) -> Option<Term> {
        self.base().term
    }

    /// The term that a line of an imported log shows, or else the last one that a line of its peer has shown.
    #[inline]
    pub fn guessed_term(self) -> Option<Term> {
        self.field("guessed_term")
    }

    /// The task that recorded it.
    #[inline(always)]
    pub fn task(self) -> Option<TaskId> {
        self.trace.scopes.task(self.scope_row())
    }

    /// The line (sequence of events in program order) that it belongs to.
    #[inline(always)]
    pub fn line(self) -> Option<LineId> {
        self.trace.scopes.line(self.scope_row())
    }

    /// Its kind, or `None` for a custom or unknown kind.
    #[inline(always)]
    pub fn kind(self) -> Option<Kind> {
        self.shape().resolved.kind
    }

    /// The name of its kind, including custom and unknown kinds.
    #[inline]
    pub fn kind_name(self) -> &'t str {
        &self.shape().resolved.shape.kind
    }

    /// Whether its kind is the user's own: `topic.name`, outside the standard families such as `rpc.`.
    pub fn has_own_kind(self) -> bool {
        let name = self.kind_name();
        let Some(dot) = name.find('.') else { return false };
        !Kind::ALL.iter().any(|kind| kind.name().starts_with(&name[..=dot]))
    }

    /// All its fields, as they were written.
    #[inline(always)]
    pub fn record(self) -> Record<'t> {
        let shape = self.shape();
        let strings = &self.trace.sources[shape.source.0 as usize].strings;
        Record::new(&shape.resolved, self.trace.columns.values_of(self.id), strings)
    }

    /// Whether a simulator has logged this for the search: a choice, an arrival, an access, or the overtaking of a task.
    #[inline]
    pub fn is_search_note(self) -> bool {
        self.is_note(&["choice", "arrival", "overtake", "access"])
    }

    /// A line of the program can have the same topic, but has another level.
    fn is_note(self, topics: &[&str]) -> bool {
        self.kind() == Some(Kind::Log)
            && self.topic().is_some_and(|topic| topics.contains(&topic))
            && matches!(self.level(), None | Some("trace"))
    }

    /// Whether only a run with a plan has this event: a note, an injection, or a use of the clock. A scenario
    /// also notes where a node handles each request.
    pub fn is_of_search(self) -> bool {
        match self.kind() {
            Some(Kind::Fault) => self.field::<u64>("rule").is_some(),
            Some(Kind::Log) => self.is_search_note() || self.is_note(&["clock", "node-handler"]),
            _ => false,
        }
    }

    /// Whether a Go program printed this. The notes of the Go runtime have topics of their own.
    pub fn is_printed(self) -> bool {
        self.kind() == Some(Kind::Log) && matches!(self.record().common(Common::Topic), None | Some("test"))
    }

    /// The field `name`, if it is present and has type `T`: `event.field::<u64>("txn")`. Works for custom kinds too.
    #[inline]
    pub fn field<T: FromValue<'t>>(self, name: &str) -> Option<T> {
        T::from_value(self.record().field(name)?)
    }

    /// Decodes the fields of its kind. The result is not cached.
    #[inline]
    pub fn body(self) -> Body<'t> {
        self.record().body()
    }

    /// Decodes the fields if the event has this kind: `event.typed::<LockAcquire>()`. Much faster than [`Event::body`] in a
    /// scan.
    #[inline]
    pub fn typed<T: Typed<'t>>(self) -> Option<T> {
        if self.kind() == Some(T::KIND) { self.record().typed() } else { None }
    }

    #[inline]
    fn common(self, common: Common) -> Option<&'t str> {
        if self.shape().resolved.has_common(common) { self.record().common(common) } else { None }
    }

    /// The source location that recorded it, as `file:line`.
    #[inline]
    pub fn src(self) -> Option<&'t str> {
        self.common(Common::Src)
    }

    /// Its level: `error`, `warn`, `info`, `debug` or `trace`.
    #[inline]
    pub fn level(self) -> Option<&'t str> {
        self.common(Common::Level)
    }

    /// Its topic, which defaults to that of its kind.
    #[inline]
    pub fn topic(self) -> Option<&'t str> {
        self.common(Common::Topic).or_else(|| self.kind().map(Kind::topic))
    }

    /// The lines in the setters and wrappers that [`Self::src`] called, outermost first.
    pub fn via(self) -> Vec<&'t str> {
        let Some(peerscope_format::value::ValueRef::List(lines)) = self.field("via") else { return Vec::new() };
        lines.iter().filter_map(FromValue::from_value).take(8).collect()
    }

    /// Simulated time in ns, under a simulator.
    pub fn sim(self) -> Option<u64> {
        self.record().common(Common::Sim).or_else(|| self.trace.columns.simulated(self.id))
    }

    /// For a `peer.start`: `fresh`, `restarted` or `attached`.
    ///
    /// A recorder calls the first start in each process `fresh`. It is `restarted` here if the peer goes on to restore
    /// the state of an earlier process.
    pub fn how_started(self) -> Option<&'t str> {
        let recorded = self.typed::<PeerStart<'_>>()?.how?;
        let is_restart = recorded == "fresh" && self.trace.restarts.binary_search(&self.id).is_ok();
        Some(if is_restart { "restarted" } else { recorded })
    }

    /// Whether it describes state restored from disk after a restart, rather than a new operation.
    #[inline]
    pub fn restored(self) -> bool {
        self.shape().may_restore && self.is_marked_restored()
    }

    #[cold]
    fn is_marked_restored(self) -> bool {
        self.record().common(Common::Restored).unwrap_or(false)
    }
}

impl std::fmt::Debug for Event<'_> {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "#{} {}", self.id.0, self.kind_name())?;
        self.record().fields().try_for_each(|(name, _, value)| write!(out, " {name}={value}"))
    }
}
