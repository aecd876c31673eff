//! Lets the macros take a program's own types for ids, terms and indexes, such as `struct Term(u64)`.
//!
//! Macros cannot see types, so `__read!` uses autoref specialization: method resolution chooses the implementation with
//! the most references whose bounds hold. It does so twice:
//!
//! 1. [`Unwrap`] passes on a type that the use [takes](Takes) as it is. This comes first, so that a value whose type is
//!    not inferred yet, such as a literal, is one of those. From any other type, it removes a reference or an `Option`.
//! 2. [`Read`] converts what remains, or formats it.

use std::any::type_name;
use std::fmt::{self, Debug, Display, Write as _};
use std::io::Write as _;
use std::marker::PhantomData;
use std::sync::atomic::{AtomicBool, Ordering};

use peerscope_format::value::{FieldType, Id};
use peerscope_format::varint::Sink;
use peerscope_format::vocabulary::Kind;

use super::debug_text::{Compound, labeled_number, newtype_content, unquoted};
use super::{Arg, Layout, Sealed};
use crate::recording::context::peer::{Current, PeerId, TermArg};
use crate::recording::emit::emit;
use crate::recording::site::Site;

/// A use of a value, and a type that it takes without reading a newtype.
pub trait Takes<'a, T: ?Sized> {
    /// What the macro passes on.
    type Output;
    /// Converts the value.
    fn take(value: &'a T) -> Self::Output;
}

/// A use that takes newtypes, in an `Option` or not.
pub trait Reads<const OPTIONAL: bool> {
    /// What the macro passes on.
    type Output;
    /// Converts the value, which is absent only if it is `OPTIONAL`.
    fn finish(value: Option<Reading>) -> Self::Output;
}

/// A use of an id. A term may also convert to a peer's id, such as that of its leader, but that is not its number.
pub trait OfId {}

/// The use as a term or an index. The output is `None` if the value shows no number.
#[derive(Debug)]
pub struct AsNumber;

impl<T: TermArg> Takes<'_, T> for AsNumber {
    type Output = Option<T>;
    #[inline(always)]
    fn take(value: &T) -> Option<T> {
        Some(*value)
    }
}

impl Reads<false> for AsNumber {
    type Output = Option<u64>;
    fn finish(value: Option<Reading>) -> Option<u64> {
        value?.number()
    }
}

/// The use as a peer's id.
#[derive(Debug)]
pub struct AsId;

impl OfId for AsId {}

impl<T: Clone + Into<PeerId>> Takes<'_, T> for AsId {
    type Output = PeerId;
    fn take(value: &T) -> PeerId {
        value.clone().into()
    }
}

impl Reads<false> for AsId {
    type Output = PeerId;
    fn finish(value: Option<Reading>) -> PeerId {
        value.expect("only an `Option` can be absent").id()
    }
}

/// The use as the id of a peer that may be unknown.
#[derive(Debug)]
pub struct AsOptionalId;

impl OfId for AsOptionalId {}

impl<T: Clone + Into<PeerId>> Takes<'_, T> for AsOptionalId {
    type Output = Option<PeerId>;
    fn take(value: &T) -> Option<PeerId> {
        Some(value.clone().into())
    }
}

impl<const OPTIONAL: bool> Reads<OPTIONAL> for AsOptionalId {
    type Output = Option<PeerId>;
    fn finish(value: Option<Reading>) -> Option<PeerId> {
        value.map(Reading::id)
    }
}

/// The use as a standard field of an event. [`sort_of`] gives the parameter.
#[derive(Debug)]
pub struct AsField<const SORT: u8>;

const ID: u8 = 0;
const NUMBER: u8 = 1;
const OTHER: u8 = 2;

/// Tells whether the field `name` of `kind` is an id, a number or neither.
pub const fn sort_of(kind: Kind, name: &str) -> u8 {
    let mut fields = kind.fields();
    while let [field, rest @ ..] = fields {
        if field.name.eq_ignore_ascii_case(name) {
            return match field.ty {
                FieldType::Id => ID,
                FieldType::Term | FieldType::Index | FieldType::Count => NUMBER,
                _ => OTHER,
            };
        }
        fields = rest;
    }
    OTHER
}

macro_rules! fields {
    ($($sort:ident: ($($bound:tt)+)),*) => { $(impl<'a, T: 'a + $($bound)+> Takes<'a, T> for AsField<$sort> {
        type Output = &'a T;
        #[inline(always)]
        fn take(value: &'a T) -> &'a T { value }
    })* };
}
// Any other field is passed on whatever its type, so that the compiler's error is that of `Arg`.
fields!(ID: (Arg + ?Sized), NUMBER: (Arg + ?Sized), OTHER: (?Sized));

impl OfId for AsField<ID> {}

impl<const OPTIONAL: bool> Reads<OPTIONAL> for AsField<ID> {
    type Output = Box<Field>;
    fn finish(value: Option<Reading>) -> Box<Field> {
        Box::new(Field(value.map(Reading::id)))
    }
}

impl<const OPTIONAL: bool> Reads<OPTIONAL> for AsField<NUMBER> {
    type Output = Box<Field>;
    fn finish(value: Option<Reading>) -> Box<Field> {
        Box::new(Field(value.and_then(Reading::number).map(PeerId::from)))
    }
}

/// A field that was read from a newtype: a number, a text or nothing. It is boxed, because `__field!` dereferences it.
pub struct Field(Option<PeerId>);

impl Field {
    fn value(&self) -> Option<Id<'_>> {
        self.0.as_ref().map(PeerId::as_id)
    }
}

impl Debug for Field {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Some(value) => Display::fmt(value, out),
            None => out.write_str("None"),
        }
    }
}

impl Sealed for Field {}

impl Arg for Field {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        self.value().max_len()
    }
    fn put(&self, sink: &mut impl Sink) {
        self.value().put(sink);
    }
}

/// The argument of a macro, for the use `U`.
#[derive(Debug)]
pub struct Given<'a, T: ?Sized, U>(&'a T, PhantomData<U>);

impl<'a, T: ?Sized, U> Given<'a, T, U> {
    /// Wraps `value`.
    #[inline(always)]
    pub fn new(value: &'a T) -> Self {
        Given(value, PhantomData)
    }
}

/// A value that its use takes as it is.
#[derive(Debug)]
pub struct Taken<'a, T: ?Sized, U>(&'a T, PhantomData<U>);

impl<'a, T: ?Sized, U: Takes<'a, T>> Taken<'a, T, U> {
    /// Takes the place of [`Read`].
    #[inline(always)]
    pub fn peerscope_read(&self) -> U::Output {
        U::take(self.0)
    }
}

/// Any other value.
#[derive(Debug)]
pub struct Unwrapped<'a, T: ?Sized, U, const OPTIONAL: bool>(Option<&'a T>, PhantomData<U>);

/// The first choice.
pub trait Unwrap {
    /// [`Taken`] or [`Unwrapped`].
    type Output;
    /// Chooses.
    fn peerscope_unwrap(self) -> Self::Output;
}

impl<'a, T: ?Sized, U: Takes<'a, T>> Unwrap for &&&&&&Given<'a, T, U> {
    type Output = Taken<'a, T, U>;
    #[inline(always)]
    fn peerscope_unwrap(self) -> Self::Output {
        Taken(self.0, PhantomData)
    }
}

macro_rules! unwrap {
    ($($given:ty, ($($bound:tt)*), $optional:literal, |$value:ident| $inner:expr;)*) => { $(
        impl<'a, T: $($bound)*, U> Unwrap for $given {
            type Output = Unwrapped<'a, T, U, $optional>;
            fn peerscope_unwrap(self) -> Self::Output {
                let $value = self.0;
                Unwrapped($inner, PhantomData)
            }
        }
    )* };
}
unwrap! {
    &&&&&Given<'a, Option<&'a T>, U>, (?Sized), true, |value| *value;
    &&&&Given<'a, Option<T>, U>, (Sized), true, |value| value.as_ref();
    &&&Given<'a, &'a Option<T>, U>, (Sized), true, |value| value.as_ref();
    &&Given<'a, &'a T, U>, (?Sized), false, |value| Some(*value);
    &Given<'a, T, U>, (?Sized), false, |value| Some(value);
}

/// The second choice.
pub trait Read {
    /// The output of the use.
    type Output;
    /// Reads the value.
    fn peerscope_read(self) -> Self::Output;
}

macro_rules! read {
    ($($unwrapped:ty, ($($bound:tt)+), ($($use:ident)?), |$value:ident| $reading:expr;)*) => { $(
        impl<T: $($bound)+, U: Reads<OPTIONAL> $(+ $use)?, const OPTIONAL: bool> Read for $unwrapped {
            type Output = U::Output;
            fn peerscope_read(self) -> U::Output {
                U::finish(self.0.map(|$value| $reading))
            }
        }
    )* };
}
read! {
    &&&&&&&Unwrapped<'_, T, U, OPTIONAL>, (Clone + Into<PeerId>), (OfId), |value| Reading::Id(value.clone().into());
    &&&&&&Unwrapped<'_, T, U, OPTIONAL>, (Clone + Into<u64>), (), |value| Reading::Number(value.clone().into());
    &&&&&Unwrapped<'_, T, U, OPTIONAL>, (AsRef<str> + ?Sized), (OfId), |value| Reading::Id(value.as_ref().into());
    &&&&Unwrapped<'_, T, U, OPTIONAL>, (Debug + Display + ?Sized), (), |value| shown::<T>(Some(&value), Some(&value));
    &&&Unwrapped<'_, T, U, OPTIONAL>, (Debug + ?Sized), (), |value| shown::<T>(Some(&value), None);
    &&Unwrapped<'_, T, U, OPTIONAL>, (Display + ?Sized), (), |value| shown::<T>(None, Some(&value));
}

/// No type implements this. It words the compiler's error.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be recorded here as an id, a term or an index",
    label = "expected a number, an id, or a newtype with `Debug`, `Display` or `Into<u64>`",
    note = "a term cannot be an `Option`; the `vote` of `raft_state!` must be one, or a signed integer"
)]
pub trait Readable {}

impl<T: ?Sized, U, const OPTIONAL: bool> Unwrapped<'_, T, U, OPTIONAL> {
    /// The last choice, which does not compile.
    pub fn peerscope_read<V>(&self) -> V
    where
        T: Readable,
    {
        unreachable!("no type is `Readable`")
    }
}

/// What a newtype tells about itself.
#[derive(Debug)]
#[allow(missing_docs, reason = "only for the macros")]
pub enum Reading {
    Id(PeerId),
    Number(u64),
    Shown { type_name: &'static str, debug: Option<String>, display: Option<String> },
}

fn shown<T: ?Sized>(debug: Option<&dyn Debug>, display: Option<&dyn Display>) -> Reading {
    Reading::Shown {
        type_name: type_name::<T>(),
        debug: debug.map(|value| text(format_args!("{value:?}"))),
        display: display.map(|value| text(format_args!("{value}"))),
    }
}

/// As `format!`, which panics if the user's implementation fails.
pub(crate) fn text(arguments: fmt::Arguments<'_>) -> String {
    // Most texts fit, and growing a string costs more than formatting them.
    let mut text = String::with_capacity(128);
    let _ = text.write_fmt(arguments);
    text
}

impl Reading {
    /// An id need not be a number, so every value has one: the content of a newtype, or else its text.
    fn id(self) -> PeerId {
        let (type_name, debug, display) = match self {
            Reading::Id(id) => return id,
            Reading::Number(number) => return number.into(),
            Reading::Shown { type_name, debug, display } => (type_name, debug, display),
        };
        let Some(debug) = debug else { return display.unwrap_or_default().into() };
        let content = newtype_content(&debug, type_name).unwrap_or(&debug);
        match display {
            Some(display) if Compound::parse(content).is_some() => display.into(),
            _ => unquoted(content).into(),
        }
    }

    fn number(self) -> Option<u64> {
        let (type_name, debug, display) = match self {
            Reading::Id(_) => return None,
            Reading::Number(number) => return Some(number),
            Reading::Shown { type_name, debug, display } => (type_name, debug, display),
        };
        let read = |text: String| labeled_number(newtype_content(&text, type_name).unwrap_or(&text));
        let number = match (debug.and_then(read), display.and_then(read)) {
            // One of them counts from another base, and we cannot tell which.
            (Some(one), Some(other)) if one != other => None,
            (one, other) => one.or(other),
        };
        if number.is_none() {
            report_unreadable(type_name);
        }
        number
    }
}

/// Records a coverage gap, and warns once.
#[cold]
fn report_unreadable(type_name: &str) {
    static GAP: Site =
        Site::log("", "warn", "coverage", "terms or indexes of the type {name}: {why}", &["name", "why"]);
    static HAS_WARNED: AtomicBool = AtomicBool::new(false);
    const WHY: &str = "its text is not one plain number; pass the number, or implement `Into<u64>`";
    if !GAP.is_recorded() && !GAP.is_printed() {
        return;
    }
    emit(&GAP, &Current, (type_name, WHY));
    if !HAS_WARNED.swap(true, Ordering::Relaxed) {
        // If stderr is closed, the gap remains.
        let _ = writeln!(std::io::stderr(), "peerscope: cannot record a term or index of the type {type_name}: {WHY}");
    }
}
