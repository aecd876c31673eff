//! Finds the scalar fields of a message, without visiting entries or snapshots.

use std::fmt::{Debug, Error};

use peerscope::raft::transport::Fields;
use serde::ser::{Impossible, Serialize, SerializeStruct, Serializer};

pub(crate) fn of(message: &impl Serialize) -> Fields {
    let mut visitor = Visitor::default();
    if peerscope::is_recording() {
        // An error skips a value that is not needed.
        let _ = message.serialize(&mut visitor);
    }
    visitor.fields
}

#[derive(Default)]
struct Visitor {
    fields: Fields,
    /// The name of the field being visited; empty for the message itself.
    name: &'static str,
}

impl Visitor {
    fn number(&mut self, value: impl TryInto<u64> + Copy + Debug) -> Result<(), Error> {
        let Ok(number) = value.try_into() else { return self.other(value) };
        self.fields.number(self.name, number);
        Ok(())
    }

    fn other(&mut self, value: impl Debug) -> Result<(), Error> {
        self.fields.other(self.name, value);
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

impl Serializer for &mut Visitor {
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

impl SerializeStruct for &mut Visitor {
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
