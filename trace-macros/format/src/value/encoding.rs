//! The binary encodings that a field of a record can have in the native trace format, such as a varint, an interned
//! string or a constant.
//!
//! Each field's name and encoding are stored once per call site, in its *shape*, so a record contains only the values.

use super::Value;

/// One field of a [`Shape`](crate::shape::Shape).
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Field {
    /// The field's name, as in JSON Lines.
    pub name: Box<str>,
    /// How its value is written.
    pub encoding: Encoding,
}

/// How the value of a field is written in each record.
///
/// The tag in the comment is its number on the wire (see the grammar in [`crate::wire`]).
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Encoding {
    /// 0: not in the record; always this value, in the self-describing form of [`crate::value`].
    Const(Box<[u8]>),
    /// 1: varint.
    U64,
    /// 2: zigzag varint.
    I64,
    /// 3: one byte, 0 or 1.
    Bool,
    /// 4: eight bytes, little-endian.
    F64,
    /// 5: length and UTF-8.
    Text,
    /// 6: varint, an id in the string table.
    TextRef,
    /// 7: self-describing.
    Any,
    /// 8: a map whose names are stored here, and whose values follow each other in the record.
    Map(Box<[Field]>),
}

impl Encoding {
    /// The constant `value`.
    pub fn constant(value: &Value) -> Self {
        Encoding::Const(value.to_bytes())
    }
}
