//! A command's output, captured in a file beside its traces.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use peerscope_import::go::test_output::{Line as GoLine, Record};
use peerscope_report::report::escape::{Escaped, clip};

/// The file's name.
pub const OUTPUT: &str = "output.txt";

/// The height of a screenful.
pub(super) const MAX_LINES: usize = 40;

/// A line of output, as it would be without `go test -json`.
pub(super) struct Line {
    /// The Go package that printed it; empty unless the output is JSON.
    pub(super) package: String,
    pub(super) text: String,
}

impl Line {
    /// Returns `None` for an event of `go test -json` that has no text.
    pub(super) fn decode(line: &str) -> Option<Line> {
        let record = if line.starts_with('{') { Record::parse(line) } else { None };
        let Some(record) = record.filter(Record::is_well_typed) else {
            return Some(Line { package: String::new(), text: line.into() });
        };
        let text = record.output()?.trim_end_matches('\n');
        Some(Line { package: record.text("Package").into(), text: text.into() })
    }
}

/// The lines of the output in `directory`. Very long ones are split.
pub(super) fn lines(directory: &Path) -> impl Iterator<Item = Line> {
    const MAX_BYTES: u64 = 64 << 10;
    let mut file = File::open(directory.join(OUTPUT)).ok().map(BufReader::new);
    let lines = std::iter::from_fn(move || {
        let mut bytes = Vec::new();
        let length = file.as_mut()?.take(MAX_BYTES).read_until(b'\n', &mut bytes).ok()?;
        (length > 0).then(|| Line::decode(String::from_utf8_lossy(&bytes).trim_end_matches(['\r', '\n'])))
    });
    lines.flatten()
}

/// Reads the output while the command writes it.
#[derive(Debug)]
pub struct Growing {
    path: PathBuf,
    /// How many bytes have been returned as lines.
    position: u64,
}

impl Growing {
    /// Starts at the beginning of the output in `directory`, which need not exist yet.
    pub fn new(directory: &Path) -> Growing {
        Growing { path: directory.join(OUTPUT), position: 0 }
    }

    /// Whether the command has printed anything.
    pub fn has_begun(&self) -> bool {
        self.path.metadata().is_ok_and(|file| file.len() > 0)
    }

    /// Returns the lines since the last call. One without a line end is held back until the command `has_ended`.
    pub fn next_lines(&mut self, has_ended: bool) -> Vec<String> {
        let mut bytes = Vec::new();
        let _ = File::open(&self.path).and_then(|mut file| {
            file.seek(SeekFrom::Start(self.position))?;
            file.read_to_end(&mut bytes)
        });
        if !has_ended {
            bytes.truncate(bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1));
        }
        self.position += bytes.len() as u64;
        String::from_utf8_lossy(&bytes).lines().filter_map(Line::decode).map(|line| line.text).collect()
    }
}

/// The end of the output.
#[derive(Debug)]
pub struct Tail(pub String);

impl Tail {
    /// Reads the output in `directory`; empty if there is none.
    pub fn read(directory: &Path) -> Tail {
        const MAX_BYTES: u64 = 64 << 10;
        let mut bytes = Vec::new();
        let _ = File::open(directory.join(OUTPUT)).and_then(|mut file| {
            file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(MAX_BYTES)))?;
            file.take(MAX_BYTES).read_to_end(&mut bytes)
        });
        Tail(String::from_utf8_lossy(&bytes).lines().filter_map(Line::decode).map(|line| line.text + "\n").collect())
    }

    /// Reads the message of a Go crash or time-out with its first stack; the dump of all other goroutines would bury it.
    pub fn of_crash(directory: &Path) -> Option<Tail> {
        let is_start = |line: &str| GoLine::parse(line) == GoLine::Crash;
        let lines = lines(directory).map(|line| line.text).skip_while(|line| !is_start(line));
        let text = Vec::from_iter(lines.take(30)).join("\n");
        let paragraphs: String = text.split_inclusive("\n\n").take(2).collect();
        (!paragraphs.is_empty()).then_some(Tail(paragraphs))
    }

    /// Writes the last screenful.
    pub fn write(&self, out: &mut dyn Write) -> io::Result<()> {
        let skipped = self.0.lines().count().saturating_sub(MAX_LINES);
        let mut lines = (skipped > 0).then_some("...").into_iter().chain(self.0.lines().skip(skipped));
        lines.try_for_each(|line| writeln!(out, "{}", Escaped(clip(&line.replace('\t', "    "), 400))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_returned_once_when_it_is_complete() {
        let directory = tempfile::tempdir().unwrap();
        let mut growing = Growing::new(directory.path());
        assert!(!growing.has_begun() && growing.next_lines(false).is_empty());
        let mut file = File::create(directory.path().join(OUTPUT)).unwrap();
        file.write_all(b"one\ntw").unwrap();
        assert_eq!(growing.next_lines(false), ["one"]);
        file.write_all(b"o\nthree").unwrap();
        assert_eq!(growing.next_lines(true), ["two", "three"]);
    }
}
