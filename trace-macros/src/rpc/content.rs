//! Reads the content of a message, for [`call!`](crate::call), [`sent!`](crate::sent) and their counterparts.
//!
//! A message with `Serialize` or `Debug` first becomes a text in the syntax of `Debug`. Its digest, its name and its
//! Raft fields are read from that text. The macros choose the trait by autoref specialization: method resolution takes
//! the implementation of [`Describe`] with the most references whose bounds hold.

mod digest;
mod returned;
#[cfg(feature = "serde")]
mod serialized;
mod summary;

use std::any::type_name;
use std::borrow::Cow;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::ops::Deref;
use std::rc::Rc;
use std::sync::Arc;

pub use self::returned::{Opened, Returned};
pub(crate) use self::summary::{Fields, Request, Summary};
use crate::recording::arg::newtype::text;

/// The argument of a macro.
#[derive(Debug)]
pub struct Message<'a, T: ?Sized>(pub &'a T);

/// A pointer that has no content of its own, unlike some other types with `Deref`.
pub trait Pointer: Deref {}

impl<T: ?Sized> Pointer for &T {}
impl<T: ?Sized> Pointer for &mut T {}
impl<T: ?Sized> Pointer for Box<T> {}
impl<T: ?Sized> Pointer for Rc<T> {}
impl<T: ?Sized> Pointer for Arc<T> {}
impl<T: ?Sized + ToOwned> Pointer for Cow<'_, T> {}

impl<'a, P: Pointer> Message<'a, P> {
    /// Follows the pointer, which may lack a trait of its target: `Box<Vec<u8>>` is not `AsRef<[u8]>`.
    pub fn peerscope_follow(self) -> Message<'a, P::Target> {
        Message(&**self.0)
    }
}

/// The fallback for a message that is no pointer.
pub trait NoPointer: Sized {
    /// Returns the message.
    fn peerscope_follow(self) -> Self {
        self
    }
}

impl<T: ?Sized> NoPointer for Message<'_, T> {}

/// What an event says about a message.
#[derive(Debug)]
pub struct Content {
    pub(crate) digest: u64,
    pub(crate) summary: Summary,
}

impl Content {
    fn of_text<T: ?Sized>(text: &str) -> Self {
        Content { digest: digest::of_text(text), summary: Summary::of(text, type_name::<T>()) }
    }
}

/// For the command of a log entry.
impl Hash for Content {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.digest.hash(hasher);
    }
}

/// A way to read a message.
pub trait Describe {
    /// Reads it.
    fn peerscope_describe(self) -> Content;
}

impl<T: AsRef<[u8]> + ?Sized> Describe for &&&&Message<'_, T> {
    fn peerscope_describe(self) -> Content {
        let bytes = self.0.as_ref();
        // JSON is the only encoding that we can read without its types.
        let json = if bytes.starts_with(b"{") { str::from_utf8(bytes).unwrap_or_default() } else { "" };
        Content { digest: digest::of_bytes(bytes), summary: Summary::of(json, "") }
    }
}

// This precedes `Debug`, which also shows the fields that are not sent.
#[cfg(feature = "serde")]
impl<T: ::serde::Serialize + ?Sized> Describe for &&&Message<'_, T> {
    fn peerscope_describe(self) -> Content {
        Content::of_text::<T>(&serialized::text(self.0))
    }
}

impl<T: Debug + ?Sized> Describe for &&Message<'_, T> {
    fn peerscope_describe(self) -> Content {
        Content::of_text::<T>(&text(format_args!("{:?}", self.0)))
    }
}

/// No type implements this. It words the compiler's error.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be recorded as a message",
    label = "expected bytes, or a type with `Serialize` or `Debug`",
    note = "derive `Debug`, or pass the encoded bytes; `Serialize` needs the feature `serde` of `peerscope`",
    note = "if this is a future in `call!` or `handle!`, write its `.await` inside the macro"
)]
pub trait Recordable {}

impl<T: ?Sized> Message<'_, T> {
    /// The last choice, which does not compile.
    pub fn peerscope_describe(&self) -> Content
    where
        T: Recordable,
    {
        unreachable!("no type is `Recordable`")
    }
}
