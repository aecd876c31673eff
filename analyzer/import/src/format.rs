//! The interface that each importable file format implements.
//!
//! A [`Format`] recognizes a file from its first bytes. Its [`Parser`] then converts the file to trace events, one line
//! at a time.

use crate::output::Output;
use crate::prefix::Line;

/// A file format that can be imported.
#[derive(Debug)]
pub struct Format {
    /// A short identifier, stored in the trace's metadata as `imported`.
    pub name: &'static str,
    /// The name to show to users.
    pub description: &'static str,
    /// Tests the start of a file, whose last line may be truncated.
    pub(crate) recognizes: fn(&str) -> bool,
    pub(crate) parser: fn() -> Box<dyn Parser>,
}

/// The state of one import.
pub(crate) trait Parser: Send {
    /// Converts one line, which has no line ending and no color codes.
    fn line(&mut self, line: &str, out: &mut Output);

    /// Converts whatever is pending at the end of the file.
    fn finish(&mut self, _out: &mut Output) {}
}

/// Like [`Parser`], for a log that other parsers see first, so that the prefixes of its lines are known.
pub(crate) trait LineParser: Send {
    fn line(&mut self, line: Line<'_>, out: &mut Output);

    fn finish(&mut self, out: &mut Output);

    /// The test that the following lines belong to.
    fn test(&self) -> Option<&str> {
        None
    }
}
