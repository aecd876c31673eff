//! How the fields of a shape are encoded.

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
    /// 4: eight bytes, little end first.
    F64,
    /// 5: length and UTF-8.
    Text,
    /// 6: varint, an id in the string table.
    TextRef,
    /// 7: self-describing.
    Any,
    /// 8: a map whose names stand here and whose values stand in the record, one after the other.
    Map(Box<[Field]>),
}

impl Encoding {
    /// The constant `value`.
    pub fn constant(value: &Value) -> Self {
        Encoding::Const(value.to_bytes())
    }
}
