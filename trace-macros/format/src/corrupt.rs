//! The error type that all decoders in this crate return for malformed trace data.

use std::fmt;

/// The reason why bytes could not be decoded. It has no position, because the caller knows that.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Corrupt(pub &'static str);

impl Corrupt {
    /// The bytes end in the middle of a value.
    pub const PAST_END: Corrupt = Corrupt("a value runs past the end of its chunk");
}

impl fmt::Display for Corrupt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.0)
    }
}

impl std::error::Error for Corrupt {}
