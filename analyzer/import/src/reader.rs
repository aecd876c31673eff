//! Converts a log to a trace in one pass. Each line is parsed once, and becomes events at once.

use std::io::{self, BufRead, Read};

use crate::format::{Format, Parser};
use crate::origin::Origin;
use crate::output::{Imported, Output};
use crate::rules::Rule;
use crate::text::{lines_of, strip_escapes};

/// Longer lines are skipped and reported.
pub const MAX_LINE: usize = 8 << 20;

/// How much of a file a parser can survey before its first line.
pub const PREVIEW: usize = 256 << 10;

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

    /// Converts `input`, which continues the file and ends with a whole line. Invalid UTF-8 is replaced. The first
    /// [`PREVIEW`] bytes of the first input decide the conventions of the file.
    ///
    /// # Errors
    /// If `input` cannot be read.
    pub fn read(&mut self, mut input: impl BufRead) -> io::Result<()> {
        let mut preview = Vec::new();
        if !std::mem::replace(&mut self.has_preview, true) {
            input.by_ref().take(PREVIEW as u64).read_to_end(&mut preview)?;
            self.output.preview = lines_of(&preview);
        }
        let mut input = preview.as_slice().chain(input);
        let mut line = Vec::new();
        while let length @ 1.. = input.by_ref().take(MAX_LINE as u64 + 1).read_until(b'\n', &mut line)? {
            if length > MAX_LINE && !line.ends_with(b"\n") {
                input.skip_until(b'\n')?;
                self.output.next_line();
                self.output.skip(&format!("longer than {} MiB; skipped", MAX_LINE >> 20));
            } else {
                self.line(&line);
            }
            line.clear();
        }
        Ok(())
    }

    fn line(&mut self, bytes: &[u8]) {
        // The lossy conversion is several times slower, even for valid text.
        let text = str::from_utf8(bytes).map_or_else(|_| String::from_utf8_lossy(bytes), Into::into);
        let text = strip_escapes(text.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']));
        let mut convert = |line| {
            self.output.next_line();
            self.parser.line(line, &mut self.output);
            self.output.end_line();
        };
        if bytes.ends_with(b"\n") {
            convert(&text);
        } else {
            // A file without line feeds may end its lines with carriage returns.
            text.split('\r').for_each(convert);
        }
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
