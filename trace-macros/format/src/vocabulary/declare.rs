//! The `vocabulary!` macro, which [`super`] uses to declare all event kinds.
//!
//! From one line per kind, it generates the `Kind` variant and its name, a struct with the typed fields, the code that
//! decodes a record into that struct, and a field table for JSON, the documentation and compile-time checks.

/// Declares the kinds; see its single use in the parent module.
macro_rules! vocabulary {
    ($(
        $(#[doc = $doc:literal])+
        $name:literal $kind:ident { $($field:ident $(= $field_name:literal)?: $ty:ident),* $(,)? }
    )+) => {
        /// An event kind. The order of the variants is not stable, so do not store their numbers.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Kind {
            $($(#[doc = $doc])+ $kind,)+
        }

        impl Kind {
            /// All kinds in the order of the vocabulary.
            pub const ALL: &'static [Kind] = &[$(Kind::$kind),+];

            /// The kind's name, as in JSON Lines.
            pub const fn name(self) -> &'static str {
                match self { $(Kind::$kind => $name,)+ }
            }

            /// The `tracing` target under which events of this kind are mirrored: `peerscope::` and the
            /// [topic](Kind::topic).
            pub const fn target(self) -> &'static str {
                match self { $(Kind::$kind => up_to_dot(concat!("peerscope::", $name)),)+ }
            }

            /// The documentation of this kind.
            pub const fn doc(self) -> &'static str {
                match self { $(Kind::$kind => concat!($($doc),+),)+ }
            }

            /// The kind's own fields.
            pub const fn fields(self) -> &'static [FieldInfo] {
                match self {
                    $(Kind::$kind => &[$(FieldInfo {
                        name: field_name!($field $($field_name)?),
                        ty: field_type!($ty),
                    }),*],)+
                }
            }
        }

        $(
            $(#[doc = $doc])+
            ///
            /// A field that the event does not carry, or carries with another type, is `None`.
            #[derive(Clone, Copy, Debug, Default)]
            pub struct $kind<'a> {
                $(
                    #[doc = concat!("The field `", field_name!($field $($field_name)?), "`.")]
                    pub $field: Option<rust_type!($ty)>,
                )*
                #[doc(hidden)]
                pub lifetime: PhantomData<&'a ()>,
            }

            const _: () = {
                #[repr(u8)]
                #[allow(dead_code, non_camel_case_types, clippy::enum_variant_names)]
                enum Slot { $($field,)* End }

                #[allow(unused_variables)]
                impl<'a> Typed<'a> for $kind<'a> {
                    const KIND: Kind = Kind::$kind;

                    #[inline]
                    fn set_number(&mut self, slot: u8, number: u64) {
                        match slot {
                            $(slot if slot == Slot::$field as u8 => {
                                self.$field = FromValue::from_value(ValueRef::U64(number));
                            })*
                            _ => {}
                        }
                    }

                    #[inline]
                    fn set(&mut self, slot: u8, value: ValueRef<'a>) {
                        match slot {
                            $(slot if slot == Slot::$field as u8 => self.$field = FromValue::from_value(value),)*
                            _ => {}
                        }
                    }
                }
            };
        )+

        /// An event's own fields, typed.
        #[derive(Clone, Copy, Debug)]
        pub enum Body<'a> {
            $($(#[doc = $doc])+ $kind($kind<'a>),)+
            /// A kind that is not in the vocabulary. Its fields are available untyped.
            Unknown,
        }

        impl<'a> Body<'a> {
            /// Reads the typed form of `record`, which is of this `kind`.
            pub(crate) fn read(kind: Kind, record: &impl OwnFields<'a>) -> Self {
                match kind { $(Kind::$kind => Body::$kind(record.own()),)+ }
            }
        }
    };
}

macro_rules! field_name {
    ($field:ident) => {
        stringify!($field)
    };
    ($field:ident $name:literal) => {
        $name
    };
}

macro_rules! rust_type {
    (Id) => { Id<'a> };
    (Text) => { &'a str };
    (Flag) => { bool };
    (Count) => { u64 };
    (Signed) => { i64 };
    (Term) => { crate::value::Term };
    (Index) => { crate::value::LogIndex };
    (Nanos) => { u64 };
    (Any) => { ValueRef<'a> };
    (Ids) => { crate::value::Ids<'a> };
    (IdSets) => { crate::value::IdSets<'a> };
    (Entries) => { crate::value::Entries<'a> };
    (Map) => { crate::value::MapRef<'a> };
}

macro_rules! field_type {
    ($ty:ident) => {
        FieldType::$ty
    };
}

pub(super) use {field_name, field_type, rust_type, vocabulary};
