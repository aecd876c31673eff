//! Converts a log to a trace in one pass. Each line is parsed once, and becomes events at once.

use std::borrow::Cow;
use std::io::{self, BufRead, Read};

use memchr::{memchr_iter, memrchr};
use peerscope_format::wire::{Image, Problem};

use crate::format::{Format, Parser};
use crate::origin::Origin;
use crate::output::{Imported, Output};
use crate::rules::Rule;
use crate::text::{lines_of, strip_escapes, without_last};

/// Longer lines are skipped and reported.
pub const MAX_LINE: usize = 8 << 20;

/// How much of a file a parser can survey before its first line.
pub const PREVIEW: usize = 256 << 10;

/// How many bytes are decoded at once. They fit into the processor's cache.
const BLOCK: usize = 32 << 10;

/// Reads a foreign file as a trace. Each event has its original line number in the field `line`.
pub struct Reader {
    parser: Box<dyn Parser>,
    output: Output,
    has_preview: bool,
}

impl Reader {
    /// Prepares to convert the file at `origin`.
    pub fn new(format: &Format, origin: Origin, rules: &[Rule]) -> Self {
        Self { parser: (format.parser)(), output: Output::new(format.name, origin, rules), has_preview: false }
    }

    /// Lets the first [`PREVIEW`] bytes of `head` decide the conventions of the file, in place of those of the first
    /// input.
    pub fn preview(&mut self, head: &[u8]) {
        self.output.preview = lines_of(&head[..head.len().min(PREVIEW)]);
        self.has_preview = true;
    }

    /// Converts `input`, which continues the file and ends with a whole line. Invalid UTF-8 is replaced.
    ///
    /// # Errors
    /// If `input` cannot be read.
    pub fn read(&mut self, mut input: impl BufRead) -> io::Result<()> {
        let mut head = Vec::new();
        if !self.has_preview {
            input.by_ref().take(PREVIEW as u64).read_to_end(&mut head)?;
            self.preview(&head);
        }
        let mut input = head.as_slice().chain(input);
        loop {
            let buffer = input.fill_buf()?;
            match memrchr(b'\n', &buffer[..buffer.len().min(BLOCK)]) {
                Some(last) => {
                    self.lines(&buffer[..=last]);
                    input.consume(last + 1);
                }
                None if buffer.is_empty() => return Ok(()),
                None => self.line_across_buffers(&mut input)?,
            }
        }
    }

    fn line_across_buffers(&mut self, input: &mut impl BufRead) -> io::Result<()> {
        let mut line = Vec::new();
        input.by_ref().take(MAX_LINE as u64 + 1).read_until(b'\n', &mut line)?;
        if line.ends_with(b"\n") {
            self.lines(&line);
        } else if line.len() > MAX_LINE {
            input.skip_until(b'\n')?;
            self.output.next_line();
            self.output.skip(&format!("longer than {} MiB; skipped", MAX_LINE >> 20));
        } else {
            // A file without line feeds may end its lines with carriage returns.
            decoded(&line).trim_end_matches('\r').split('\r').for_each(|line| self.line(line));
        }
        Ok(())
    }

    /// Converts lines that all end with a line feed.
    fn lines(&mut self, bytes: &[u8]) {
        let text = decoded(bytes);
        let mut start = 0;
        for end in memchr_iter(b'\n', text.as_bytes()) {
            self.line(without_last(&text[start..end], |byte| byte == b'\r'));
            start = end + 1;
        }
    }

    fn line(&mut self, line: &str) {
        self.output.next_line();
        // Files that were joined each have their byte order mark.
        self.parser.line(line.strip_prefix('\u{feff}').unwrap_or(line), &mut self.output);
        self.output.end_line();
    }

    /// Writes the events that wait for later lines, because those may take a long time to come.
    pub fn flush(&mut self) {
        self.output.flush();
    }

    /// Returns the events since the last call, which [`Self::finish`] then leaves out, and the problems with them.
    ///
    /// # Errors
    /// If an event is too large for a trace.
    pub fn take(&mut self) -> io::Result<(Image, Vec<Problem>)> {
        self.output.take()
    }

    /// The events so far, before they were normalized.
    #[cfg(test)]
    pub(crate) fn written(&self) -> std::sync::Arc<std::sync::Mutex<Vec<serde_json::Value>>> {
        self.output.written.clone()
    }

    /// Converts what is pending at the end of the file, and returns the trace.
    ///
    /// # Errors
    /// If an event is too large for a trace.
    pub fn finish(mut self) -> io::Result<Imported> {
        self.parser.finish(&mut self.output);
        self.output.finish()
    }
}

/// The text of `bytes`, without colors.
fn decoded(bytes: &[u8]) -> Cow<'_, str> {
    // The lossy conversion is several times slower, even for valid text.
    match str::from_utf8(bytes) {
        Ok(text) => strip_escapes(text),
        Err(_) => strip_escapes(&String::from_utf8_lossy(bytes)).into_owned().into(),
    }
}
