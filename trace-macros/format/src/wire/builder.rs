//! Builds a native trace in memory, one event at a time, for importers, converters and tests.
//!
//! Unlike the recorder, it has a single writer, and it stores the events in the order of the calls.

use std::collections::HashMap;
use std::mem::take;

use super::{
    CHUNK_HEAD, Context, Corrupt, Definition, EventChunk, FIRST_SHAPE, Image, Tables, Tick, put_context, put_head,
    put_simulated, put_task,
};
use crate::header::TraceHeader;
use crate::shape::{Encoding, Field, Shape};
use crate::table::Strings;
use crate::value::{MAX_DEPTH, Term, Value};
use crate::varint::put_u64;

/// The payload size at which a chunk is closed. With its header and that of its last record, it then fits in 1 MiB.
const CHUNK_PAYLOAD: usize = (1 << 20) - CHUNK_HEAD - 64;
/// A context per task makes the records of a thread pool shorter, but costs every reader a definition per task.
const MAX_TASK_CONTEXTS: usize = 1024;
/// The maximum size of a record, in bytes. A larger one fits in no chunk.
const MAX_RECORD: usize = 8 << 20;

/// The envelope of an event: its time, owner and term.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct EventHead {
    /// The time, in ns since the trace's start.
    pub ts: u64,
    /// The test, peer and task that it belongs to.
    pub context: Context,
    /// The peer's current term.
    pub term: Option<Term>,
}

/// Builds an [`Image`] whose ticks are nanoseconds.
pub struct ImageBuilder {
    image: Image,
    texts: HashMap<Box<str>, u32>,
    shapes: HashMap<Shape, u32>,
    /// The same ids, by a key that an event can write without allocating a [`Shape`].
    event_shapes: HashMap<Box<[u8]>, u32>,
    contexts: HashMap<Box<[u8]>, u32>,
    /// Reused buffers, for the key of a lookup and for the values of an event.
    key: Vec<u8>,
    values: Vec<u8>,
    payload: Vec<u8>,
    base_ticks: u64,
    now: u64,
    current: Option<(u32, Option<u64>, Option<Term>)>,
    simulated: Option<u64>,
    /// The simulated time that was last written to the current chunk.
    written_simulated: Option<u64>,
}

impl ImageBuilder {
    /// Begins a trace.
    pub fn new(header: TraceHeader) -> Self {
        let mut tables = Tables::default();
        tables.meta.clone_from(&header.meta);
        ImageBuilder {
            image: Image { header, tick: Tick::Nanosecond, tables, chunks: Vec::new(), lost_events: 0, lost_bytes: 0 },
            texts: HashMap::new(),
            shapes: HashMap::new(),
            event_shapes: HashMap::new(),
            contexts: HashMap::new(),
            key: Vec::new(),
            values: Vec::new(),
            payload: Vec::new(),
            base_ticks: 0,
            now: 0,
            current: None,
            simulated: None,
            written_simulated: None,
        }
    }

    /// Begins a trace with the string table of another, so that [`Self::push`] accepts the encoded values of that one.
    #[doc(hidden)]
    pub fn with_strings(header: TraceHeader, strings: Strings) -> Self {
        let mut builder = ImageBuilder::new(header);
        builder.image.tables.strings = strings;
        builder
    }

    /// The id of `text` in the string table.
    pub fn text(&mut self, text: &str) -> u32 {
        if let Some(&id) = self.texts.get(text) {
            return id;
        }
        let id = self.new_text(text);
        self.texts.insert(text.into(), id);
        id
    }

    /// Appends `text` to the string table, for a caller that looks it up itself.
    pub(crate) fn new_text(&mut self, text: &str) -> u32 {
        let id = self.image.tables.strings.len() as u32;
        self.define(Definition::Text(id, text.into()));
        id
    }

    /// The id of `shape`.
    pub fn shape(&mut self, shape: &Shape) -> u32 {
        if let Some(&id) = self.shapes.get(shape) {
            return id;
        }
        let id = self.shapes.len() as u32 + FIRST_SHAPE;
        self.shapes.insert(shape.clone(), id);
        self.define(Definition::Shape(id, shape.clone()));
        id
    }

    /// The id of `context`.
    pub fn context(&mut self, context: &Context) -> u32 {
        self.key.clear();
        let Context { test, cluster, peer, incarnation, task } = context;
        for value in [test, cluster, peer, incarnation, task] {
            value.as_ref().unwrap_or(&Value::Null).encode(&mut self.key);
        }
        if let Some(&id) = self.contexts.get(&self.key[..]) {
            return id;
        }
        let id = self.contexts.len() as u32;
        self.contexts.insert(self.key[..].into(), id);
        self.define(Definition::Context(id, context.clone()));
        id
    }

    /// The context id and task for [`Self::push_as`]. Once there are many contexts, numbered tasks share that of their
    /// peer.
    pub fn writer(&mut self, context: &Context) -> (u32, Option<u64>) {
        match context.task {
            Some(Value::U64(task)) if self.contexts.len() >= MAX_TASK_CONTEXTS => {
                (self.context(&Context { task: None, ..context.clone() }), Some(task))
            }
            _ => (self.context(context), None),
        }
    }

    /// Sets the simulated time, in ns, for the following events.
    pub fn simulated(&mut self, simulated: Option<u64>) {
        self.simulated = simulated;
    }

    fn define(&mut self, definition: Definition) {
        let defined = self.image.tables.define(definition, usize::MAX);
        debug_assert_eq!(defined, Ok(()), "ids count up from the first");
    }

    /// Appends an event whose `values` are already encoded for `shape`. Times never decrease in a file, so a `ts`
    /// before the previous event's is raised to that time. Returns whether that happened.
    ///
    /// # Errors
    /// If the event is too large for any chunk.
    pub fn push(
        &mut self,
        ts: u64,
        context: u32,
        term: Option<Term>,
        shape: u32,
        values: &[u8],
    ) -> Result<bool, Corrupt> {
        self.push_as(ts, (context, None), term, shape, values)
    }

    /// As [`Self::push`], for the result of [`Self::writer`].
    ///
    /// # Errors
    /// If the event is too large for any chunk.
    pub fn push_as(
        &mut self,
        ts: u64,
        (context, task): (u32, Option<u64>),
        term: Option<Term>,
        shape: u32,
        values: &[u8],
    ) -> Result<bool, Corrupt> {
        if values.len() > MAX_RECORD {
            return Err(Corrupt("an event is larger than 8 MiB"));
        }
        if self.payload.len() + values.len() > CHUNK_PAYLOAD {
            self.close_chunk();
        }
        if self.current != Some((context, task, term)) {
            put_context(&mut self.payload, context, term);
            if let Some(task) = task {
                put_task(&mut self.payload, task);
            }
            self.current = Some((context, task, term));
        }
        if self.written_simulated != self.simulated {
            put_simulated(&mut self.payload, self.simulated);
            self.written_simulated = self.simulated;
        }
        let backwards = ts < self.now;
        put_head(&mut self.payload, shape, ts.saturating_sub(self.now));
        self.payload.extend_from_slice(values);
        self.now = self.now.max(ts);
        Ok(backwards)
    }

    /// Appends an event with the given fields, each written with its own type.
    ///
    /// # Errors
    /// If the event is too large for any chunk, or nested more deeply than a reader would follow.
    pub fn event(&mut self, head: &EventHead, kind: &str, fields: &[(&str, Value)]) -> Result<bool, Corrupt> {
        if fields.iter().any(|(_, value)| value.depth() > MAX_DEPTH) {
            return Err(Corrupt("values are nested too deeply"));
        }
        self.unchecked_event(head, kind, fields)
    }

    /// As [`Self::event`], for values that a reader has already accepted.
    pub(crate) fn unchecked_event(
        &mut self,
        head: &EventHead,
        kind: &str,
        fields: &[(&str, Value)],
    ) -> Result<bool, Corrupt> {
        let (mut key, mut values) = (take(&mut self.key), take(&mut self.values));
        key.clear();
        values.clear();
        put_name(&mut key, kind);
        for (name, value) in fields {
            let number = self.as_number(value);
            match number {
                Some((_, number)) => put_u64(&mut values, number),
                None => value.encode(&mut values),
            }
            put_name(&mut key, name);
            key.push(match number {
                None => 0,
                Some((Encoding::U64, _)) => 1,
                Some(_) => 2,
            });
        }
        let shape = self.event_shape(&key, kind, fields);
        self.key = key;
        let writer = self.writer(&head.context);
        let result = self.push_as(head.ts, writer, head.term, shape, &values);
        self.values = values;
        result
    }

    /// The encoding of a value that is stored as a bare number, and that number.
    fn as_number(&self, value: &Value) -> Option<(Encoding, u64)> {
        match value {
            Value::U64(number) => Some((Encoding::U64, *number)),
            Value::Text(text) => self.texts.get(text.as_str()).map(|id| (Encoding::TextRef, u64::from(*id))),
            _ => None,
        }
    }

    /// The id of an event's shape. `key` holds its kind, and the name and the encoding of each field.
    fn event_shape(&mut self, key: &[u8], kind: &str, fields: &[(&str, Value)]) -> u32 {
        if let Some(&id) = self.event_shapes.get(key) {
            return id;
        }
        let field = |(name, value): &(&str, Value)| Field {
            name: (*name).into(),
            encoding: self.as_number(value).map_or(Encoding::Any, |(encoding, _)| encoding),
        };
        let id = self.shape(&Shape { kind: kind.into(), fields: fields.iter().map(field).collect() });
        self.event_shapes.insert(key.into(), id);
        id
    }

    fn close_chunk(&mut self) {
        if !self.payload.is_empty() {
            let payload = take(&mut self.payload).into();
            self.image.chunks.push(EventChunk { offset: 0, base_ticks: self.base_ticks, payload });
        }
        self.base_ticks = self.now;
        self.current = None;
        self.written_simulated = None;
    }

    /// Ends the trace.
    pub fn finish(mut self) -> Image {
        self.close_chunk();
        self.image
    }
}

fn put_name(key: &mut Vec<u8>, name: &str) {
    put_u64(key, name.len() as u64);
    key.extend_from_slice(name.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_share_a_shape_only_if_their_names_and_encodings_are_equal() {
        let mut builder = ImageBuilder::new(TraceHeader::default());
        builder.text("in the table");
        let events = [
            ("a", "bc", Value::U64(1)),
            ("a", "bc", Value::U64(2)),
            ("ab", "c", Value::U64(1)),
            ("a", "bc", "in the table".into()),
            ("a", "bc", "not in it".into()),
            ("a", "bc", Value::Null),
        ];
        let shapes = events.map(|(kind, name, value)| {
            builder.event(&EventHead::default(), kind, &[(name, value)]).unwrap();
            builder.shapes.len()
        });
        assert_eq!(shapes, [1, 1, 2, 3, 4, 4]);
    }
}
