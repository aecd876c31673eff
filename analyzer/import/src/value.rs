//! The value of a field. Its text is borrowed from the line wherever the line has it without escapes.

use std::borrow::Cow;
use std::fmt::{self, Write};

use peerscope_format::value::{MAX_DEPTH, ValueRef, put_text};
use peerscope_format::varint::put_u64;
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};

use crate::text::owned;

/// How deeply the values of a line may be nested. An event puts them into a map of its own.
const MAX_NESTING: usize = MAX_DEPTH - 2;

/// Named values, in the order in which they were written.
pub(crate) type Pairs<'a> = Vec<(Cow<'a, str>, Value<'a>)>;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) enum Value<'a> {
    #[default]
    Null,
    Bool(bool),
    U64(u64),
    /// A negative integer.
    I64(i64),
    F64(f64),
    Text(Cow<'a, str>),
    List(Vec<Value<'a>>),
    Map(Pairs<'a>),
}

impl<'a> Value<'a> {
    /// Parses JSON.
    pub(crate) fn parse(json: &'a str) -> Option<Self> {
        let mut parser = serde_json::Deserializer::from_str(json);
        let value = Nested(0).deserialize(&mut parser).ok()?;
        parser.end().ok().map(|()| value)
    }

    /// Interprets printed text as JSON if it is valid, and otherwise as a string. Unwraps Rust's `Some(..)`.
    pub(crate) fn of_printed(text: &'a str) -> Self {
        let text = text.strip_prefix("Some(").and_then(|inner| inner.strip_suffix(')')).unwrap_or(text);
        let parsed = match text.as_bytes() {
            // A hash such as `12e4` is not a float, and an id such as `007` is not a number.
            [b'0'] | [b'1'..=b'9', ..] => text.parse().ok().map(Value::U64),
            [b'"', inner @ .., b'"'] if !inner.iter().copied().any(needs_escape) => Some(text[1..=inner.len()].into()),
            [b'"' | b'[' | b'{' | b'-', ..] | b"true" | b"false" | b"null" => Value::parse(text),
            _ => None,
        };
        match parsed {
            Some(Value::F64(_)) | None => text.into(),
            Some(value) => value,
        }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Value::Text(text) = self { Some(text) } else { None }
    }

    pub(crate) fn as_u64(&self) -> Option<u64> {
        if let Value::U64(number) = self { Some(*number) } else { None }
    }

    pub(crate) fn into_text(self) -> Cow<'a, str> {
        if let Value::Text(text) = self { text } else { self.text().into_owned().into() }
    }

    /// The member of a map.
    pub(crate) fn get(&self, name: &str) -> Option<&Value<'a>> {
        let Value::Map(members) = self else { return None };
        members.iter().find(|(other, _)| other == name).map(|(_, value)| value)
    }

    /// Whether it is a string or a number, as the name of a peer or a term is.
    pub(crate) fn is_id(&self) -> bool {
        matches!(self, Value::Text(_) | Value::U64(_) | Value::I64(_) | Value::F64(_))
    }

    /// The value as it is printed: a string has no quotes.
    #[inline]
    pub(crate) fn text(&self) -> Cow<'_, str> {
        let Value::Text(text) = self else { return serde_json::to_string(self).unwrap_or_default().into() };
        Cow::Borrowed(text)
    }

    /// Appends [`Self::text`] to `out`.
    #[inline]
    pub(crate) fn print(&self, out: &mut String) {
        match self {
            Value::Text(text) => out.push_str(text),
            Value::U64(number) => out.push_str(itoa::Buffer::new().format(*number)),
            Value::F64(number) if let Some(number) = serde_json::Number::from_f64(*number) => {
                _ = write!(out, "{number}")
            }
            other => out.push_str(&other.text()),
        }
    }

    /// The same value, without a copy of its text.
    #[inline]
    pub(crate) fn lent(&self) -> Value<'_> {
        match self {
            Value::Text(text) => Value::from(&**text),
            Value::U64(number) => Value::U64(*number),
            other => other.clone(),
        }
    }

    pub(crate) fn into_owned(self) -> Value<'static> {
        match self {
            Value::Null => Value::Null,
            Value::Bool(flag) => Value::Bool(flag),
            Value::U64(number) => Value::U64(number),
            Value::I64(number) => Value::I64(number),
            Value::F64(number) => Value::F64(number),
            Value::Text(text) => Value::Text(owned(text)),
            Value::List(items) => Value::List(items.into_iter().map(Value::into_owned).collect()),
            Value::Map(members) => Value::Map(owned_pairs(members)),
        }
    }

    /// The value in the trace format, unless it is a list or a map.
    pub(crate) fn as_scalar(&self) -> Option<ValueRef<'_>> {
        Some(match self {
            Value::Null => ValueRef::Null,
            Value::Bool(flag) => ValueRef::Bool(*flag),
            Value::U64(number) => ValueRef::U64(*number),
            Value::I64(number) => ValueRef::I64(*number),
            Value::F64(number) => ValueRef::F64(*number),
            Value::Text(text) => ValueRef::Text(text),
            Value::List(_) | Value::Map(_) => return None,
        })
    }

    /// Appends the value in the self-describing form of the trace format.
    #[inline]
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        match self {
            Value::Text(text) => {
                out.push(TEXT_TAG);
                put_text(out, text);
            }
            Value::U64(number) => {
                out.push(NUMBER_TAG);
                put_u64(out, *number);
            }
            rare => rare.encode_rare(out),
        }
    }

    #[inline(never)]
    fn encode_rare(&self, out: &mut Vec<u8>) {
        match self {
            Value::List(items) => {
                out.push(LIST_TAG);
                put_u64(out, items.len() as u64);
                items.iter().for_each(|item| item.encode(out));
            }
            Value::Map(members) => encode_map(members.iter().map(|(name, value)| (&**name, value)), out),
            scalar => scalar.as_scalar().unwrap_or(ValueRef::Null).to_value().encode(out),
        }
    }
}

/// Whether a string of JSON cannot have this byte as it is.
fn needs_escape(byte: u8) -> bool {
    matches!(byte, b'"' | b'\\' | ..b' ')
}

/// See [`peerscope_format::value`].
const NUMBER_TAG: u8 = 3;
const TEXT_TAG: u8 = 6;
const LIST_TAG: u8 = 8;
const MAP_TAG: u8 = 9;

/// As [`Value::encode`], for a map of `members`.
pub(crate) fn encode_map<'v>(members: impl ExactSizeIterator<Item = (&'v str, &'v Value<'v>)>, out: &mut Vec<u8>) {
    out.push(MAP_TAG);
    put_u64(out, members.len() as u64);
    for (name, value) in members {
        put_text(out, name);
        value.encode(out);
    }
}

fn owned_pairs(pairs: Pairs<'_>) -> Pairs<'static> {
    pairs.into_iter().map(|(name, value)| (owned(name), value.into_owned())).collect()
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(text: &'a str) -> Self {
        Value::Text(text.into())
    }
}

impl<'a> From<Cow<'a, str>> for Value<'a> {
    fn from(text: Cow<'a, str>) -> Self {
        Value::Text(text)
    }
}

impl From<String> for Value<'_> {
    fn from(text: String) -> Self {
        Value::Text(text.into())
    }
}

impl From<u64> for Value<'_> {
    fn from(number: u64) -> Self {
        Value::U64(number)
    }
}

impl From<serde_json::Value> for Value<'_> {
    fn from(json: serde_json::Value) -> Self {
        // Only a rule's constant can be nested too deeply.
        Nested(0).deserialize(json).unwrap_or_else(|_| "...".into())
    }
}

impl<'a> From<ValueRef<'a>> for Value<'a> {
    fn from(stored: ValueRef<'a>) -> Self {
        match stored {
            ValueRef::Null => Value::Null,
            ValueRef::Bool(flag) => Value::Bool(flag),
            ValueRef::U64(number) => Value::U64(number),
            ValueRef::I64(number) => Value::I64(number),
            ValueRef::F64(number) => Value::F64(number),
            ValueRef::Text(text) => text.into(),
            ValueRef::List(items) => Value::List(items.iter().map(Value::from).collect()),
            ValueRef::Map(members) => Value::Map(members.iter().map(|(name, it)| (name.into(), it.into())).collect()),
        }
    }
}

impl Serialize for Value<'_> {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        match self {
            Value::Null => out.serialize_unit(),
            Value::Bool(flag) => out.serialize_bool(*flag),
            Value::U64(number) => out.serialize_u64(*number),
            Value::I64(number) => out.serialize_i64(*number),
            Value::F64(number) => out.serialize_f64(*number),
            Value::Text(text) => out.serialize_str(text),
            Value::List(items) => out.collect_seq(items),
            Value::Map(members) => out.collect_map(members.iter().map(|(name, value)| (name, value))),
        }
    }
}

/// Reads a value that is inside this many lists and maps.
struct Nested(usize);

impl<'de> DeserializeSeed<'de> for Nested {
    type Value = Value<'de>;

    #[inline(always)]
    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<Value<'de>, D::Error> {
        if self.0 > MAX_NESTING {
            return Err(D::Error::custom("nested too deeply"));
        }
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Nested {
    type Value = Value<'de>;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Value<'de>, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, flag: bool) -> Result<Value<'de>, E> {
        Ok(Value::Bool(flag))
    }

    fn visit_u64<E>(self, number: u64) -> Result<Value<'de>, E> {
        Ok(Value::U64(number))
    }

    fn visit_i64<E>(self, number: i64) -> Result<Value<'de>, E> {
        Ok(u64::try_from(number).map_or(Value::I64(number), Value::U64))
    }

    fn visit_f64<E>(self, number: f64) -> Result<Value<'de>, E> {
        Ok(Value::F64(number))
    }

    fn visit_borrowed_str<E>(self, text: &'de str) -> Result<Value<'de>, E> {
        Ok(text.into())
    }

    fn visit_str<E>(self, text: &str) -> Result<Value<'de>, E> {
        Ok(text.to_owned().into())
    }

    fn visit_seq<S: SeqAccess<'de>>(self, mut list: S) -> Result<Value<'de>, S::Error> {
        let mut items = Vec::new();
        while let Some(item) = list.next_element_seed(Nested(self.0 + 1))? {
            items.push(item);
        }
        Ok(Value::List(items))
    }

    fn visit_map<M: MapAccess<'de>>(self, mut map: M) -> Result<Value<'de>, M::Error> {
        let mut members = Vec::new();
        while let Some(member) = next_member(&mut map, self.0)? {
            members.push(member);
        }
        Ok(Value::Map(members))
    }
}

/// Reads a name and a value of a map that is inside `depth` others.
#[inline(always)]
pub(crate) fn next_member<'de, M: MapAccess<'de>>(
    map: &mut M,
    depth: usize,
) -> Result<Option<(Cow<'de, str>, Value<'de>)>, M::Error> {
    #[derive(Deserialize)]
    struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

    let Some(Name(name)) = map.next_key()? else { return Ok(None) };
    Ok(Some((name, map.next_value_seed(Nested(depth + 1))?)))
}
