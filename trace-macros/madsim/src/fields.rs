//! Finds the scalar fields of a message, without visiting entries or snapshots.

use std::fmt::{Debug, Display, Error};

use peerscope::raft::transport::Fields;
use serde::ser::{Impossible, Serialize, SerializeStruct, Serializer};

pub(crate) fn of(message: &(impl Serialize + Debug)) -> Fields {
    let mut visitor = Visitor { fields: Fields::default(), name: "", message, printed: None };
    if peerscope::is_recording() {
        // An error skips a value that is not needed.
        let _ = message.serialize(&mut visitor);
    }
    visitor.fields
}

/// A smaller number is no secret, and is mostly a term or an index.
const SMALL_NUMBERS: u64 = 256;

struct Visitor<'m> {
    fields: Fields,
    /// The name of the field being visited; empty for the message itself.
    name: &'static str,
    message: &'m dyn Debug,
    /// The `Debug` text of the message, once a field has needed it.
    printed: Option<String>,
}

impl Visitor<'_> {
    /// Whether the program would print `value`. A type must serialize a secret that its `Debug` hides.
    fn is_printed(&mut self, value: impl Display) -> bool {
        let printed = self.printed.get_or_insert_with(|| format!("{:?}", self.message));
        printed.contains(&value.to_string().escape_debug().to_string())
    }

    fn number(&mut self, value: impl TryInto<u64> + Copy + Debug + Display) -> Result<(), Error> {
        let Ok(number) = value.try_into() else { return self.other(value) };
        let is_of_raft = ["term", "index", "idx", "commit"].iter().any(|word| self.name.contains(word));
        if number < SMALL_NUMBERS || is_of_raft || self.is_printed(number) {
            self.fields.number(self.name, number);
        }
        Ok(())
    }

    fn other(&mut self, value: impl Debug + Display) -> Result<(), Error> {
        if self.is_printed(&value) {
            self.fields.other(self.name, value);
        }
        Ok(())
    }
}

type Skipped = Impossible<(), Error>;
type Name = &'static str;

macro_rules! keep {
    ($how:ident: $($method:ident($type:ty))*) => { $(fn $method(self, value: $type) -> Result<(), Error> { self.$how(value) })* };
}

macro_rules! skip {
    ($ok:ty: $($method:ident($($type:ty),*))*) => { $(fn $method(self, $(_: $type),*) -> Result<$ok, Error> { Err(Error) })* };
}

impl Serializer for &mut Visitor<'_> {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Skipped;
    type SerializeTuple = Skipped;
    type SerializeTupleStruct = Skipped;
    type SerializeTupleVariant = Skipped;
    type SerializeMap = Skipped;
    type SerializeStruct = Self;
    type SerializeStructVariant = Skipped;

    keep!(number: serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64));
    keep!(number: serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64));
    keep!(other: serialize_f32(f32) serialize_f64(f64) serialize_char(char) serialize_str(&str));
    skip!((): serialize_none() serialize_unit() serialize_unit_struct(Name) serialize_bytes(&[u8]));
    skip!(Skipped: serialize_tuple(usize) serialize_tuple_struct(Name, usize) serialize_map(Option<usize>));
    skip!(Skipped: serialize_tuple_variant(Name, u32, Name, usize) serialize_struct_variant(Name, u32, Name, usize));

    fn serialize_bool(self, value: bool) -> Result<(), Error> {
        self.fields.flag(self.name, value);
        Ok(())
    }

    fn serialize_unit_variant(self, _: Name, _: u32, variant: Name) -> Result<(), Error> {
        self.other(variant)
    }

    fn serialize_seq(self, length: Option<usize>) -> Result<Skipped, Error> {
        self.fields.list(self.name, length.ok_or(Error)?);
        Err(Error)
    }

    fn serialize_struct(self, _: Name, _: usize) -> Result<Self, Error> {
        if self.name.is_empty() { Ok(self) } else { Err(Error) }
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: Name, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        _: Name,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }
}

impl SerializeStruct for &mut Visitor<'_> {
    type Ok = ();
    type Error = Error;

    fn serialize_field<T: Serialize + ?Sized>(&mut self, name: Name, value: &T) -> Result<(), Error> {
        self.name = name;
        value.serialize(&mut **self).or(Ok(()))
    }

    fn end(self) -> Result<(), Error> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fmt;

    use serde::Serialize;

    use super::*;

    #[derive(Serialize)]
    struct Secret<T>(T);

    impl<T> Debug for Secret<T> {
        fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            out.write_str("***")
        }
    }

    #[derive(Debug, Serialize)]
    struct Login {
        user: &'static str,
        password: Secret<&'static str>,
        pin: Secret<u32>,
        attempt: u32,
    }

    #[test]
    fn a_field_that_debug_hides_is_not_recorded() {
        let login = Login { user: "alice", password: Secret("hunter2"), pin: Secret(4711), attempt: 1000 };
        let mut visitor = Visitor { fields: Fields::default(), name: "", message: &login, printed: None };
        login.serialize(&mut visitor).unwrap();

        let mut expected = Fields::default();
        expected.other("user", "alice");
        expected.number("attempt", 1000);
        assert_eq!(visitor.fields, expected);
    }
}
