//! The macro that declares a table, the common columns, and the conversion of values to cells.

use std::io::{self, Write};

use peerscope_format::value::{Id, Term};
use peerscope_trace::model::{Event, EventId, PeerId, Scope, TaskId, Trace};
use serde::Serialize;

use super::{Cell, Column, Sink};

/// Declares a table: its rows, each row's [`Head`], and each column's name, type, documentation and value.
macro_rules! table {
    (
        $(#[doc = $doc:literal])+
        $constant:ident = $name:literal, |$input:ident, $trace:ident| for $row:pat in $rows:expr, head $head:expr;
        $($columns:tt)+
    ) => {
        pub(super) const $constant: $crate::tables::Table = {
            use $crate::tables::declare::{COMMON, Head, columns, put_column, with_common};
            const OWN: &[$crate::tables::Column] = columns!($($columns)+);
            $crate::tables::Table {
                name: $name,
                doc: concat!($($doc),+).trim_ascii(),
                columns: &with_common::<{ COMMON.len() + OWN.len() }>(OWN),
                scan: |$input, indexes, out| {
                    let $trace = $input.facts.trace();
                    for $row in $rows {
                        let head = Head::from($head);
                        if !($input.keeps)(head.event.id()) {
                            continue;
                        }
                        for index in indexes {
                            match index.checked_sub(COMMON.len()) {
                                Some(own) => put_column!(own, out, $($columns)+),
                                None => head.put(*index, out),
                            }
                        }
                        out.end_row()?;
                    }
                    Ok(())
                },
            }
        };
    };
}

macro_rules! columns {
    ($($(#[doc = $doc:literal])+ $name:ident: $ty:ident = $value:expr,)+) => {
        &[$($crate::tables::Column {
            name: stringify!($name),
            doc: concat!($($doc),+).trim_ascii(),
            ty: $crate::tables::Type::$ty,
        }),+]
    };
}

/// Evaluates only the column at `$index`.
macro_rules! put_column {
    ($index:ident, $out:ident, $($(#[doc = $doc:literal])+ $name:ident: $ty:ident = $value:expr,)+) => {{
        #[allow(non_camel_case_types, clippy::enum_variant_names)]
        enum Name { $($name),+ }
        const NAMES: &[Name] = &[$(Name::$name),+];
        match NAMES[$index] {
            $(Name::$name => $crate::tables::declare::ToCell::put($value, $out),)+
        }
    }};
}

pub(super) use {columns, put_column, table};

/// The source of a row's common columns.
pub(super) struct Head<'t> {
    pub(super) event: Event<'t>,
    /// The event's own scope, unless the row is about another peer or task.
    pub(super) scope: Scope,
}

impl<'t> From<Event<'t>> for Head<'t> {
    fn from(event: Event<'t>) -> Self {
        Head { event, scope: event.head() }
    }
}

impl<'t> Head<'t> {
    pub(super) fn with(event: Event<'t>, change: impl FnOnce(&mut Scope)) -> Self {
        let mut head = Head::from(event);
        change(&mut head.scope);
        head
    }
}

macro_rules! common {
    (|$event:ident, $scope:ident| $($columns:tt)+) => {
        pub(super) const COMMON: &[Column] = columns!($($columns)+);

        impl Head<'_> {
            pub(super) fn put(&self, index: usize, out: &mut Output<'_>) {
                let ($event, $scope) = (self.event, &self.scope);
                put_column!(index, out, $($columns)+)
            }
        }
    };
}

common! { |event, scope|
    /// The row's event, numbered as in reports and in `peerscope log`
    event: Event = event.id(),
    /// The time of that event since the start of the run
    ts_ns: Nanos = event.ts(),
    /// The test's name
    test: Text = scope.test.map(|test| event.trace().tests().label(test)),
    /// The consensus group
    cluster: Text = scope.cluster.map(|cluster| event.trace().clusters().id(cluster)),
    /// The peer's id, unique within `test` and `cluster`
    peer: Text = scope.peer,
    /// How often the peer has restarted
    incarnation: Int = scope.peer.map(|_| scope.incarnation),
    /// The peer's current term
    term: Int = scope.term,
    /// The trace file, numbered from 0 within the run
    process: Int = u64::from(scope.source.0),
    /// The task's id, unique within `process`
    task: Text = scope.task,
    /// The source location, as `file:line`
    src: Text = event.src(),
}

pub(super) const fn with_common<const N: usize>(own: &[Column]) -> [Column; N] {
    let mut all = [COMMON[0]; N];
    let (first, rest) = all.split_at_mut(COMMON.len());
    first.copy_from_slice(COMMON);
    rest.copy_from_slice(own);
    all
}

/// The nanoseconds between two events, or 0 if their clocks contradict their order.
pub(super) fn elapsed(trace: &Trace, begin: impl Into<Option<EventId>>, end: Option<EventId>) -> Option<u64> {
    Some(trace.event(end?).ts().saturating_sub(trace.event(begin.into()?).ts()))
}

/// As [`elapsed`], for a state that cannot outlast its process. It is measured to when that was last seen.
pub(super) fn lasted(trace: &Trace, begin: EventId, end: Option<EventId>) -> Option<u64> {
    match trace.endings().cutting(trace, begin, end) {
        Some(ending) => Some(ending.ns.saturating_sub(trace.event(begin).ts())),
        None => elapsed(trace, begin, end),
    }
}

/// Says how the process ended, if that is what ended the state.
pub(super) fn cut_by(trace: &Trace, begin: EventId, end: Option<EventId>) -> Option<&'static str> {
    let ending = trace.endings().cutting(trace, begin, end)?;
    Some(if ending.is_exact { "exit" } else { "last-seen" })
}

/// Feeds a sink, and formats numeric ids and JSON in one reused buffer.
pub(super) struct Output<'a> {
    trace: &'a Trace,
    sink: &'a mut dyn Sink,
    position: usize,
    buffer: Vec<u8>,
}

impl<'a> Output<'a> {
    pub(super) fn new(trace: &'a Trace, sink: &'a mut dyn Sink) -> Self {
        Output { trace, sink, position: 0, buffer: Vec::new() }
    }

    fn cell(&mut self, cell: Cell<'_>) {
        self.sink.cell(self.position, cell);
        self.position += 1;
    }

    fn formatted(&mut self, write: impl FnOnce(&mut Vec<u8>) -> io::Result<()>) {
        let mut buffer = std::mem::take(&mut self.buffer);
        buffer.clear();
        write(&mut buffer).ok().and_then(|()| str::from_utf8(&buffer).ok()).put(self);
        self.buffer = buffer;
    }

    pub(super) fn end_row(&mut self) -> io::Result<()> {
        self.position = 0;
        self.sink.end_row()
    }
}

/// A value that a column can have.
pub(super) trait ToCell {
    fn put(self, out: &mut Output<'_>);
}

impl<T: ToCell> ToCell for Option<T> {
    fn put(self, out: &mut Output<'_>) {
        match self {
            Some(value) => value.put(out),
            None => out.cell(Cell::Null),
        }
    }
}

/// The value of a JSON column.
pub(super) struct Json<T>(pub(super) T);

impl<T: Serialize> ToCell for Json<T> {
    fn put(self, out: &mut Output<'_>) {
        out.formatted(|buffer| {
            peerscope_report::report::write_json(buffer, &self.0).map(|()| buffer.truncate(buffer.len() - 1))
        });
    }
}

macro_rules! to_cell {
    (|$value:ident, $out:ident| $($ty:ty => $put:expr,)+) => {
        $(impl ToCell for $ty {
            fn put(self, $out: &mut Output<'_>) {
                let $value = self;
                $put
            }
        })+
    };
}

to_cell! { |value, out|
    bool => out.cell(Cell::Bool(value)),
    &str => out.cell(Cell::Text(value)),
    u64 => out.cell(Cell::Int(value.try_into().unwrap_or(i64::MAX))),
    usize => (value as u64).put(out),
    Term => value.0.put(out),
    EventId => u64::from(value.0).put(out),
    PeerId => out.trace.peers().id(value).put(out),
    TaskId => out.trace.tasks().id(value).put(out),
    peerscope_format::value::ValueRef<'_> => out.formatted(|buffer| write!(buffer, "{value}")),
    Id<'_> => match value {
        Id::Text(text) => text.put(out),
        number => out.formatted(|buffer| write!(buffer, "{number}")),
    },
}
