//! Field values, either owned ([`Value`]) or borrowed from a record ([`ValueRef`]), and the typed ids of the
//! vocabulary.
//!
//! In the native format, each value starts with a tag for its type:
//!
//! ```text
//! any := 0 | 1 | 2                 null, false, true
//!      | 3 varint                  unsigned integer
//!      | 4 varint                  negative integer, zigzag
//!      | 5 byte{8}                 64-bit float, little-endian
//!      | 6 text                    text := length:varint utf8{length}
//!      | 7 varint                  text by its id in the string table
//!      | 8 count:varint any{count}
//!      | 9 count:varint (name:text any){count}
//! ```

pub(crate) mod encoding;
mod typed;

use std::fmt;

use self::encoding::{Encoding, Field};
pub use self::typed::{Entries, Entry, FieldType, FromValue, Id, IdSets, Ids, LogIndex, Term};
use crate::corrupt::Corrupt;
use crate::table::Strings;
use crate::varint::{Cursor, Sink, put_u64, unzigzag, zigzag};

/// The maximum nesting depth of lists and maps. Deeper values are rejected, so that a file cannot overflow the reader's
/// stack.
pub const MAX_DEPTH: usize = 32;

/// An owned value of a field.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// An explicit null: `result: null` differs from an absent result.
    Null,
    /// A Boolean.
    Bool(bool),
    /// A non-negative integer.
    U64(u64),
    /// A negative integer.
    I64(i64),
    /// A floating-point number.
    F64(f64),
    /// Text.
    Text(String),
    /// Values in order.
    List(Vec<Value>),
    /// Named values in the order in which they were written.
    Map(Vec<(String, Value)>),
}

impl Value {
    /// Appends this value in its self-describing form.
    #[doc(hidden)]
    pub fn encode(&self, sink: &mut impl Sink) {
        match self {
            Value::Null => sink.put(0),
            Value::Bool(value) => sink.put(1 + u8::from(*value)),
            Value::U64(value) => {
                sink.put(3);
                put_u64(sink, *value);
            }
            Value::I64(value) => {
                sink.put(4);
                put_u64(sink, zigzag(*value));
            }
            Value::F64(value) => {
                sink.put(5);
                sink.put_slice(&value.to_bits().to_le_bytes());
            }
            Value::Text(value) => {
                sink.put(6);
                put_text(sink, value);
            }
            Value::List(values) => {
                sink.put(8);
                put_u64(sink, values.len() as u64);
                values.iter().for_each(|value| value.encode(sink));
            }
            Value::Map(entries) => {
                sink.put(9);
                put_u64(sink, entries.len() as u64);
                for (name, value) in entries {
                    put_text(sink, name);
                    value.encode(sink);
                }
            }
        }
    }

    /// Returns the nesting depth of lists and maps.
    pub fn depth(&self) -> usize {
        match self {
            Value::List(values) => 1 + values.iter().map(Value::depth).max().unwrap_or(0),
            Value::Map(entries) => 1 + entries.iter().map(|(_, value)| value.depth()).max().unwrap_or(0),
            _ => 0,
        }
    }

    /// Returns the self-describing form in a new buffer.
    #[doc(hidden)]
    pub fn to_bytes(&self) -> Box<[u8]> {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        bytes.into()
    }
}

impl From<&str> for Value {
    fn from(value: &str) -> Self {
        Value::Text(value.to_owned())
    }
}
impl From<u64> for Value {
    fn from(value: u64) -> Self {
        Value::U64(value)
    }
}
impl From<i64> for Value {
    fn from(value: i64) -> Self {
        if value < 0 { Value::I64(value) } else { Value::U64(value as u64) }
    }
}
impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Value::Bool(value)
    }
}
impl From<String> for Value {
    fn from(text: String) -> Self {
        Value::Text(text)
    }
}

impl From<Id<'_>> for Value {
    fn from(id: Id<'_>) -> Self {
        match id {
            Id::Number(number) => Value::U64(number),
            Id::Negative(number) => Value::I64(number),
            Id::Text(text) => Value::from(text),
        }
    }
}

/// Appends a length-prefixed text.
#[doc(hidden)]
pub fn put_text(sink: &mut impl Sink, text: &str) {
    put_u64(sink, text.len() as u64);
    sink.put_slice(text.as_bytes());
}

/// A value that borrows from the bytes of its record.
#[derive(Clone, Copy, Debug)]
pub enum ValueRef<'a> {
    /// An explicit null.
    Null,
    /// A Boolean.
    Bool(bool),
    /// A non-negative integer.
    U64(u64),
    /// A negative integer.
    I64(i64),
    /// A floating-point number.
    F64(f64),
    /// Text.
    Text(&'a str),
    /// Values in order.
    List(ListRef<'a>),
    /// Named values in the order in which they were written.
    Map(MapRef<'a>),
}

impl<'a> ValueRef<'a> {
    /// Reads one self-describing value.
    #[doc(hidden)]
    #[inline]
    pub fn decode(cursor: &mut Cursor<'a>, strings: &'a Strings) -> Result<Self, Corrupt> {
        Ok(match cursor.byte()? {
            0 => ValueRef::Null,
            1 => ValueRef::Bool(false),
            2 => ValueRef::Bool(true),
            NUMBER_TAG => ValueRef::U64(cursor.u64()?),
            4 => signed(unzigzag(cursor.u64()?)),
            5 => ValueRef::F64(decode_f64(cursor)?),
            TEXT_TAG => ValueRef::Text(cursor.text()?),
            7 => ValueRef::Text(strings.get(cursor.u64()?)?),
            8 => {
                let (count, bytes) = elements(cursor, strings, false, 0)?;
                ValueRef::List(ListRef { count, bytes, strings })
            }
            MAP_TAG => ValueRef::Map(MapRef(MapForm::Inline(elements(cursor, strings, true, 0)?.1, strings))),
            _ => return Err(UNKNOWN_TYPE),
        })
    }

    /// Returns an owned copy.
    pub fn to_value(self) -> Value {
        match self {
            ValueRef::Null => Value::Null,
            ValueRef::Bool(value) => Value::Bool(value),
            ValueRef::U64(value) => Value::U64(value),
            ValueRef::I64(value) => Value::I64(value),
            ValueRef::F64(value) => Value::F64(value),
            ValueRef::Text(value) => Value::Text(value.to_owned()),
            ValueRef::List(list) => {
                // Growing by doubling would triple the peak memory of a long list.
                let mut values = Vec::with_capacity(list.iter().count());
                values.extend(list.iter().map(ValueRef::to_value));
                Value::List(values)
            }
            ValueRef::Map(map) => {
                Value::Map(map.iter().map(|(name, value)| (name.to_owned(), value.to_value())).collect())
            }
        }
    }
}

/// The first byte of a self-describing unsigned integer.
pub(crate) const NUMBER_TAG: u8 = 3;
const TEXT_TAG: u8 = 6;
const MAP_TAG: u8 = 9;

const UNKNOWN_TYPE: Corrupt = Corrupt("a value has an unknown type");

/// Validates one self-describing value. This is several times faster than building a [`ValueRef`].
#[inline]
fn skip(cursor: &mut Cursor<'_>, strings: &Strings, depth: usize) -> Result<(), Corrupt> {
    match cursor.byte()? {
        0..=2 => Ok(()),
        3 | 4 => cursor.u64().map(drop),
        5 => cursor.take(8).map(drop),
        TEXT_TAG => cursor.text().map(drop),
        7 => strings.get(cursor.u64()?).map(drop),
        tag @ (8 | MAP_TAG) => elements(cursor, strings, tag == MAP_TAG, depth).map(drop),
        _ => Err(UNKNOWN_TYPE),
    }
}

/// Moves over one self-describing value that has been validated. Text is only measured.
#[inline]
fn pass(cursor: &mut Cursor<'_>, strings: &Strings, depth: usize) -> Result<(), Corrupt> {
    if cursor.eat(TEXT_TAG) {
        cursor.text_bytes().map(drop)
    } else if depth == 0 && cursor.eat(MAP_TAG) {
        (0..cursor.u64()?).try_for_each(|_| cursor.text_bytes().and_then(|_| pass(cursor, strings, 1)))
    } else {
        skip(cursor, strings, depth)
    }
}

/// Validates a list or map at `depth`, and returns the number of its elements and their bytes.
fn elements<'a>(
    cursor: &mut Cursor<'a>,
    strings: &Strings,
    are_named: bool,
    depth: usize,
) -> Result<(u64, &'a [u8]), Corrupt> {
    let count = cursor.u64()?;
    if count > 0 && depth >= MAX_DEPTH {
        return Err(Corrupt("values are nested too deeply"));
    }
    let mut probe = *cursor;
    for _ in 0..count {
        if are_named {
            probe.text()?;
        }
        skip(&mut probe, strings, depth + 1)?;
    }
    Ok((count, cursor.take(probe.position() - cursor.position())?))
}

impl fmt::Display for ValueRef<'_> {
    /// Formats the value for people. Strings are quoted only inside lists and maps.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nested = |value: ValueRef<'_>, out: &mut fmt::Formatter<'_>| match value {
            ValueRef::Text(text) => write!(out, "{text:?}"),
            other => write!(out, "{other}"),
        };
        match self {
            ValueRef::Null => out.write_str("null"),
            ValueRef::Bool(value) => write!(out, "{value}"),
            ValueRef::U64(value) => write!(out, "{value}"),
            ValueRef::I64(value) => write!(out, "{value}"),
            ValueRef::F64(value) => write!(out, "{value}"),
            ValueRef::Text(value) => out.write_str(value),
            ValueRef::List(list) => {
                out.write_str("[")?;
                for (place, value) in list.iter().enumerate() {
                    out.write_str(if place == 0 { "" } else { ", " })?;
                    nested(value, out)?;
                }
                out.write_str("]")
            }
            ValueRef::Map(map) => {
                out.write_str("{")?;
                for (place, (name, value)) in map.iter().enumerate() {
                    write!(out, "{}{name}: ", if place == 0 { "" } else { ", " })?;
                    nested(value, out)?;
                }
                out.write_str("}")
            }
        }
    }
}

/// Converts a non-negative number to `U64`, so that it has one form however it was encoded.
fn signed(value: i64) -> ValueRef<'static> {
    if value < 0 { ValueRef::I64(value) } else { ValueRef::U64(value as u64) }
}

/// Reads the eight bytes of a float.
pub(crate) fn decode_f64(cursor: &mut Cursor<'_>) -> Result<f64, Corrupt> {
    let mut bytes = [0; 8];
    bytes.copy_from_slice(cursor.take(8)?);
    Ok(f64::from_bits(u64::from_le_bytes(bytes)))
}

/// An encoded list that has already been validated.
#[derive(Clone, Copy, Debug)]
pub struct ListRef<'a> {
    count: u64,
    bytes: &'a [u8],
    strings: &'a Strings,
}

impl<'a> ListRef<'a> {
    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.count as usize
    }

    /// Returns whether the list is empty.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The values in order.
    pub fn iter(&self) -> impl Iterator<Item = ValueRef<'a>> + use<'a> {
        let (mut cursor, strings) = (Cursor::new(self.bytes), self.strings);
        std::iter::from_fn(move || ValueRef::decode(&mut cursor, strings).ok())
    }
}

/// An encoded map that has already been validated.
#[derive(Clone, Copy, Debug)]
pub struct MapRef<'a>(MapForm<'a>);

#[derive(Clone, Copy, Debug)]
enum MapForm<'a> {
    /// The names are stored with the values.
    Inline(&'a [u8], &'a Strings),
    /// The names are stored in the shape, as for the named values of a `dprintf!` call site.
    Shaped(&'a [Field], &'a [u8], &'a Strings),
}

impl<'a> MapRef<'a> {
    pub(crate) fn shaped(fields: &'a [Field], bytes: &'a [u8], strings: &'a Strings) -> Self {
        MapRef(MapForm::Shaped(fields, bytes, strings))
    }

    /// The names and values in the order in which they were written.
    pub fn iter(&self) -> impl Iterator<Item = (&'a str, ValueRef<'a>)> + use<'a> {
        let form = self.0;
        let mut cursor = Cursor::new(match form {
            MapForm::Inline(bytes, _) | MapForm::Shaped(_, bytes, _) => bytes,
        });
        let mut shaped = match form {
            MapForm::Inline(..) => [].iter(),
            MapForm::Shaped(fields, ..) => fields.iter(),
        };
        std::iter::from_fn(move || match form {
            MapForm::Inline(_, strings) => {
                let name = cursor.text().ok()?;
                Some((name, ValueRef::decode(&mut cursor, strings).ok()?))
            }
            MapForm::Shaped(_, _, strings) => {
                let field = shaped.next()?;
                Some((&*field.name, field.encoding.decode(&mut cursor, strings).ok()?))
            }
        })
    }

    /// The value under `name`.
    pub fn get(&self, name: &str) -> Option<ValueRef<'a>> {
        let MapForm::Inline(bytes, strings) = self.0 else {
            return self.iter().find(|(other, _)| *other == name).map(|(_, value)| value);
        };
        let mut cursor = Cursor::new(bytes);
        while cursor.text_bytes().ok()? != name.as_bytes() {
            pass(&mut cursor, strings, 0).ok()?;
        }
        ValueRef::decode(&mut cursor, strings).ok()
    }
}

impl Encoding {
    /// Reads one value of this encoding.
    #[inline(always)]
    pub fn decode<'a>(&'a self, cursor: &mut Cursor<'a>, strings: &'a Strings) -> Result<ValueRef<'a>, Corrupt> {
        Ok(match self {
            Encoding::Const(bytes) => ValueRef::decode(&mut Cursor::new(bytes), strings)?,
            Encoding::U64 => ValueRef::U64(cursor.u64()?),
            Encoding::I64 => signed(unzigzag(cursor.u64()?)),
            Encoding::Bool => ValueRef::Bool(decode_bool(cursor)?),
            Encoding::F64 => ValueRef::F64(decode_f64(cursor)?),
            Encoding::Text => ValueRef::Text(cursor.text()?),
            Encoding::TextRef => ValueRef::Text(strings.get(cursor.u64()?)?),
            Encoding::Any => ValueRef::decode(cursor, strings)?,
            Encoding::Map(fields) => {
                let mut probe = *cursor;
                skip_fields(fields, &mut probe, strings)?;
                let bytes = cursor.take(probe.position() - cursor.position())?;
                ValueRef::Map(MapRef::shaped(fields, bytes, strings))
            }
        })
    }

    /// Validates one value of this encoding, without decoding it.
    #[inline(always)]
    pub(crate) fn skip(&self, cursor: &mut Cursor<'_>, strings: &Strings) -> Result<(), Corrupt> {
        match self {
            Encoding::Const(_) => Ok(()),
            Encoding::U64 | Encoding::I64 => cursor.u64().map(drop),
            Encoding::Bool => decode_bool(cursor).map(drop),
            Encoding::F64 => cursor.take(8).map(drop),
            Encoding::Text => cursor.text().map(drop),
            Encoding::TextRef => strings.get(cursor.u64()?).map(drop),
            Encoding::Any => skip(cursor, strings, 0),
            Encoding::Map(fields) => skip_fields(fields, cursor, strings),
        }
    }

    /// Moves over one value of this encoding that has been validated.
    #[inline]
    pub(crate) fn pass(&self, cursor: &mut Cursor<'_>, strings: &Strings) -> Result<(), Corrupt> {
        match self {
            Encoding::Any => pass(cursor, strings, 0),
            Encoding::Text => cursor.text_bytes().map(drop),
            other => other.skip(cursor, strings),
        }
    }
}

#[inline(never)]
fn skip_fields(fields: &[Field], cursor: &mut Cursor<'_>, strings: &Strings) -> Result<(), Corrupt> {
    fields.iter().try_for_each(|field| field.encoding.skip(cursor, strings))
}

#[inline]
fn decode_bool(cursor: &mut Cursor<'_>) -> Result<bool, Corrupt> {
    match cursor.byte()? {
        0 => Ok(false),
        1 => Ok(true),
        _ => Err(Corrupt("invalid boolean: expected 0 or 1")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #![proptest_config(proptest::test_runner::Config { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..Default::default() })]

        #[test]
        fn skipping_agrees_with_decoding(bytes in proptest::collection::vec(proptest::prop_oneof![0..10_u8, 0..=255_u8], 0..24)) {
            use Encoding::{Any, Bool, F64, I64, Text, TextRef, U64};
            let strings = Strings::default();
            for encoding in [U64, I64, Bool, F64, Text, TextRef, Any] {
                let (mut skipped, mut decoded) = (Cursor::new(&bytes), Cursor::new(&bytes));
                let skipped = encoding.skip(&mut skipped, &strings).map(|()| skipped.position());
                assert_eq!(skipped, encoding.decode(&mut decoded, &strings).map(|_| decoded.position()));
            }
        }
    }

    #[test]
    fn nesting_is_bounded() {
        let mut bytes = Vec::new();
        for _ in 0..100_000 {
            bytes.extend([8, 1]);
        }
        bytes.push(0);
        let strings = Strings::default();
        assert!(ValueRef::decode(&mut Cursor::new(&bytes), &strings).is_err());
    }
}
