//! The error of all decoders.

use std::fmt;

/// Why bytes could not be read; the caller knows where they stand.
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
