//! Serializes the fields of a trace event as a JSON object. Ids are written as strings, as in all other JSON output.

use peerscope_format::value::FromValue;
use peerscope_format::vocabulary::{Common, Kind};
use peerscope_trace::model::Event;
use serde::{Serialize, Serializer};

use peerscope_format::shape::Slot;
use peerscope_format::value::{FieldType, ValueRef};

/// The fields of one event, or of both ends of a message.
pub struct Fields<'t> {
    /// The second event adds the fields that the first lacks.
    pub events: [Option<Event<'t>>; 2],
    /// The names of the fields that are left out.
    pub except: &'static [&'static str],
}

impl<'t> Fields<'t> {
    /// All fields of one event.
    pub fn of(event: Event<'t>) -> Self {
        Fields { events: [Some(event), None], except: &[] }
    }
}

impl Serialize for Fields<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let [first, second] = self.events.map(|event| move || event.into_iter().flat_map(recorded));
        let added = second().filter(|(name, _)| first().all(|(other, _)| other != *name));
        serializer.collect_map(first().chain(added).filter(|(name, _)| !self.except.contains(name)))
    }
}

fn recorded(event: Event<'_>) -> impl Iterator<Item = (&str, Field<'_>)> {
    let declared = event.kind().map_or(&[][..], Kind::fields);
    event.record().fields().filter_map(move |(name, slot, value)| {
        let ty = match slot {
            Slot::Own(index) => declared[usize::from(index)].ty,
            Slot::Common(Common::Restored) => FieldType::Flag,
            Slot::Common(_) => return None,
            Slot::Extra => FieldType::Any,
        };
        // A typed field that is null is absent, except that a null vote means "no vote".
        let keeps_null = ty == FieldType::Any || (ty == FieldType::Id && matches!(name, "vote" | "for"));
        (keeps_null || !matches!(value, ValueRef::Null)).then_some((name, Field(value, ty)))
    })
}

/// A value with its declared type.
pub struct Field<'t>(ValueRef<'t>, FieldType);

impl<'t> Field<'t> {
    /// A value that may have any type.
    pub fn untyped(value: ValueRef<'t>) -> Self {
        Field(value, FieldType::Any)
    }
}

impl Serialize for Field<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        use FieldType::{Any, Count, Entries, Id, IdSets, Ids, Index, Nanos, Term};
        let Field(value, ty) = *self;
        match (value, ty) {
            (ValueRef::U64(_) | ValueRef::I64(_), Id | Ids | IdSets) => serializer.collect_str(&value),
            (ValueRef::Text(_), Count | Term | Index | Nanos) if let Some(number) = u64::from_value(value) => {
                serializer.serialize_u64(number)
            }
            (ValueRef::Null, _) => serializer.serialize_none(),
            (ValueRef::Bool(flag), _) => serializer.serialize_bool(flag),
            (ValueRef::U64(number), _) => serializer.serialize_u64(number),
            (ValueRef::I64(number), _) => serializer.serialize_i64(number),
            (ValueRef::F64(number), _) if number.is_finite() => serializer.serialize_f64(number),
            (ValueRef::F64(_) | ValueRef::Text(_), _) => serializer.collect_str(&value),
            (ValueRef::List(list), _) => serializer.collect_seq(list.iter().map(|item| Field(item, ty))),
            (ValueRef::Map(map), _) => {
                let type_of = |name| if ty == Entries && name == "digest" { Id } else { Any };
                serializer.collect_map(map.iter().map(|(name, item)| (name, Field(item, type_of(name)))))
            }
        }
    }
}
