//! Converts the arrays and objects inside a JSON event to the native trace format's tagged binary encoding.
//!
//! It is a `serde` visitor that writes bytes as the parser reads, so no intermediate tree of values is built.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};

use crate::value::{Id, MAX_DEPTH, put_text};
use crate::varint::{put_u64, zigzag};

/// Appends an id in its self-describing form.
pub(super) fn put_id(out: &mut Vec<u8>, id: Id<'_>) {
    match id {
        Id::Number(number) => {
            out.push(3);
            put_u64(out, number);
        }
        Id::Negative(number) => {
            out.push(4);
            put_u64(out, zigzag(number));
        }
        Id::Text(text) => {
            out.push(6);
            put_text(out, text);
        }
    }
}

/// A value in its self-describing form.
pub(super) struct Any<'o> {
    pub(super) out: &'o mut Vec<u8>,
    pub(super) depth: usize,
}

impl Any<'_> {
    fn inner(&mut self) -> Any<'_> {
        Any { out: self.out, depth: self.depth + 1 }
    }

    /// Writes `count` where one byte was left for it. More than one byte is rarely needed, so moving the rest is cheap.
    fn put_count(&mut self, at: usize, count: u64) {
        let mut bytes = Vec::new();
        match count {
            0..0x80 => self.out[at] = count as u8,
            _ => {
                put_u64(&mut bytes, count);
                self.out.splice(at..=at, bytes);
            }
        }
    }
}

impl<'de> DeserializeSeed<'de> for Any<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        if self.depth > MAX_DEPTH {
            return Err(D::Error::custom(format_args!("lists and maps are nested more than {MAX_DEPTH} deep")));
        }
        parser.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Any<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a value")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        self.out.push(0);
        Ok(())
    }

    fn visit_bool<E: Error>(self, value: bool) -> Result<(), E> {
        self.out.push(1 + u8::from(value));
        Ok(())
    }

    fn visit_u64<E: Error>(self, value: u64) -> Result<(), E> {
        put_id(self.out, Id::Number(value));
        Ok(())
    }

    fn visit_i64<E: Error>(self, value: i64) -> Result<(), E> {
        put_id(self.out, Id::Negative(value));
        Ok(())
    }

    fn visit_f64<E: Error>(self, value: f64) -> Result<(), E> {
        self.out.push(5);
        self.out.extend_from_slice(&value.to_bits().to_le_bytes());
        Ok(())
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<(), E> {
        put_id(self.out, Id::Text(value));
        Ok(())
    }

    fn visit_seq<S: SeqAccess<'de>>(mut self, mut list: S) -> Result<(), S::Error> {
        self.out.extend([8, 0]);
        let (at, mut count) = (self.out.len() - 1, 0);
        while list.next_element_seed(self.inner())?.is_some() {
            count += 1;
        }
        self.put_count(at, count);
        Ok(())
    }

    fn visit_map<M: MapAccess<'de>>(mut self, mut map: M) -> Result<(), M::Error> {
        self.out.extend([9, 0]);
        let (at, mut count) = (self.out.len() - 1, 0);
        while map.next_key_seed(Name(self.out))?.is_some() {
            map.next_value_seed(self.inner())?;
            count += 1;
        }
        self.put_count(at, count);
        Ok(())
    }
}

/// A key of a nested map.
struct Name<'o>(&'o mut Vec<u8>);

impl<'de> DeserializeSeed<'de> for Name<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, parser: D) -> Result<(), D::Error> {
        parser.deserialize_str(self)
    }
}

impl Visitor<'_> for Name<'_> {
    type Value = ();

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a key")
    }

    fn visit_str<E: Error>(self, name: &str) -> Result<(), E> {
        put_text(self.0, name);
        Ok(())
    }
}
