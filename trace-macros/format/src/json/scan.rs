//! Parses one line of a JSON Lines trace into a reusable [`Line`].
//!
//! The parser writes each value straight into buffers, in the native binary encoding. It builds no tree of values and,
//! once the buffers have grown, allocates nothing per event.

use std::fmt;
use std::ops::Range;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

use super::nested::{Any, put_id};
use super::plain;
use crate::shape::Encoding;
use crate::value::{FromValue, Id, Value, ValueRef, put_text};
use crate::varint::{Cursor, put_u64, zigzag};
use crate::wire::Strings;

/// All keys of an object, with their values.
pub(super) type Fields = Vec<(String, Value)>;

/// The type of a JSON value. It is detailed enough that a field's binary encoding follows from it, the event kind and
/// the field's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Raw {
    Null = 1,
    Bool,
    U64,
    /// A number beyond the largest `i64`.
    BigU64,
    I64,
    F64,
    Text,
    /// A string that spells a non-negative numeric id.
    NumberText,
    /// A string that spells a negative numeric id.
    NegativeText,
    List,
    Map,
}

impl Raw {
    /// All variants, in order. Their discriminants start at 1.
    const ALL: [Raw; 11] = {
        use Raw::{BigU64, Bool, F64, I64, List, Map, NegativeText, Null, NumberText, Text, U64};
        [Null, Bool, U64, BigU64, I64, F64, Text, NumberText, NegativeText, List, Map]
    };

    /// How a scanned value of this type is stored.
    pub(super) fn encoding(self) -> Encoding {
        match self {
            Raw::U64 | Raw::BigU64 => Encoding::U64,
            Raw::I64 => Encoding::I64,
            Raw::Null => Encoding::Const([0].into()),
            Raw::Bool => Encoding::Bool,
            Raw::F64 => Encoding::F64,
            Raw::Text | Raw::NumberText | Raw::NegativeText => Encoding::Text,
            Raw::List | Raw::Map => Encoding::Any,
        }
    }
}

/// The keys that make up a context, in the order of the native format.
const CONTEXT: [&str; 5] = ["test", "cluster", "peer", "inc", "task"];
const INCARNATION: usize = 3;

/// A scanned event.
#[derive(Default)]
pub(super) struct Line {
    /// The timestamp.
    pub(super) ts: Option<u64>,
    /// The peer's current term.
    pub(super) term: Option<u64>,
    kind: Option<Range<usize>>,
    context: [Range<usize>; 5],
    head: Vec<u8>,
    signature: Vec<u8>,
    values: Vec<u8>,
    ends: Vec<usize>,
}

impl Line {
    /// Scans `text`, which must be one object.
    pub(super) fn scan(&mut self, text: &str) -> Result<(), serde_json::Error> {
        self.clear();
        if plain::scan(text, self).is_none() {
            self.clear();
            self.parse(text)?;
        }
        self.seal();
        Ok(())
    }

    pub(super) fn seal(&mut self) {
        if let Some(kind) = self.kind.clone() {
            self.signature.push(0);
            self.signature.extend_from_slice(&self.head[kind]);
        }
    }

    /// The scanned object as owned values.
    pub(super) fn to_fields(&self) -> Fields {
        let strings = Strings::default();
        let decode =
            |encoding: Encoding, bytes| Some(encoding.decode(&mut Cursor::new(bytes), &strings).ok()?.to_value());
        let head = [
            ("ts", self.ts.map(Value::U64)),
            ("term", self.term.map(Value::U64)),
            ("kind", self.kind().map(Value::from)),
        ];
        let context = self.context.iter().map(|range| decode(Encoding::Any, &self.head[range.clone()]));
        let own = self.fields().enumerate().map(|(at, (name, raw))| (name, decode(raw.encoding(), self.value(at))));
        let all = own.chain(head).chain(CONTEXT.into_iter().zip(context));
        all.filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }

    /// Replaces the content, as if an object with `fields` had been scanned.
    pub(super) fn set_fields(&mut self, fields: &Fields) {
        self.clear();
        for (name, value) in fields {
            let key = self.key(name);
            match value {
                Value::Null => self.scalar(key, ValueRef::Null),
                Value::Bool(flag) => self.scalar(key, ValueRef::Bool(*flag)),
                Value::U64(number) => self.scalar(key, ValueRef::U64(*number)),
                Value::I64(number) => self.scalar(key, ValueRef::I64(*number)),
                Value::F64(number) => self.scalar(key, ValueRef::F64(*number)),
                Value::Text(text) => self.scalar(key, ValueRef::Text(text)),
                Value::List(_) | Value::Map(_) => self.nested(key, |out| value.encode(out)),
            }
        }
        self.seal();
    }

    /// The encoded value of the field at position `at`.
    #[inline]
    pub(super) fn value(&self, at: usize) -> &[u8] {
        &self.values[at.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[at]]
    }

    pub(super) fn has_test(&self) -> bool {
        !self.context[0].is_empty()
    }

    pub(super) fn has_peer(&self) -> bool {
        !self.context[2].is_empty()
    }

    /// A key for the peer's incarnation.
    pub(super) fn incarnation(&self) -> Vec<u8> {
        let parts = self.context[..=INCARNATION].iter();
        parts.flat_map(|range| self.head[range.clone()].iter().copied().chain([0])).collect()
    }

    pub(super) fn clear(&mut self) {
        (self.ts, self.term, self.kind) = (None, None, None);
        self.context = Default::default();
        self.head.clear();
        self.signature.clear();
        self.values.clear();
        self.ends.clear();
    }

    /// Reads any object, with all that JSON allows, into an empty line.
    pub(super) fn parse(&mut self, text: &str) -> Result<(), serde_json::Error> {
        let mut parser = serde_json::Deserializer::from_str(text);
        parser.deserialize_map(Event(self))?;
        parser.end()
    }

    /// The kind's name.
    pub(super) fn kind(&self) -> Option<&str> {
        std::str::from_utf8(&self.head[self.kind.clone()?]).ok()
    }

    /// Returns everything that determines the event's shape: the names and types of its fields, and its kind.
    pub(super) fn signature(&self) -> &[u8] {
        &self.signature
    }

    /// The names and types of the fields.
    pub(super) fn fields(&self) -> impl Iterator<Item = (&str, Raw)> {
        let mut cursor = Cursor::new(&self.signature);
        std::iter::from_fn(move || {
            let raw = *Raw::ALL.get(usize::from(cursor.byte().ok()?).checked_sub(1)?)?;
            Some((cursor.text().ok()?, raw))
        })
    }

    /// Returns the encoded values of all fields, and the end offset of each.
    pub(super) fn values(&self) -> (&[u8], &[usize]) {
        (&self.values, &self.ends)
    }

    /// Writes the test, cluster, peer, incarnation and task in the native encoding. Null means unknown.
    pub(super) fn context(&self, out: &mut Vec<u8>) {
        out.clear();
        for range in &self.context {
            match self.head.get(range.clone()) {
                Some([]) | None => out.push(0),
                Some(bytes) => out.extend_from_slice(bytes),
            }
        }
    }

    /// Classifies a key of the event. For an ordinary field, it also starts the field.
    #[inline(always)]
    pub(super) fn key(&mut self, name: &str) -> Key {
        match name {
            "ts" => Key::Ts,
            "kind" => Key::Kind,
            "term" => Key::Term,
            "test" => Key::Context(0),
            "cluster" => Key::Context(1),
            "peer" => Key::Context(2),
            "inc" => Key::Context(INCARNATION),
            "task" => Key::Context(4),
            _ => Key::Field(self.name(name)),
        }
    }

    /// Starts a field, and returns the position in the signature where its type must be written.
    #[inline(always)]
    fn name(&mut self, name: &str) -> usize {
        let at = self.signature.len();
        self.signature.push(0);
        put_text(&mut self.signature, name);
        at
    }

    /// Returns the position where the field's type must be written. An envelope field of the wrong type becomes an
    /// ordinary field.
    #[inline(always)]
    fn field(&mut self, key: Key) -> usize {
        match key {
            Key::Field(at) => at,
            Key::Ts => self.name("ts"),
            Key::Term => self.name("term"),
            Key::Kind => self.name("kind"),
            Key::Context(place) => self.name(CONTEXT[place]),
        }
    }

    #[inline(always)]
    fn end(&mut self, at: usize, raw: Raw) {
        self.signature[at] = raw as u8;
        self.ends.push(self.values.len());
    }

    /// Stores `value` in the event's envelope if it belongs there, and returns whether it was consumed.
    #[inline(always)]
    fn take_head(&mut self, key: Key, value: ValueRef<'_>) -> bool {
        match key {
            Key::Field(_) => return false,
            Key::Ts => self.ts = u64::from_value(value),
            // The native format stores the term plus 1, so it cannot represent `u64::MAX`.
            Key::Term => self.term = u64::from_value(value).filter(|term| *term < u64::MAX),
            Key::Kind => {
                self.kind = <&str>::from_value(value).map(|kind| {
                    let start = self.head.len();
                    self.head.extend_from_slice(kind.as_bytes());
                    start..self.head.len()
                });
            }
            Key::Context(place) => {
                let start = self.head.len();
                match Id::from_value(value) {
                    Some(Id::Text(_) | Id::Negative(_)) if place == INCARNATION => {}
                    Some(Id::Text("")) => {}
                    Some(id) => put_id(&mut self.head, id),
                    None => {}
                }
                self.context[place] = start..self.head.len();
            }
        }
        let taken = match key {
            Key::Field(_) => false,
            Key::Ts => self.ts.is_some(),
            Key::Term => self.term.is_some(),
            Key::Kind => self.kind.is_some(),
            Key::Context(place) => !self.context[place].is_empty(),
        };
        taken || matches!(value, ValueRef::Null | ValueRef::Text(""))
    }

    /// Stores a list or a map, which `encode` appends in its self-describing form.
    pub(super) fn nested(&mut self, key: Key, encode: impl FnOnce(&mut Vec<u8>)) {
        const LIST_TAG: u8 = 8;
        let at = self.field(key);
        let start = self.values.len();
        encode(&mut self.values);
        self.end(at, if self.values.get(start) == Some(&LIST_TAG) { Raw::List } else { Raw::Map });
    }

    /// Stores a value that is not a list or a map.
    #[inline(always)]
    pub(super) fn scalar(&mut self, key: Key, value: ValueRef<'_>) {
        if self.take_head(key, value) {
            return;
        }
        let at = self.field(key);
        let raw = match value {
            ValueRef::Bool(value) => {
                self.values.push(u8::from(value));
                Raw::Bool
            }
            ValueRef::U64(value) => {
                put_u64(&mut self.values, value);
                if value > i64::MAX as u64 { Raw::BigU64 } else { Raw::U64 }
            }
            ValueRef::I64(value) => {
                put_u64(&mut self.values, zigzag(value));
                Raw::I64
            }
            ValueRef::F64(value) => {
                self.values.extend_from_slice(&value.to_bits().to_le_bytes());
                Raw::F64
            }
            ValueRef::Text(text) => {
                put_text(&mut self.values, text);
                match Id::parse(text) {
                    Id::Number(_) => Raw::NumberText,
                    Id::Negative(_) => Raw::NegativeText,
                    Id::Text(_) => Raw::Text,
                }
            }
            ValueRef::Null | ValueRef::List(_) | ValueRef::Map(_) => Raw::Null,
        };
        self.end(at, raw);
    }
}

/// The role of a key in an event.
#[derive(Clone, Copy)]
pub(super) enum Key {
    Ts,
    Kind,
    Term,
    /// One of [`CONTEXT`].
    Context(usize),
    /// A field of the record, whose type must be written at this place of the signature.
    Field(usize),
}

struct Event<'l>(&'l mut Line);

impl<'de> Visitor<'de> for Event<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("an object")
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<(), M::Error> {
        while let Some(key) = map.next_key_seed(KeySeed(self.0))? {
            map.next_value_seed(FieldSeed { line: self.0, key })?;
        }
        Ok(())
    }
}

struct KeySeed<'l>(&'l mut Line);

impl<'de> DeserializeSeed<'de> for KeySeed<'_> {
    type Value = Key;

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Key, D::Error> {
        parser.deserialize_str(self)
    }
}

impl Visitor<'_> for KeySeed<'_> {
    type Value = Key;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a key")
    }

    #[inline]
    fn visit_str<E: Error>(self, name: &str) -> Result<Key, E> {
        Ok(self.0.key(name))
    }
}

/// A value at the top level of an event.
struct FieldSeed<'l> {
    line: &'l mut Line,
    key: Key,
}

impl<'de> DeserializeSeed<'de> for FieldSeed<'_> {
    type Value = ();

    #[inline]
    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for FieldSeed<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        self.line.scalar(self.key, ValueRef::Null);
        Ok(())
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<(), E> {
        self.line.scalar(self.key, ValueRef::Bool(value));
        Ok(())
    }

    #[inline]
    fn visit_u64<E: Error>(self, value: u64) -> Result<(), E> {
        self.line.scalar(self.key, ValueRef::U64(value));
        Ok(())
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<(), E> {
        self.line.scalar(self.key, ValueRef::I64(value));
        Ok(())
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<(), E> {
        self.line.scalar(self.key, ValueRef::F64(value));
        Ok(())
    }

    #[inline]
    fn visit_str<E: Error>(self, value: &str) -> Result<(), E> {
        self.line.scalar(self.key, ValueRef::Text(value));
        Ok(())
    }

    fn visit_seq<S: SeqAccess<'de>>(self, list: S) -> Result<(), S::Error> {
        let at = self.line.field(self.key);
        Any { out: &mut self.line.values, depth: 0 }.visit_seq(list)?;
        self.line.end(at, Raw::List);
        Ok(())
    }

    fn visit_map<M: MapAccess<'de>>(self, map: M) -> Result<(), M::Error> {
        let at = self.line.field(self.key);
        Any { out: &mut self.line.values, depth: 0 }.visit_map(map)?;
        self.line.end(at, Raw::Map);
        Ok(())
    }
}
