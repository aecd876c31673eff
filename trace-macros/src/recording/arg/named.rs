//! Lets a macro choose, at compile time, between recording a value directly and formatting it as text.
//!
//! Macros cannot see types, so this uses autoref specialization. Method resolution prefers [`TypedArg`], which exists
//! for numbers, booleans and strings, and falls back to [`FormattedArg`] for all other types.

use std::fmt;

#[cfg(feature = "tracing")]
use peerscope_format::value::Id;

#[cfg(feature = "tracing")]
use super::decoded::Decoded;
use super::{Arg, FormatsOnce};

/// Wraps a named value of an event. The macros call the methods on `&Named`. For [`Typed`] types, the method of
/// [`TypedArg`] matches directly and returns the value itself. Other types match only after the compiler adds a
/// reference, which selects [`FormattedArg`].
#[derive(Debug)]
pub struct Named<'a, T: ?Sized>(pub &'a T);

/// A result that a macro dereferences, because for other types the same method returns a reference. The hot path then
/// has nothing to drop, and no second reference to keep in memory.
#[derive(Debug)]
pub struct Owned<T>(pub(crate) T);

impl<T> std::ops::Deref for Owned<T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

/// Types that are recorded and mirrored as they are.
#[cfg(feature = "tracing")]
pub trait Typed: Arg + tracing::Value {}
/// Types that are recorded as they are.
#[cfg(not(feature = "tracing"))]
pub trait Typed: Arg {}

macro_rules! typed {
    ($($ty:ty)*) => { $(impl Typed for $ty {})* };
}
// `f32` is left out. Records store floats as `f64`, and a widened `f32` prints with more digits than the original.
typed!(u8 i8 u16 i16 u32 i32 u64 i64 usize isize bool f64 str String);
impl<T: Typed + ?Sized> Typed for &T {}

/// The methods that are selected for [`Typed`] values.
pub trait TypedArg<'a, T: ?Sized> {
    /// Returns the value itself, without formatting `text`.
    fn peerscope_once(&self, text: fmt::Arguments<'_>) -> &'a T;
    /// The same, for the copy of the event that goes to `tracing`.
    fn peerscope_mirror(&self, text: fmt::Arguments<'_>) -> &'a T;
}

impl<'a, T: Typed + ?Sized> TypedArg<'a, T> for Named<'a, T> {
    #[inline]
    fn peerscope_once(&self, _text: fmt::Arguments<'_>) -> &'a T {
        self.0
    }
    #[inline]
    fn peerscope_mirror(&self, _text: fmt::Arguments<'_>) -> &'a T {
        self.0
    }
}

/// The fallback methods for all other values.
pub trait FormattedArg {
    /// Returns `text`, which is the value as its placeholder in the template specifies.
    fn peerscope_once<'t>(&self, text: fmt::Arguments<'t>) -> Owned<FormatsOnce<'t>>;
    /// The same, for the copy of the event that goes to `tracing`.
    #[cfg(feature = "tracing")]
    fn peerscope_mirror<'t>(&self, text: fmt::Arguments<'t>) -> tracing::field::DisplayValue<fmt::Arguments<'t>>;
}

impl<T: ?Sized> FormattedArg for &Named<'_, T> {
    #[inline]
    fn peerscope_once<'t>(&self, text: fmt::Arguments<'t>) -> Owned<FormatsOnce<'t>> {
        Owned(FormatsOnce::new(text))
    }
    #[cfg(feature = "tracing")]
    #[inline]
    fn peerscope_mirror<'t>(&self, text: fmt::Arguments<'t>) -> tracing::field::DisplayValue<fmt::Arguments<'t>> {
        tracing::field::display(text)
    }
}

/// Mirrors ids as they are recorded. Their `Debug` form is `Number(2)`.
macro_rules! ids {
    ($($ty:ty),*) => { $(
        #[cfg(feature = "tracing")]
        impl Named<'_, $ty> {
            /// As [`FormattedArg::peerscope_mirror`], over which method resolution prefers it. In another crate, that
            /// would make an id of any value whose type is not inferred yet, so it is private.
            pub(crate) fn peerscope_mirror(&self, _text: fmt::Arguments<'_>) -> tracing::field::DisplayValue<Decoded> {
                tracing::field::display(Decoded::of_one(self.0))
            }
        }
    )* };
}
ids!(Id<'_>, Option<Id<'_>>, Vec<Id<'_>>);
