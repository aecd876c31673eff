//! Converts a log file to a JSON Lines trace as a stream.
//!
//! [`Reader`] feeds the input to the format's parser one line at a time, and exposes the resulting events through
//! `Read` and `BufRead`.

use std::borrow::Cow;
use std::io::{self, BufRead, Chain, Cursor, Read};

use crate::format::{Format, Parser};
use crate::origin::Origin;
use crate::output::{Output, Summary};
use crate::rules::Rule;

/// Longer lines are skipped and reported.
pub const MAX_LINE: usize = 8 << 20;

/// How much of a file a parser can survey before its first line.
const PREVIEW: u64 = 256 << 10;

/// Reads a foreign file as a JSON Lines trace. Each event has its original line number in the field `line`.
pub struct Reader<R> {
    /// The preview, and the rest.
    input: Chain<Cursor<Vec<u8>>, R>,
    has_preview: bool,
    /// `None` after the end of the input.
    parser: Option<Box<dyn Parser>>,
    output: Output,
    line: Vec<u8>,
    buffer: Vec<u8>,
    consumed: usize,
}

impl<R: BufRead> Reader<R> {
    /// Starts to convert `input`. Invalid UTF-8 is replaced.
    pub fn new(format: &Format, input: R, rules: &[Rule]) -> Self {
        let (parser, output) = (Some((format.parser)()), Output::new(format.name, rules));
        let input = Cursor::new(Vec::new()).chain(input);
        Self { input, has_preview: false, parser, output, line: Vec::new(), buffer: Vec::new(), consumed: 0 }
    }

    /// Tells the parser where the file comes from.
    #[must_use]
    pub fn with_origin(mut self, origin: Origin) -> Self {
        self.output.origin = origin;
        self
    }

    fn read_preview(&mut self) -> io::Result<()> {
        let (preview, rest) = self.input.get_mut();
        rest.take(PREVIEW).read_to_end(preview.get_mut())?;
        self.output.preview = lines_of(preview.get_ref());
        self.has_preview = true;
        Ok(())
    }

    /// Returns the summary, which is complete once everything has been read.
    pub fn finish(self) -> Summary {
        self.output.into_summary()
    }
}

impl<R: BufRead> BufRead for Reader<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if !self.has_preview {
            self.read_preview()?;
        }
        while self.consumed == self.buffer.len()
            && let Some(parser) = &mut self.parser
        {
            self.line.clear();
            let length = (&mut self.input).take(MAX_LINE as u64 + 1).read_until(b'\n', &mut self.line)?;
            if length == 0 {
                parser.finish(&mut self.output);
                self.parser = None;
            } else if length > MAX_LINE && !self.line.ends_with(b"\n") {
                self.input.skip_until(b'\n')?;
                self.output.next_line();
                self.output.skip(&format!("longer than {} MiB; skipped", MAX_LINE >> 20));
            } else {
                let text = String::from_utf8_lossy(&self.line);
                let text = strip_escapes(text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']));
                // A file without line feeds may end its lines with carriage returns.
                let separator = if self.line.ends_with(b"\n") { '\n' } else { '\r' };
                for line in text.split(separator) {
                    self.output.next_line();
                    parser.line(line, &mut self.output);
                }
            }
            self.buffer.clear();
            self.consumed = 0;
            self.output.drain(&mut self.buffer, length == 0);
        }
        Ok(&self.buffer[self.consumed..])
    }

    fn consume(&mut self, amount: usize) {
        self.consumed = (self.consumed + amount).min(self.buffer.len());
    }
}

impl<R: BufRead> Read for Reader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(buffer)?;
        self.consume(length);
        Ok(length)
    }
}

/// Decodes the start of a file to lines that end with line feeds, and have no colors or no-break spaces.
pub(crate) fn lines_of(head: &[u8]) -> String {
    let head = String::from_utf8_lossy(head).replace('\u{a0}', " ");
    let head = strip_escapes(head.trim_start_matches('\u{feff}'));
    if head.contains('\n') { head.into_owned() } else { head.replace('\r', "\n") }
}

/// Removes ANSI control sequences, such as colors.
pub fn strip_escapes(text: &str) -> Cow<'_, str> {
    let Some((plain, rest)) = text.split_once("\x1b[") else { return text.into() };
    let mut plain = plain.to_owned();
    for part in rest.split("\x1b[") {
        let part = part.trim_start_matches(|c| matches!(c, '0'..='?'));
        plain += part.strip_prefix(|c| matches!(c, '@'..='~')).unwrap_or(part);
    }
    plain.into()
}
