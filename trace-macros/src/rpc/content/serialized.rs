//! Writes a value that has `Serialize` in the syntax of `Debug`.

use std::any::type_name;
use std::fmt::{Debug, Display, Write as _};

// Older versions of serde do not let a serializer fail with `fmt::Error`.
use ::serde::de::value::Error;
use ::serde::{Serialize, Serializer, ser};

type Result = std::result::Result<(), Error>;

/// If the value fails to serialize, the text ends there.
pub(super) fn text(value: &(impl Serialize + ?Sized)) -> String {
    let mut writer = Writer(String::new());
    let _ = value.serialize(&mut writer);
    writer.0
}

struct Writer(String);

impl Writer {
    fn put(&mut self, text: impl Display) -> Result {
        write!(self.0, "{text}").map_err(ser::Error::custom)
    }

    fn scalar(&mut self, value: impl Debug) -> Result {
        self.put(format_args!("{value:?}"))
    }

    fn open(&mut self, name: &str, [open, close]: [char; 2]) -> Opened<'_> {
        self.0.push_str(name);
        self.0.push(open);
        Ok(Items { writer: self, close, previous: Field::None })
    }

    fn wrap(&mut self, name: &str, value: &(impl Serialize + ?Sized)) -> Result {
        let mut items = self.open(name, TUPLE)?;
        items.item(value)?;
        items.close()
    }
}

const TUPLE: [char; 2] = ['(', ')'];
const LIST: [char; 2] = ['[', ']'];
const UNORDERED: [char; 2] = ['{', '}'];

/// The inside of a pair of brackets.
struct Items<'a> {
    writer: &'a mut Writer,
    close: char,
    previous: Field,
}

/// What a field of a struct is to serde.
#[derive(Clone, Copy, PartialEq)]
enum Field {
    None,
    /// The tag of `#[serde(tag = "...")]`.
    InternalTag,
    /// The tag of `#[serde(tag = "...", content = "...")]`. The content follows it.
    AdjacentTag,
    Other,
}

impl Field {
    /// A serializer is not told which field is a tag, so the type of its value is the only sign. A field that the program
    /// has declared cannot be a bare `str`.
    fn of<T: ?Sized>() -> Field {
        match type_name::<T>() {
            "str" => Field::InternalTag,
            name if name.ends_with("::AdjacentlyTaggedEnumVariant") => Field::AdjacentTag,
            _ => Field::Other,
        }
    }
}

type Opened<'a> = std::result::Result<Items<'a>, Error>;

impl Items<'_> {
    fn item(&mut self, value: &(impl Serialize + ?Sized)) -> Result {
        value.serialize(&mut *self.writer)?;
        self.writer.put(',')
    }

    /// A tag and its content get the names that the summary knows, whichever the program has chosen.
    fn field<T: Serialize + ?Sized>(&mut self, name: &str, value: &T) -> Result {
        let field = Field::of::<T>();
        let name = match (std::mem::replace(&mut self.previous, field), field) {
            (Field::None, Field::InternalTag | Field::AdjacentTag) => "type",
            (Field::AdjacentTag, _) => "content",
            _ => name,
        };
        self.writer.put(format_args!("{name}:"))?;
        self.item(value)
    }

    fn close(self) -> Result {
        if self.writer.0.ends_with(',') {
            self.writer.0.pop();
        }
        self.writer.put(self.close)
    }
}

macro_rules! scalars {
    ($($method:ident $type:ty),*) => { $(fn $method(self, value: $type) -> Result { self.scalar(value) })* };
}

impl<'a> Serializer for &'a mut Writer {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Items<'a>;
    type SerializeTuple = Items<'a>;
    type SerializeTupleStruct = Items<'a>;
    type SerializeTupleVariant = Items<'a>;
    type SerializeMap = Items<'a>;
    type SerializeStruct = Items<'a>;
    type SerializeStructVariant = Items<'a>;

    scalars!(serialize_u8 u8, serialize_u16 u16, serialize_u32 u32, serialize_u64 u64, serialize_u128 u128);
    scalars!(serialize_i8 i8, serialize_i16 i16, serialize_i32 i32, serialize_i64 i64, serialize_i128 i128);
    scalars!(serialize_f32 f32, serialize_f64 f64, serialize_bool bool);
    scalars!(serialize_char char, serialize_str &str, serialize_bytes &[u8]);

    fn serialize_none(self) -> Result {
        self.put("None")
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result {
        self.wrap("Some", value)
    }

    fn serialize_unit(self) -> Result {
        self.scalar(())
    }

    fn serialize_unit_struct(self, name: &'static str) -> Result {
        self.put(name)
    }

    fn serialize_unit_variant(self, _: &'static str, _: u32, variant: &'static str) -> Result {
        self.put(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: &'static str, value: &T) -> Result {
        self.wrap(name, value)
    }

    fn serialize_newtype_variant<T>(self, _: &'static str, _: u32, variant: &'static str, value: &T) -> Result
    where
        T: Serialize + ?Sized,
    {
        self.wrap(variant, value)
    }

    fn serialize_seq(self, _: Option<usize>) -> Opened<'a> {
        self.open("", LIST)
    }

    /// Serde has no sets. The name of the collection's type is the only sign that its order means nothing.
    fn collect_seq<I: IntoIterator<Item: Serialize>>(self, collection: I) -> Result {
        let path = type_name::<I>().split('<').next().unwrap_or_default();
        let is_unordered = path.ends_with("HashSet") || path.ends_with("BinaryHeap");
        let mut items = self.open("", if is_unordered { UNORDERED } else { LIST })?;
        for value in collection {
            items.item(&value)?;
        }
        items.close()
    }

    fn serialize_tuple(self, _: usize) -> Opened<'a> {
        // An array is serialized as a tuple, and must equal a slice.
        self.open("", LIST)
    }

    fn serialize_tuple_struct(self, name: &'static str, _: usize) -> Opened<'a> {
        self.open(name, TUPLE)
    }

    fn serialize_tuple_variant(self, _: &'static str, _: u32, variant: &'static str, _: usize) -> Opened<'a> {
        self.open(variant, TUPLE)
    }

    fn serialize_map(self, _: Option<usize>) -> Opened<'a> {
        self.open("", UNORDERED)
    }

    fn serialize_struct(self, name: &'static str, _: usize) -> Opened<'a> {
        self.open(name, UNORDERED)
    }

    fn serialize_struct_variant(self, _: &'static str, _: u32, variant: &'static str, _: usize) -> Opened<'a> {
        self.open(variant, UNORDERED)
    }
}

macro_rules! compounds {
    ($($trait:ident $method:ident => $own:ident ($($name:ident)?)),*) => { $(impl ser::$trait for Items<'_> {
        type Ok = ();
        type Error = Error;
        fn $method<T: Serialize + ?Sized>(&mut self, $($name: &'static str,)? value: &T) -> Result {
            self.$own($($name,)? value)
        }
        fn end(self) -> Result { self.close() }
    })* };
}
compounds!(SerializeSeq serialize_element => item (), SerializeTuple serialize_element => item ());
compounds!(SerializeTupleStruct serialize_field => item (), SerializeTupleVariant serialize_field => item ());
compounds!(SerializeStruct serialize_field => field (name), SerializeStructVariant serialize_field => field (name));

impl ser::SerializeMap for Items<'_> {
    type Ok = ();
    type Error = Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result {
        key.serialize(&mut *self.writer)?;
        self.writer.put(':')
    }

    /// A struct with `#[serde(flatten)]` is a map, in which a tag can have any position.
    fn serialize_entry<K: Serialize + ?Sized, V: Serialize + ?Sized>(&mut self, key: &K, value: &V) -> Result {
        let field = Field::of::<V>();
        match (std::mem::replace(&mut self.previous, field), field) {
            (_, Field::InternalTag | Field::AdjacentTag) => self.serialize_key("type")?,
            (Field::AdjacentTag, _) => self.serialize_key("content")?,
            _ => self.serialize_key(key)?,
        }
        self.item(value)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result {
        self.item(value)
    }

    fn end(self) -> Result {
        self.close()
    }
}
