//! The scalar fields of a message, under their own names. They are stored inline, because `Fields` is `Copy`.

use std::fmt::{self, Display};
use std::io::Write;

use peerscope_format::value::Id;
use peerscope_format::varint::{self, Sink, put_u64};

use crate::recording::arg::{Arg, Layout, Named, Sealed, ToArg};

/// Fields beyond this many bytes are left out, and so are longer values than this.
const CAPACITY: usize = 384;
const LONGEST_VALUE: usize = 64;

/// A line `name=value` for each field. Strings are quoted.
#[derive(Clone, Copy)]
pub(super) struct Scalars {
    bytes: [u8; CAPACITY],
    length: usize,
}

impl Scalars {
    pub(super) fn add(&mut self, name: &str, value: impl Display) {
        let end = CAPACITY.min(self.length + name.len() + LONGEST_VALUE + "=\"\"\n".len());
        let mut free = &mut self.bytes[self.length..end];
        // A message that is no struct has no name for its value.
        if !name.is_empty() && writeln!(free, "{name}={value}").is_ok() {
            self.length = end - free.len();
        }
    }

    pub(super) fn without(&self, is_unwanted: impl Fn(&str, &str) -> bool) -> Option<Scalars> {
        let mut rest = Scalars::default();
        self.iter().filter(|(name, value)| !is_unwanted(name, value)).for_each(|(name, value)| rest.add(name, value));
        (rest.length > 0).then_some(rest)
    }

    fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        str::from_utf8(&self.bytes[..self.length]).unwrap_or_default().lines().filter_map(|line| line.split_once('='))
    }
}

impl Default for Scalars {
    fn default() -> Self {
        Scalars { bytes: [0; CAPACITY], length: 0 }
    }
}

/// Two `Fields` are equal if their Raft arguments are, whatever those are called.
impl PartialEq for Scalars {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl fmt::Debug for Scalars {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_map().entries(self.iter()).finish()
    }
}

impl<'a> Named<'a, Scalars> {
    /// Makes the event macros record a map. They would otherwise format this type as text.
    pub(super) fn peerscope_once(&self, _: fmt::Arguments<'_>) -> &'a Scalars {
        self.0
    }
}

impl ToArg for Scalars {
    fn to_arg(&self) -> impl Arg {
        self
    }
}

impl Sealed for Scalars {}

impl Arg for Scalars {
    const LAYOUT: Layout = Layout::Any;

    fn max_len(&self) -> usize {
        self.length + (1 + self.iter().count()) * (1 + 2 * varint::MAX_LEN)
    }

    fn put(&self, sink: &mut impl Sink) {
        // The type tag of a map.
        sink.put(9);
        put_u64(sink, self.iter().count() as u64);
        for (name, value) in self.iter() {
            name.put(sink);
            if let Some(text) = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
                text.put_any(sink);
            } else if let Ok(flag) = value.parse::<bool>() {
                flag.put_any(sink);
            } else {
                Id::parse(value).put(sink);
            }
        }
    }
}
