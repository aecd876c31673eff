//! Splits the input of the JSON Lines reader into lines, with their byte offsets and line numbers.
//!
//! Memory use is bounded, however long a line is. An element of a top-level JSON array, or a pretty-printed object that
//! spans several lines, counts as one line.

use std::io::{self, BufRead, Read};

use super::read::MAX_LINE;

/// One line, without its terminator.
pub(super) struct RawLine<'a> {
    pub(super) place: Place,
    pub(super) bytes: &'a [u8],
    /// Whether the line was terminated. The last one may be truncated.
    pub(super) ended: bool,
    /// Whether the line is longer than [`MAX_LINE`]. If so, `bytes` is only its start.
    pub(super) too_long: bool,
}

/// The position of a line in the input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Place {
    /// Its first byte, from the start of the input.
    pub(super) offset: u64,
    /// Its number, from 1.
    pub(super) number: u64,
}

/// Reads lines into one buffer that never outgrows [`MAX_LINE`] by much.
pub(super) struct Lines<'i, I> {
    input: &'i mut I,
    buffer: Vec<u8>,
    pub(super) next: Place,
    /// Whether events are delimited by their braces rather than by line ends.
    is_array: bool,
}

impl<'i, I: BufRead> Lines<'i, I> {
    /// `begin` is a copy of the first bytes of `input`.
    pub(super) fn new(input: &'i mut I, begin: &[u8]) -> Self {
        let begin = begin.strip_prefix(b"\xef\xbb\xbf").unwrap_or(begin);
        let is_array = begin.iter().filter(|byte| !byte.is_ascii_whitespace()).take(3).eq(b"[{\"")
            || begin.starts_with(b"{\"")
                && !begin.contains(&b'\n')
                && begin.windows(3).any(|bytes| matches!(bytes, b"}{\"" | b"}\r{"));
        Lines { input, buffer: Vec::new(), next: Place { offset: 0, number: 1 }, is_array }
    }

    /// Reads to the end of the next object, or of the one in the buffer that was `opened` at that place.
    #[inline(never)]
    fn object(&mut self, mut opened: Option<Place>) -> io::Result<Option<RawLine<'_>>> {
        let mut depth = usize::from(opened.is_some());
        let (mut in_string, mut escaped, mut ended, mut previous) = (false, false, false, b'\n');
        while !ended && let Some(&byte) = self.input.fill_buf()?.first() {
            // A stray brace in other output must not swallow the events after it.
            if !self.is_array && previous == b'\n' && !matches!(byte, b' ' | b'\t' | b'"' | b'}') {
                ended = true;
                break;
            }
            match byte {
                _ if escaped => escaped = false,
                b'\\' => escaped = in_string,
                b'"' => in_string = !in_string,
                b'\n' => (in_string, self.next.number) = (false, self.next.number + 1),
                b'{' if !in_string => (depth, opened) = (depth + 1, opened.or(Some(self.next))),
                b'}' if !in_string && depth > 0 => (depth, ended) = (depth - 1, depth == 1),
                _ => {}
            }
            if opened.is_some() && self.buffer.len() <= MAX_LINE {
                self.buffer.push(byte);
            }
            self.input.consume(1);
            (previous, self.next.offset) = (byte, self.next.offset + 1);
        }
        let too_long = self.buffer.len() > MAX_LINE;
        Ok(opened.map(|place| RawLine { place, bytes: self.buffer.trim_ascii_end(), ended, too_long }))
    }

    /// The next line that is not blank.
    pub(super) fn next(&mut self) -> io::Result<Option<RawLine<'_>>> {
        if self.is_array {
            self.buffer.clear();
            return self.object(None);
        }
        loop {
            let place = self.next;
            self.buffer.clear();
            let limit = MAX_LINE as u64 + 1;
            let mut length = self.input.by_ref().take(limit).read_until(b'\n', &mut self.buffer)? as u64;
            if length == 0 {
                return Ok(None);
            }
            let mut ended = self.buffer.last() == Some(&b'\n');
            let too_long = length == limit && !ended;
            if too_long {
                length += self.input.skip_until(b'\n')? as u64;
                ended = true;
            }
            self.next = Place { offset: place.offset + length, number: place.number + 1 };
            let mark = if place.offset == 0 && self.buffer.starts_with(b"\xef\xbb\xbf") { 3 } else { 0 };
            match self.buffer[mark..].trim_ascii() {
                b"" if !too_long => continue,
                b"{" => return self.object(Some(place)),
                _ => {}
            }
            return Ok(Some(RawLine { place, bytes: self.buffer[mark..].trim_ascii_end(), ended, too_long }));
        }
    }
}
