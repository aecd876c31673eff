//! Encodes event arguments into trace records. Each type that implements [`Arg`] declares its encoding and an upper
//! bound on its encoded size, and writes itself.
//!
//! Numbers, booleans and strings are written directly. Other values are formatted into a thread-local buffer
//! ([`Formatted`]) *before* the record begins, so a `Debug` implementation that logs does not re-enter the writer.

pub(crate) mod debug_text;
pub(crate) mod decoded;
mod named;
pub mod newtype;
mod once;
mod prepared;
pub(crate) mod role;
pub(crate) mod shorten;
mod text_id;

use peerscope_format::shape::{Encoding, Field};
use peerscope_format::value::{Id, Value};
use peerscope_format::varint::{self, Sink, put_u64, zigzag};

pub use self::named::{FormattedArg, Named, Owned, Typed, TypedArg};
pub use self::once::{FormatsOnce, ToArg};
pub use self::prepared::{EntryList, Formatted, Shown, Values, in_pieces};
pub use self::text_id::TextId;

/// The maximum length of a string, in bytes. A longer one is truncated, and ends with a digest of the whole.
pub const MAX_TEXT: usize = 4 << 10;

/// How an argument is written: an [`Encoding`] that can be used in a constant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// [`Encoding::U64`].
    U64,
    /// [`Encoding::I64`].
    I64,
    /// [`Encoding::Bool`].
    Bool,
    /// [`Encoding::F64`].
    F64,
    /// [`Encoding::Text`].
    Text,
    /// [`Encoding::Text`] that the program has already formatted as the template specifies.
    Formatted,
    /// [`Encoding::Any`].
    Any,
    /// [`Encoding::TextRef`].
    TextRef,
}

impl Layout {
    /// The encoding in the shape.
    pub fn encoding(self) -> Encoding {
        match self {
            Layout::U64 => Encoding::U64,
            Layout::I64 => Encoding::I64,
            Layout::Bool => Encoding::Bool,
            Layout::F64 => Encoding::F64,
            Layout::Text | Layout::Formatted => Encoding::Text,
            Layout::Any => Encoding::Any,
            Layout::TextRef => Encoding::TextRef,
        }
    }
}

/// One argument of an event.
///
/// The recorder reserves [`Arg::max_len`] bytes and trusts [`Arg::put`] to stay within them and to call no code of the
/// user's; therefore only this module implements it.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be recorded as an event field",
    label = "expected a number, a `bool`, a string, or a list or `Option` of these",
    note = "use `format!(\"{{value:?}}\")`, or `dprintf!`, which accepts any `Debug` or `Display` value"
)]
pub trait Arg: sealed::Sealed {
    /// The layout in which the argument is written.
    const LAYOUT: Layout;
    /// An upper bound on the number of bytes that [`Arg::put`] writes.
    fn max_len(&self) -> usize;
    /// Writes the argument in the layout [`Arg::LAYOUT`].
    fn put(&self, sink: &mut impl Sink);
    /// Writes the argument in the self-describing form that lists use. This takes at most one extra byte.
    fn put_any(&self, sink: &mut impl Sink) {
        match Self::LAYOUT {
            Layout::U64 => sink.put(3),
            Layout::I64 => sink.put(4),
            Layout::F64 => sink.put(5),
            Layout::Text | Layout::Formatted => sink.put(6),
            Layout::TextRef => sink.put(7),
            // In the self-describing form, a boolean's type tag is also its value.
            Layout::Bool | Layout::Any => {}
        }
        self.put(sink);
    }
}

pub(crate) use self::sealed::Sealed;

mod sealed {
    /// Prevents other crates from implementing [`super::Args`].
    pub trait SealedArgs {}
    /// Prevents other crates from implementing [`super::Arg`].
    pub trait Sealed {}
    macro_rules! sealed {
        ($($ty:ty)*) => { $(impl Sealed for $ty {})* };
    }
    sealed!(u8 i8 u16 i16 u32 i32 u64 i64 usize isize bool f32 f64 str String);
    sealed!(peerscope_format::value::Id<'_> super::Formatted super::Shown super::EntryList super::RpcId);
    impl<T: Sealed + ?Sized> Sealed for &T {}
    impl<T: Sealed> Sealed for Option<T> {}
    impl<T: Sealed> Sealed for [T] {}
    impl<T: Sealed> Sealed for Vec<T> {}
    impl<T: Sealed, const N: usize> Sealed for [T; N] {}
    impl<D: Sealed> Sealed for super::LogEntry<D> {}
    impl<const N: usize> Sealed for super::Values<N> {}
}

impl<T: Arg + ?Sized> Arg for &T {
    const LAYOUT: Layout = T::LAYOUT;
    #[inline]
    fn max_len(&self) -> usize {
        T::max_len(self)
    }
    #[inline]
    fn put(&self, sink: &mut impl Sink) {
        T::put(self, sink);
    }
    #[inline]
    fn put_any(&self, sink: &mut impl Sink) {
        T::put_any(self, sink);
    }
}

macro_rules! numbers {
    ($($unsigned:ident $signed:ident)*) => { $(
        impl Arg for $unsigned {
            const LAYOUT: Layout = Layout::U64;
            #[inline]
            fn max_len(&self) -> usize { (Self::BITS as usize).div_ceil(7) }
            #[inline]
            fn put(&self, sink: &mut impl Sink) { put_u64(sink, *self as u64); }
        }
        impl Arg for $signed {
            const LAYOUT: Layout = Layout::I64;
            #[inline]
            fn max_len(&self) -> usize { (Self::BITS as usize).div_ceil(7) }
            #[inline]
            fn put(&self, sink: &mut impl Sink) { put_u64(sink, zigzag(*self as i64)); }
            // A number has one self-describing form, whatever its type was: 4 is the same id as 4_u64.
            fn put_any(&self, sink: &mut impl Sink) { Value::from(*self as i64).encode(sink); }
        }
    )* };
}
numbers!(u8 i8 u16 i16 u32 i32 u64 i64 usize isize);

impl Arg for bool {
    const LAYOUT: Layout = Layout::Bool;
    #[inline]
    fn max_len(&self) -> usize {
        1
    }
    #[inline]
    fn put(&self, sink: &mut impl Sink) {
        sink.put(u8::from(*self));
    }
    #[inline]
    fn put_any(&self, sink: &mut impl Sink) {
        sink.put(1 + u8::from(*self));
    }
}

impl Arg for f64 {
    const LAYOUT: Layout = Layout::F64;
    #[inline]
    fn max_len(&self) -> usize {
        8
    }
    #[inline]
    fn put(&self, sink: &mut impl Sink) {
        sink.put_slice(&self.to_bits().to_le_bytes());
    }
}

impl Arg for f32 {
    const LAYOUT: Layout = Layout::F64;
    #[inline]
    fn max_len(&self) -> usize {
        8
    }
    #[inline]
    fn put(&self, sink: &mut impl Sink) {
        f64::from(*self).put(sink);
    }
}

impl Arg for str {
    const LAYOUT: Layout = Layout::Text;
    #[inline]
    fn max_len(&self) -> usize {
        self.len().min(MAX_TEXT) + varint::MAX_LEN
    }
    #[inline]
    fn put(&self, sink: &mut impl Sink) {
        // The sink is passed only to inlined functions, so that its write position stays in a register.
        if self.len() > MAX_TEXT {
            let (kept, mark) = shorten::cut(self);
            let mark = mark.as_str();
            put_u64(sink, (kept.len() + mark.len()) as u64);
            sink.put_slice(kept.as_bytes());
            sink.put_slice(mark.as_bytes());
            return;
        }
        put_u64(sink, self.len() as u64);
        if !self.is_empty() {
            sink.put_slice(self.as_bytes());
        }
    }
}

impl Arg for String {
    const LAYOUT: Layout = Layout::Text;
    #[inline]
    fn max_len(&self) -> usize {
        self.as_str().max_len()
    }
    #[inline]
    fn put(&self, sink: &mut impl Sink) {
        self.as_str().put(sink);
    }
}

impl<T: Arg> Arg for Option<T> {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        self.as_ref().map_or(0, Arg::max_len).saturating_add(1)
    }
    fn put(&self, sink: &mut impl Sink) {
        match self {
            Some(value) => value.put_any(sink),
            None => sink.put(0),
        }
    }
}

impl<T: Arg> Arg for [T] {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        let mut sum = 1 + varint::MAX_LEN;
        for value in self {
            sum = sum.saturating_add(value.max_len()).saturating_add(1);
            // No chunk is this large, so the event is lost whatever the remaining items are.
            if sum > 1 << 20 {
                break;
            }
        }
        sum
    }
    fn put(&self, sink: &mut impl Sink) {
        sink.put(8);
        put_u64(sink, self.len() as u64);
        self.iter().for_each(|value| value.put_any(sink));
    }
}

impl<T: Arg> Arg for Vec<T> {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        self.as_slice().max_len()
    }
    fn put(&self, sink: &mut impl Sink) {
        self.as_slice().put(sink);
    }
}

impl<T: Arg, const N: usize> Arg for [T; N] {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        self.as_slice().max_len()
    }
    fn put(&self, sink: &mut impl Sink) {
        self.as_slice().put(sink);
    }
}

impl Arg for Id<'_> {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        1 + match self {
            Id::Text(text) => text.max_len(),
            _ => varint::MAX_LEN,
        }
    }
    fn put(&self, sink: &mut impl Sink) {
        match self {
            Id::Number(number) => number.put_any(sink),
            Id::Negative(number) => number.put_any(sink),
            Id::Text(text) => text.put_any(sink),
        }
    }
}

/// The id of an RPC: a number or a short text.
#[derive(Clone, PartialEq, Eq)]
pub enum RpcId {
    /// A number.
    Number(u64),
    /// A text.
    Text(Box<str>),
}

impl std::fmt::Debug for RpcId {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            RpcId::Number(number) => write!(out, "{number}"),
            RpcId::Text(text) => out.write_str(text),
        }
    }
}

macro_rules! rpc_ids {
    ($($number:ident)*) => { $(
        impl From<$number> for RpcId {
            fn from(id: $number) -> Self { RpcId::Number(id as u64) }
        }
        impl From<&$number> for RpcId {
            fn from(id: &$number) -> Self { RpcId::Number(*id as u64) }
        }
    )* };
}
// `i32` is included because it is the default type of an integer literal.
rpc_ids!(u8 u16 u32 u64 usize i32 i64);
impl From<&str> for RpcId {
    fn from(id: &str) -> Self {
        RpcId::Text(id.into())
    }
}
impl From<String> for RpcId {
    fn from(id: String) -> Self {
        RpcId::Text(id.into())
    }
}
impl From<&String> for RpcId {
    fn from(id: &String) -> Self {
        RpcId::Text(id.as_str().into())
    }
}

impl Arg for RpcId {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        1 + match self {
            RpcId::Number(_) => varint::MAX_LEN,
            RpcId::Text(text) => text.max_len(),
        }
    }
    fn put(&self, sink: &mut impl Sink) {
        match self {
            RpcId::Number(number) => number.put_any(sink),
            RpcId::Text(text) => text.put_any(sink),
        }
    }
}

/// A log entry for [`log_append!`](crate::log_append): the term in which a leader created it, and a digest of its
/// command.
#[derive(Clone, Copy, Debug)]
pub struct LogEntry<D> {
    /// The entry's term.
    pub term: u64,
    /// A number, short string or list of bytes that is equal for equal commands.
    pub digest: D,
}

impl<D: Arg> Arg for LogEntry<D> {
    const LAYOUT: Layout = Layout::Any;
    fn max_len(&self) -> usize {
        self.digest.max_len().saturating_add(32)
    }
    fn put(&self, sink: &mut impl Sink) {
        sink.put(9);
        put_u64(sink, 2);
        "term".put(sink);
        self.term.put_any(sink);
        "digest".put(sink);
        self.digest.put_any(sink);
    }
}

/// All arguments of an event.
pub trait Args: sealed::SealedArgs {
    /// The layout of each argument.
    const LAYOUTS: &'static [Layout];
    /// A number that differs for different [`Args::LAYOUTS`].
    const SIGNATURE: u64 = {
        let (mut signature, mut place) = (1_u64, 0);
        while place < Self::LAYOUTS.len() {
            // FNV, in 64 bits.
            signature = (signature ^ (Self::LAYOUTS[place] as u64 + 1)).wrapping_mul(0x0100_0000_01b3);
            place += 1;
        }
        signature
    };
    /// An upper bound on the number of bytes that [`Args::put`] writes.
    fn max_len(&self) -> usize;
    /// Writes the arguments in order.
    fn put(&self, sink: &mut impl Sink);
}

macro_rules! tuples {
    ($($name:ident $place:tt),*) => {
        impl<$($name: Arg),*> sealed::SealedArgs for ($($name,)*) {}
        impl<$($name: Arg),*> Args for ($($name,)*) {
            const LAYOUTS: &'static [Layout] = &[$($name::LAYOUT),*];
            #[inline]
            fn max_len(&self) -> usize { 0_usize $(.saturating_add(self.$place.max_len()))* }
            #[inline]
            #[allow(unused_variables)]
            fn put(&self, sink: &mut impl Sink) { $(self.$place.put(sink);)* }
        }
    };
}
tuples!();
tuples!(A 0);
tuples!(A 0, B 1);
tuples!(A 0, B 1, C 2);
tuples!(A 0, B 1, C 2, D 3);
tuples!(A 0, B 1, C 2, D 3, E 4);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5, G 6);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10);
tuples!(A 0, B 1, C 2, D 3, E 4, F 5, G 6, H 7, I 8, J 9, K 10, L 11);

/// The fields of a shape with these names and layouts.
pub(crate) fn fields(names: &[&str], layouts: &[Layout]) -> Box<[Field]> {
    let field = |(name, layout): (&&str, &Layout)| Field { name: (*name).into(), encoding: layout.encoding() };
    names.iter().zip(layouts).map(field).collect()
}

/// Formats a source location as `file:line`. For a registry crate, it omits the local path to the crate's directory.
pub(crate) fn source_line(file: &str, line: u32) -> String {
    format!("{}:{line}", in_registry(file).unwrap_or(file))
}

/// The path from the crate's directory on, if `file` belongs to a crate from a registry.
pub(crate) fn in_registry(file: &str) -> Option<&str> {
    let (_, rest) = file.split_once("/registry/src/").or_else(|| file.split_once(r"\registry\src\"))?;
    Some(rest.split_once(['/', '\\'])?.1)
}

/// A field whose value is constant at its call site, and is therefore stored once, in the shape.
pub(crate) fn constant(name: &str, value: &str) -> Field {
    Field { name: name.into(), encoding: Encoding::constant(&Value::from(value)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn registry_source_paths_omit_the_local_directory() {
        let of_crate = "/home/me/.cargo/registry/src/index-1949cf8c/turmoil-0.7.2/src/top.rs";
        assert_eq!(source_line(of_crate, 346), "turmoil-0.7.2/src/top.rs:346");
        assert_eq!(source_line(&of_crate.replace('/', r"\"), 346), r"turmoil-0.7.2\src\top.rs:346");
        assert_eq!(source_line("src/registry/src/main.rs", 1), "src/registry/src/main.rs:1");
        assert_eq!(source_line("/work/app/src/main.rs", 2), "/work/app/src/main.rs:2");
    }

    fn assert_max_len(arg: &(impl Arg + ?Sized)) {
        let (mut plain, mut any) = (Vec::new(), Vec::new());
        arg.put(&mut plain);
        arg.put_any(&mut any);
        assert!(plain.len() <= arg.max_len(), "{} bytes, announced {}", plain.len(), arg.max_len());
        assert!(any.len() <= arg.max_len() + 1);
    }

    #[test]
    fn no_argument_is_longer_than_announced() {
        assert_max_len(&u64::MAX);
        assert_max_len(&i64::MIN);
        assert_max_len(&u8::MAX);
        assert_max_len(&true);
        assert_max_len(&f64::MAX);
        assert_max_len(&1.5_f32);
        assert_max_len("");
        assert_max_len(&TextId(u32::MAX));
        assert_max_len("text");
        assert_max_len("x".repeat(MAX_TEXT).as_str());
        assert_max_len("x".repeat(MAX_TEXT + 1).as_str());
        assert_max_len("\u{1f980}".repeat(MAX_TEXT).as_str());
        assert_max_len(&String::from("text"));
        assert_max_len(&Some(u64::MAX));
        assert_max_len(&None::<u64>);
        assert_max_len(&[u64::MAX; 7]);
        assert_max_len(&vec![vec!["text"; 3]; 3]);
        assert_max_len(&Id::Number(u64::MAX));
        assert_max_len(&Id::Negative(i64::MIN));
        assert_max_len(&Id::Text("candidate"));
        assert_max_len(&LogEntry { term: u64::MAX, digest: u64::MAX });
        assert_max_len(&EntryList::new([LogEntry { term: u64::MAX, digest: "digest" }; 9]));
        assert_max_len(&EntryList::new([LogEntry { term: 1, digest: 2_u64 }; 0]));
        assert_max_len(&Shown::new(&u64::MAX));
        assert_max_len(&Shown::new(&i64::MIN));
        assert_max_len(&Shown::new(&true));
        assert_max_len(&Shown::new(&""));
        assert_max_len(&Shown::new(&"x".repeat(2 * MAX_TEXT)));
        assert_max_len(&Formatted::new(format_args!("{:?}", Some("x".repeat(2 * MAX_TEXT)))));
    }

    #[test]
    fn different_layouts_have_different_signatures() {
        assert_ne!(<(u64, bool)>::SIGNATURE, <(bool, u64)>::SIGNATURE);
        assert_ne!(<(u64,)>::SIGNATURE, <(u64, u64)>::SIGNATURE);
        assert_eq!(<(u64,)>::SIGNATURE, <(&u32,)>::SIGNATURE);
    }
}
