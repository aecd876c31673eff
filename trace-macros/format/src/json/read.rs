//! The entry point of the JSON Lines reader. It reads a trace into an in-memory [`Image`], and returns a list of
//! problems, such as invalid lines that were skipped.

use std::io::{self, BufRead, Read};

use super::assemble::Assembler;
use super::blocks;
use super::extract::{self, Found};
use super::lines::{Lines, Place, RawLine};
use super::scan::Line;
use super::trouble::Troubles;
use crate::header::TraceHeader;
use crate::wire::{Corrupt, Image, ImageBuilder, Problem, ProblemKind, ReadError};

/// The maximum length of a line in bytes. Longer lines are skipped, which bounds memory use.
pub const MAX_LINE: usize = 8 << 20;

/// Reads the usable events of a JSON Lines trace, and returns them with any problems; see [the rules](super).
///
/// # Errors
/// If the input cannot be read, has an unsupported header, or has neither a header nor an event.
pub fn read(input: &mut impl BufRead) -> Result<(Image, Vec<Problem>), ReadError> {
    let refuse = |why| Err(ReadError::Corrupt(Corrupt(why)));
    let mut begin = Vec::new();
    input.take(4096).read_to_end(&mut begin)?;
    if begin.starts_with(b"\x89PScope") {
        return refuse("expected JSON Lines, found a native trace; rename the file to end in .pscope");
    }
    if begin.starts_with(b"\xff\xfe") || begin.starts_with(b"\xfe\xff") {
        return refuse("the file is UTF-16; expected UTF-8");
    }
    let mut reader = Reader::default();
    reader.lines(&mut Lines::new(&mut begin.chain(input), &begin))?;
    let Reader { assembler, mut troubles, .. } = reader;
    let image = assembler.finish(&mut troubles).map_err(ReadError::Corrupt)?;
    let problems = troubles.into_problems();
    match (image, problems.first()) {
        (Some(image), _) => Ok((image, problems)),
        (None, Some(first)) => {
            let why = format!("no usable event: {}", first.detail.trim_end_matches("; skipped"));
            Err(io::Error::new(io::ErrorKind::InvalidData, why).into())
        }
        (None, None) if begin.trim_ascii().is_empty() => refuse("the file is empty"),
        (None, None) => refuse("no usable event: expected one JSON object per line, with `ts` and `kind`"),
    }
}

/// Reads a JSON Lines trace in parts, while it is being written.
pub struct Reader {
    assembler: Assembler,
    troubles: Troubles,
    next: Place,
}

impl Default for Reader {
    fn default() -> Self {
        Reader { assembler: Assembler::new(), troubles: Troubles::default(), next: Place { offset: 0, number: 1 } }
    }
}

impl Reader {
    /// Reads `text`, which continues the trace and ends with a whole line.
    pub fn read(&mut self, mut text: &[u8]) {
        let mut lines = Lines::new(&mut text, &[]);
        lines.next = self.next;
        self.lines(&mut lines).expect("memory can be read");
        self.next = lines.next;
    }

    fn lines(&mut self, lines: &mut Lines<'_, impl BufRead>) -> io::Result<()> {
        // The assembler assigns ids, so it needs the lines in order.
        blocks::each(lines, |place, scanned| match scanned {
            Ok(line) => self.assembler.line(line, place, &mut self.troubles),
            Err((kind, why)) => self.assembler.skip(kind, place, why, &mut self.troubles),
        })
    }

    /// Returns the events since the last call, and the problems with them. Runs, tests and restarts that the trace
    /// leaves implicit are found only within one part.
    ///
    /// # Errors
    /// If the header is not supported.
    pub fn take(&mut self) -> Result<(Image, Vec<Problem>), Corrupt> {
        let mut troubles = std::mem::take(&mut self.troubles);
        let image = self.assembler.split_off().finish(&mut troubles)?;
        let image = image.unwrap_or_else(|| ImageBuilder::new(TraceHeader::default()).finish());
        Ok((image, troubles.into_problems()))
    }
}

/// Whether a file that starts with `begin` is a trace for [`read`]: it contains a header, or an event whose `kind` is
/// in the vocabulary.
pub fn is_trace(begin: &[u8]) -> bool {
    let (mut input, mut line) = (begin, Line::default());
    let mut lines = Lines::new(&mut input, begin);
    while let Ok(Some(raw)) = lines.next() {
        let mut fields = scan(&raw, &mut line).map(|()| line.to_fields()).unwrap_or_default();
        // Other formats use `type` and `event` too.
        fields.retain(|(name, _)| ["kind", "peerscope"].iter().any(|key| name.eq_ignore_ascii_case(key)));
        if extract::is_ours(&mut fields) {
            return true;
        }
    }
    false
}

/// The reason why a line is skipped.
pub(super) type Refusal = (ProblemKind, String);

/// Scans `raw` into `line`, or returns why the line must be skipped. Other program output leaves `line` empty.
pub(super) fn scan(raw: &RawLine<'_>, line: &mut Line) -> Result<(), Refusal> {
    if raw.too_long {
        return Err((ProblemKind::Corrupt, format!("is longer than {} MiB", MAX_LINE >> 20)));
    }
    let torn = |in_the_middle: bool| {
        // A writer that was killed in the middle of a line leaves the start of an object without a line terminator.
        let (has_begun, last) = (raw.bytes.contains(&b'{'), raw.bytes.last());
        !raw.ended && has_begun && (in_the_middle || last != Some(&b'}'))
    };
    let refuse = |torn: bool, why: String| match torn {
        // Lines are in the order in which they were written, so nothing before this one is missing.
        true => (ProblemKind::CutOff, "is truncated".to_owned()),
        false => (ProblemKind::Corrupt, why),
    };
    match std::str::from_utf8(raw.bytes) {
        Ok(text) => {
            let Err(error) = line.scan(text) else { return Ok(()) };
            match extract::find(text, line) {
                Found::Event => return Ok(()),
                Found::Damage => return Err(refuse(torn(error.is_eof()), reason(&error))),
                Found::Output if !raw.ended && text == "{" => return Err(refuse(true, reason(&error))),
                Found::Output => {}
            }
        }
        Err(error) => {
            // Other output may be in another encoding, but is still text.
            let is_binary = raw.bytes.iter().any(|byte| byte.is_ascii_control() && !b"\t\n\r\x08\x1b".contains(byte));
            if is_binary || !matches!(extract::find(&String::from_utf8_lossy(raw.bytes), line), Found::Output) {
                let why = format!("is not UTF-8 at byte {}", error.valid_up_to() + 1);
                return Err(refuse(torn(error.error_len().is_none()), why));
            }
        }
    }
    line.set_fields(&Vec::new());
    Ok(())
}

/// Returns the parser's error message without its line number, which is not that of the file.
fn reason(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let text = text.rsplit_once(" at line ").map_or(&text[..], |(text, _)| text);
    let what = if error.is_data() { "cannot be stored" } else { "is not JSON" };
    format!("{what}: {text} at column {}", error.column())
}
