//! Decodes the fields of a recorded event, either by name or into the typed struct of its kind.
//!
//! A record stores only values. Their names and encodings are in its *shape*, which is stored once for each call site.
//! A reader can therefore decode even the kinds and fields that it does not know.

use crate::corrupt::Corrupt;
use crate::table::Strings;
pub use crate::value::encoding::{Encoding, Field};
use crate::value::{FieldType, FromValue, NUMBER_TAG, ValueRef};
use crate::varint::Cursor;
use crate::vocabulary::{Body, Common, Kind, OwnFields, Typed};

/// The layout of the records of one call site.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Shape {
    /// The kind's name; one that the vocabulary does not know is kept.
    pub kind: Box<str>,
    /// The fields, in the order of their values in a record.
    pub fields: Box<[Field]>,
}

/// A shape whose names have been looked up in the vocabulary, so that reading a record compares no strings.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct ResolvedShape {
    /// The shape as it was written.
    pub shape: Shape,
    /// Its kind, where the vocabulary knows it.
    pub kind: Option<Kind>,
    slots: Box<[Slot]>,
    /// The steps that decode the fields that the vocabulary defines for this kind (its *own* fields).
    steps: Box<[Step]>,
    /// The encodings of the fields that are not constants.
    stored: Box<[Encoding]>,
    /// The source line, if it is a constant.
    src: Option<Box<str>>,
    /// A bit for each common field that it has.
    commons: u8,
}

/// One step in decoding a record's own fields.
#[derive(Clone, Debug)]
enum Step {
    /// The own field with this number is an integer, which most are.
    Number(u8),
    /// The own field with this number is in the string table.
    TextRef(u8),
    /// The own field with this number is self-describing, as many are in traces from Go.
    Any(u8),
    /// The own field with this number is this constant.
    ConstNumber(u8, u64),
    /// The same for text.
    ConstText(u8, Box<str>),
    /// The own field with this number is the shape's field with this index.
    Value(u8, usize),
    /// Skip an integer that is not an own field.
    PassNumber,
    /// Skip the shape's field with this index, which is not an own field.
    Pass(usize),
}

/// Computes the steps that decode the own fields. Other constants take no bytes in a record, so they need no step.
fn steps(fields: &[Field], slots: &[Slot]) -> Box<[Step]> {
    let last = slots.iter().rposition(|slot| matches!(slot, Slot::Own(_))).map_or(0, |last| last + 1);
    let step = |(place, (field, slot)): (usize, (&Field, &Slot))| {
        Some(match (slot, &field.encoding) {
            (Slot::Own(own), Encoding::U64) => Step::Number(*own),
            (Slot::Own(own), Encoding::TextRef) => Step::TextRef(*own),
            (Slot::Own(own), Encoding::Any) => Step::Any(*own),
            (Slot::Own(own), constant @ Encoding::Const(_)) => {
                match constant.decode(&mut Cursor::new(&[]), &Strings::default()) {
                    Ok(ValueRef::U64(number)) => Step::ConstNumber(*own, number),
                    Ok(ValueRef::Text(text)) => Step::ConstText(*own, text.into()),
                    _ => Step::Value(*own, place),
                }
            }
            (Slot::Own(own), _) => Step::Value(*own, place),
            (_, Encoding::Const(_)) => return None,
            (_, Encoding::U64 | Encoding::I64 | Encoding::TextRef) => Step::PassNumber,
            _ => Step::Pass(place),
        })
    };
    fields.iter().zip(slots).take(last).enumerate().filter_map(step).collect()
}

/// How a recorded field relates to the vocabulary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Slot {
    /// The field with this index in [`Kind::fields`].
    Own(u8),
    /// A field that every event may have.
    Common(Common),
    /// A field that the vocabulary does not define for this kind.
    Extra,
}

impl ResolvedShape {
    /// Looks up the names of `shape`.
    pub fn new(shape: Shape) -> Self {
        let kind = Kind::from_name(&shape.kind);
        let slots: Box<[Slot]> = shape
            .fields
            .iter()
            .map(|field| {
                let own = kind.and_then(|kind| kind.fields().iter().position(|info| info.name == &*field.name));
                match (own, Common::from_name(&field.name)) {
                    (Some(place), _) => Slot::Own(place as u8),
                    (None, Some(common)) => Slot::Common(common),
                    (None, None) => Slot::Extra,
                }
            })
            .collect();
        let steps = steps(&shape.fields, &slots);
        let encodings = shape.fields.iter().map(|field| &field.encoding);
        let stored = encodings.filter(|encoding| !matches!(encoding, Encoding::Const(_))).cloned().collect();
        let src = slots.iter().rposition(|slot| *slot == Slot::Common(Common::Src)).and_then(|place| {
            let constant @ Encoding::Const(_) = &shape.fields[place].encoding else { return None };
            <&str>::from_value(constant.decode(&mut Cursor::new(&[]), &Strings::default()).ok()?).map(Box::from)
        });
        let bit_of = |slot: &Slot| if let Slot::Common(common) = slot { 1 << *common as u8 } else { 0 };
        let commons = slots.iter().fold(0, |bits, slot| bits | bit_of(slot));
        ResolvedShape { shape, kind, slots, steps, stored, src, commons }
    }

    /// Whether its records have this common field.
    #[inline]
    pub fn has_common(&self, common: Common) -> bool {
        self.commons & 1 << common as u8 != 0
    }

    /// Advances `cursor` past one record's values, and validates them.
    #[inline(always)]
    pub fn skip(&self, cursor: &mut Cursor<'_>, strings: &Strings) -> Result<(), Corrupt> {
        for encoding in &self.stored {
            match encoding {
                Encoding::U64 => drop(cursor.u64()?),
                Encoding::Any if cursor.eat(NUMBER_TAG) => drop(cursor.u64()?),
                other => other.skip(cursor, strings)?,
            }
        }
        Ok(())
    }
}

/// The encoded fields of one event.
#[derive(Clone, Copy, Debug)]
pub struct Record<'a> {
    shape: &'a ResolvedShape,
    payload: &'a [u8],
    strings: &'a Strings,
}

impl<'a> Record<'a> {
    /// Creates a record from a `payload` that [`ResolvedShape::skip`] has validated.
    #[doc(hidden)]
    pub fn new(shape: &'a ResolvedShape, payload: &'a [u8], strings: &'a Strings) -> Self {
        Record { shape, payload, strings }
    }

    /// The kind, or `None` for a custom or unknown kind.
    pub fn kind(&self) -> Option<Kind> {
        self.shape.kind
    }

    /// The name of the kind, including custom and unknown kinds.
    pub fn kind_name(&self) -> &'a str {
        &self.shape.shape.kind
    }

    /// Its layout.
    #[doc(hidden)]
    pub fn shape(&self) -> &'a Shape {
        &self.shape.shape
    }

    /// Its fields as they are stored. They refer to the string table of its file.
    #[doc(hidden)]
    pub fn encoded(&self) -> Result<&'a [u8], Corrupt> {
        let mut cursor = Cursor::new(self.payload);
        self.shape.skip(&mut cursor, self.strings)?;
        Ok(&self.payload[..cursor.position()])
    }

    /// All fields in the order in which they were written.
    pub fn fields(&self) -> impl Iterator<Item = (&'a str, Slot, ValueRef<'a>)> + use<'a> {
        let Record { shape, payload, strings } = *self;
        let mut cursor = Cursor::new(payload);
        shape.shape.fields.iter().zip(&shape.slots).map_while(move |(field, slot)| {
            let value = field.encoding.decode(&mut cursor, strings).ok()?;
            Some((&*field.name, *slot, value))
        })
    }

    /// The first field called `name`. Faster than searching [`Record::fields`], because it decodes no other.
    #[inline]
    pub fn field(&self, name: &str) -> Option<ValueRef<'a>> {
        self.nth(self.shape.shape.fields.iter().position(|field| *field.name == *name)?)
    }

    /// Whether the field `name` is missing or invalid, and the record means something else without it. The fields of
    /// the envelope, such as `peer`, are not part of a record, and always count as missing.
    #[cfg(feature = "json")]
    pub fn lacks_essential(&self, name: &str) -> bool {
        use crate::vocabulary::rules;
        let Some(kind) = self.kind().filter(|kind| rules::is_essential(*kind, name)) else { return false };
        // Most events rightly leave out a field that has a default.
        let Some(value) = self.field(name) else { return rules::is_required(kind, name) };
        let has_type = rules::declared(Some(kind)).any(|field| field.name == name && fits(value, field.ty));
        let is_variant = |names: &[&str]| <&str>::from_value(value).is_some_and(|text| names.contains(&text));
        !has_type || rules::variants(Some(kind), name).is_some_and(|variants| !is_variant(variants.names))
    }

    fn nth(&self, place: usize) -> Option<ValueRef<'a>> {
        let mut cursor = Cursor::new(self.payload);
        // The source line, level and topic are usually constants, which need no pass over the record.
        if !matches!(self.shape.shape.fields[place].encoding, Encoding::Const(_)) {
            (0..place).try_for_each(|earlier| self.skip(&mut cursor, earlier)).ok()?;
        }
        self.value(&mut cursor, place).ok()
    }

    /// Decodes the fields. A kind that is not in the vocabulary gives [`Body::Unknown`].
    pub fn body(&self) -> Body<'a> {
        self.shape.kind.map_or(Body::Unknown, |kind| Body::read(kind, self))
    }

    /// Decodes the fields if the record has this kind: `record.typed::<LockAcquire>()`. Faster than [`Record::body`],
    /// especially if few fields are used.
    #[inline]
    pub fn typed<T: Typed<'a>>(&self) -> Option<T> {
        (self.shape.kind == Some(T::KIND)).then(|| self.own())
    }

    fn value(&self, cursor: &mut Cursor<'a>, place: usize) -> Result<ValueRef<'a>, Corrupt> {
        self.shape.shape.fields[place].encoding.decode(cursor, self.strings)
    }

    #[inline]
    fn skip(&self, cursor: &mut Cursor<'a>, place: usize) -> Result<(), Corrupt> {
        self.shape.shape.fields[place].encoding.pass(cursor, self.strings)
    }

    /// A field that every event may have.
    pub fn common<T: FromValue<'a>>(&self, common: Common) -> Option<T> {
        if let (Common::Src, Some(src)) = (common, &self.shape.src) {
            return T::from_value(ValueRef::Text(src));
        }
        // If a field occurs twice, the last one wins, as in a typed body.
        let place = self.shape.slots.iter().rposition(|slot| *slot == Slot::Common(common))?;
        T::from_value(self.nth(place)?)
    }
}

impl<'a> OwnFields<'a> for Record<'a> {
    #[inline]
    fn own<T: Typed<'a>>(&self) -> T {
        let mut typed = T::default();
        // Most events are of these kinds. The others share one decoder, which compiles much faster.
        if const { matches!(T::KIND, Kind::LockAcquire | Kind::LockRelease) } {
            self.decode_into(&mut typed);
        } else {
            self.decode_any(&mut typed);
        }
        typed
    }
}

/// The setters of [`Typed`] as a trait object.
trait SetField<'a> {
    fn set_number(&mut self, field: u8, number: u64);
    fn set(&mut self, field: u8, value: ValueRef<'a>);
}

impl<'a, T: Typed<'a>> SetField<'a> for T {
    #[inline]
    fn set_number(&mut self, field: u8, number: u64) {
        Typed::set_number(self, field, number);
    }

    #[inline]
    fn set(&mut self, field: u8, value: ValueRef<'a>) {
        Typed::set(self, field, value);
    }
}

impl<'a> Record<'a> {
    fn decode_any(&self, typed: &mut dyn SetField<'a>) {
        self.decode_into(typed);
    }

    #[inline]
    fn decode_into(&self, typed: &mut (impl SetField<'a> + ?Sized)) {
        let mut cursor = Cursor::new(self.payload);
        for step in &self.shape.steps {
            // The record was validated before. If it is damaged nevertheless, the remaining fields are absent.
            let read = match *step {
                Step::Number(own) => cursor.u64().map(|number| typed.set_number(own, number)),
                Step::TextRef(own) => {
                    cursor.u64().and_then(|id| self.strings.get(id)).map(|text| typed.set(own, ValueRef::Text(text)))
                }
                Step::Any(own) if cursor.eat(NUMBER_TAG) => cursor.u64().map(|number| typed.set_number(own, number)),
                Step::Any(own) => ValueRef::decode(&mut cursor, self.strings).map(|value| typed.set(own, value)),
                Step::ConstNumber(own, number) => {
                    typed.set_number(own, number);
                    Ok(())
                }
                Step::ConstText(own, ref text) => {
                    typed.set(own, ValueRef::Text(text));
                    Ok(())
                }
                Step::PassNumber => cursor.u64().map(drop),
                Step::Value(own, place) => self.value(&mut cursor, place).map(|value| typed.set(own, value)),
                Step::Pass(place) => self.skip(&mut cursor, place),
            };
            if read.is_err() {
                break;
            }
        }
    }
}

/// Whether `value` can be read as `expected`. Null counts as absent, and always fits. Readers use this to report fields
/// of the wrong type.
#[doc(hidden)]
pub fn fits(value: ValueRef<'_>, expected: FieldType) -> bool {
    use crate::value::{Entries, Id, IdSets, Ids, MapRef};
    if matches!(value, ValueRef::Null) {
        return true;
    }
    match expected {
        FieldType::Id => Id::from_value(value).is_some(),
        FieldType::Text => <&str>::from_value(value).is_some(),
        FieldType::Flag => bool::from_value(value).is_some(),
        FieldType::Count | FieldType::Term | FieldType::Index | FieldType::Nanos => u64::from_value(value).is_some(),
        FieldType::Signed => i64::from_value(value).is_some(),
        FieldType::Any => true,
        FieldType::Ids => Ids::from_value(value).is_some(),
        FieldType::IdSets => IdSets::from_value(value).is_some(),
        FieldType::Entries => Entries::from_value(value).is_some(),
        FieldType::Map => MapRef::from_value(value).is_some(),
    }
}
