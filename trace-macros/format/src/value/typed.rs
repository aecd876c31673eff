//! The Rust types of event fields: ids, Raft terms, log indexes, log entries and lists of them.
//!
//! The [`FromValue`] trait converts a dynamically typed value from a trace into one of these types.

use std::fmt;

use super::{ListRef, MapRef, ValueRef};

/// An id: a number or a short string. A string of digits is converted to a number, so `4` and `"4"` are equal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Id<'a> {
    /// A non-negative integer.
    Number(u64),
    /// A negative number, such as `-1` for "no peer".
    Negative(i64),
    /// Any other string.
    Text(&'a str),
}

impl<'a> Id<'a> {
    /// Parses an id.
    #[inline]
    pub fn parse(text: &'a str) -> Self {
        if matches!(text.as_bytes(), [b'-' | b'0'..=b'9', ..]) { Id::parse_number(text) } else { Id::Text(text) }
    }

    fn parse_number(text: &'a str) -> Self {
        let canonical = !text.is_empty()
            && text.len() <= 20
            && text.bytes().all(|byte| byte.is_ascii_digit())
            && (text == "0" || !text.starts_with('0'));
        if canonical && let Ok(number) = text.parse() {
            return Id::Number(number);
        }
        if let Some(digits) = text.strip_prefix('-')
            && !digits.starts_with('0')
            && digits.bytes().all(|byte| byte.is_ascii_digit())
            && let Ok(number) = text.parse()
        {
            return Id::Negative(number);
        }
        Id::Text(text)
    }

    /// Reads a `digest` field. A value that is not an id, such as a list of bytes, is hashed; null is unknown.
    pub fn digest(value: ValueRef<'a>) -> Option<Self> {
        Id::from_value(value).or_else(|| (!matches!(value, ValueRef::Null)).then(|| Id::Number(content_hash(value))))
    }
}

/// Hashes a value independently of its encoding and of the order of map keys.
fn content_hash(value: ValueRef<'_>) -> u64 {
    let mix = |hash: u64, next: u64| (hash ^ next).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(29);
    let text = |text: &str| text.bytes().map(u64::from).fold(mix(0, 1), mix);
    match (Id::from_value(value), value) {
        (Some(Id::Number(number)), _) => number,
        (_, ValueRef::List(list)) => list.iter().map(content_hash).fold(mix(0, 2), mix),
        (_, ValueRef::Map(map)) => {
            map.iter().map(|(key, value)| mix(text(key), content_hash(value))).fold(mix(0, 3), u64::wrapping_add)
        }
        (Some(id), _) => text(&id.to_string()),
        (None, other) => text(&other.to_string()),
    }
}

impl fmt::Display for Id<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Id::Number(number) => write!(out, "{number}"),
            Id::Negative(number) => write!(out, "{number}"),
            Id::Text(text) => out.write_str(text),
        }
    }
}

/// A Raft term (epoch, view, ballot).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Term(pub u64);

/// The index of an entry in a replicated log, starting at 1.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct LogIndex(pub u64);

impl fmt::Display for Term {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}
impl fmt::Display for LogIndex {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(out)
    }
}

/// A list of ids (members, voters, partitioned peers).
#[derive(Clone, Copy, Debug)]
pub struct Ids<'a>(ListRef<'a>);

impl<'a> Ids<'a> {
    /// Iterates over the ids, skipping values that are not ids.
    pub fn iter(&self) -> impl Iterator<Item = Id<'a>> + use<'a> {
        self.0.iter().filter_map(Id::from_value)
    }
}

/// A list of lists of ids (the voter sets of a joint configuration).
#[derive(Clone, Copy, Debug)]
pub struct IdSets<'a>(ListRef<'a>);

impl<'a> IdSets<'a> {
    /// The sets in order.
    pub fn iter(&self) -> impl Iterator<Item = Ids<'a>> + use<'a> {
        self.0.iter().filter_map(Ids::from_value)
    }
}

/// A list of log entries.
#[derive(Clone, Copy, Debug)]
pub struct Entries<'a>(ListRef<'a>);

/// One entry of [`Entries`]. An absent field is unknown and matches any value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Entry<'a> {
    /// The term in which a leader created the entry.
    pub term: Option<Term>,
    /// A value that identifies its command.
    pub digest: Option<Id<'a>>,
}

impl<'a> Entries<'a> {
    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The entries in order.
    pub fn iter(&self) -> impl Iterator<Item = Entry<'a>> + use<'a> {
        self.0.iter().map(|value| match value {
            ValueRef::Map(map) => Entry {
                term: map.get("term").and_then(Term::from_value),
                digest: map.get("digest").and_then(Id::digest),
            },
            _ => Entry { term: None, digest: None },
        })
    }
}

/// The type of a field in the vocabulary, as its documentation names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// A short text or a number, see [`Id`].
    Id,
    /// Text.
    Text,
    /// True or false.
    Flag,
    /// An integer >= 0.
    Count,
    /// An integer.
    Signed,
    /// A [`Term`].
    Term,
    /// A [`LogIndex`].
    Index,
    /// Nanoseconds.
    Nanos,
    /// Any value.
    Any,
    /// A list of ids.
    Ids,
    /// A list of lists of ids.
    IdSets,
    /// A list of `{term, digest}`.
    Entries,
    /// Named values.
    Map,
}

/// Conversion from a field's value. It returns `None` for null and for a value of another type.
pub trait FromValue<'a>: Sized {
    /// Reads `value` as `Self`.
    fn from_value(value: ValueRef<'a>) -> Option<Self>;
}

impl<'a> FromValue<'a> for Id<'a> {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        match value {
            ValueRef::U64(number) => Some(Id::Number(number)),
            ValueRef::I64(number) => Some(Id::Negative(number)),
            ValueRef::Text(text) => Some(Id::parse(text)),
            _ => None,
        }
    }
}
impl<'a> FromValue<'a> for &'a str {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        if let ValueRef::Text(text) = value { Some(text) } else { None }
    }
}
impl<'a> FromValue<'a> for bool {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        if let ValueRef::Bool(flag) = value { Some(flag) } else { None }
    }
}
impl<'a> FromValue<'a> for u64 {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        match value {
            ValueRef::U64(number) => Some(number),
            // Accept numeric strings, because some emitters write numbers that way.
            ValueRef::Text(text) => match Id::parse(text) {
                Id::Number(number) => Some(number),
                _ => None,
            },
            _ => None,
        }
    }
}
impl<'a> FromValue<'a> for i64 {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        match value {
            ValueRef::U64(number) => i64::try_from(number).ok(),
            ValueRef::I64(number) => Some(number),
            ValueRef::Text(text) => match Id::parse(text) {
                Id::Number(number) => i64::try_from(number).ok(),
                Id::Negative(number) => Some(number),
                Id::Text(_) => None,
            },
            _ => None,
        }
    }
}
impl<'a> FromValue<'a> for Term {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        u64::from_value(value).map(Term)
    }
}
impl<'a> FromValue<'a> for LogIndex {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        u64::from_value(value).map(LogIndex)
    }
}
impl<'a> FromValue<'a> for ValueRef<'a> {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        Some(value)
    }
}
impl<'a> FromValue<'a> for MapRef<'a> {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        if let ValueRef::Map(map) = value { Some(map) } else { None }
    }
}
impl<'a> FromValue<'a> for Ids<'a> {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        if let ValueRef::List(list) = value { Some(Ids(list)) } else { None }
    }
}
impl<'a> FromValue<'a> for IdSets<'a> {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        if let ValueRef::List(list) = value { Some(IdSets(list)) } else { None }
    }
}
impl<'a> FromValue<'a> for Entries<'a> {
    #[inline]
    fn from_value(value: ValueRef<'a>) -> Option<Self> {
        if let ValueRef::List(list) = value { Some(Entries(list)) } else { None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digits_and_numbers_are_one_id() {
        assert_eq!(Id::parse("4"), Id::Number(4));
        assert_eq!(Id::parse("-4"), Id::Negative(-4));
        for text in ["04", "", "4 ", "+4", "-0", "-", "99999999999999999999"] {
            assert_eq!(Id::parse(text), Id::Text(text), "{text:?}");
        }
    }
}
