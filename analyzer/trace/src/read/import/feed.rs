//! Converts a log or a JSON Lines trace whose text arrives in pieces, at a cost for each piece that does not grow.

use std::io;

use peerscope_format::json;
use peerscope_format::wire::Image;
use peerscope_import::{Format, Origin, PREVIEW, Reader, Rule};

use super::{Imported, finish, log_format, unknown_format};

/// The text of one input.
pub(in crate::read) struct Feed {
    origin: Origin,
    rules: Vec<Rule>,
    parser: Parser,
    /// What has arrived and has not been converted.
    unread: Vec<u8>,
    /// The first lines, which show the format and how peers are named. Until there are enough, each part is converted
    /// by a new parser that has seen all of them.
    head: Vec<u8>,
    /// How much of `head` earlier parts have had.
    shown: usize,
    has_events: bool,
}

enum Parser {
    Log(Box<Reader>, &'static Format),
    Trace(Box<json::Reader>),
}

/// Whether more text is to be expected at once.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::read) enum Flow {
    Running,
    /// Events do not wait for later lines.
    Paused,
}

impl Feed {
    pub(in crate::read) fn new(origin: Origin, rules: &[Rule]) -> Feed {
        let parser = Parser::Trace(Box::default());
        Feed {
            origin,
            rules: rules.to_vec(),
            parser,
            unread: Vec::new(),
            head: Vec::new(),
            shown: 0,
            has_events: false,
        }
    }

    /// The buffer to which new text is appended.
    pub(in crate::read) fn unread(&mut self) -> &mut Vec<u8> {
        &mut self.unread
    }

    /// Returns the events of the whole lines that have arrived since the last call.
    pub(in crate::read) fn take(&mut self, flow: Flow) -> io::Result<Imported> {
        let whole = self.unread.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
        // A parser skips such a line, so it need not be kept.
        let is_endless = self.unread.len() - whole > peerscope_import::MAX_LINE;
        self.read(if is_endless { self.unread.len() } else { whole })?;
        let part = self.parser.take(flow)?;
        self.note(&part.image);
        Ok(part)
    }

    /// Returns the remaining events, and the notes about the whole input.
    pub(in crate::read) fn finish(mut self) -> io::Result<Imported> {
        self.read(self.unread.len())?;
        let part = match self.parser {
            Parser::Log(reader, format) => finish(*reader, format).map_err(io::Error::other)?,
            Parser::Trace(_) => self.parser.take(Flow::Paused)?,
        };
        if !self.has_events && part.image.chunks.is_empty() {
            return Err(io::Error::other(unknown_format(&self.head, "no usable event")));
        }
        Ok(part)
    }

    fn read(&mut self, length: usize) -> io::Result<()> {
        let lines = &self.unread[..length];
        if self.head.len() >= PREVIEW {
            self.parser.read(lines)?;
        } else if length > 0 {
            self.head.extend_from_slice(lines);
            self.parser = Parser::new(&self.head, &self.origin, &self.rules);
            self.parser.read(&self.head[..self.shown])?;
            self.parser.take(Flow::Paused)?;
            self.parser.read(&self.head[self.shown..])?;
            self.head.truncate(PREVIEW);
        }
        self.unread.drain(..length);
        Ok(())
    }

    /// Lines that give no event may only lack a known format so far.
    fn note(&mut self, part: &Image) {
        if !part.chunks.is_empty() {
            self.has_events = true;
            self.shown = self.head.len();
        }
    }
}

impl Parser {
    fn new(head: &[u8], origin: &Origin, rules: &[Rule]) -> Parser {
        let start = &head[..head.len().min(peerscope_import::HEAD)];
        let bare_log = || if json::is_trace(start) { None } else { peerscope_import::detect_bare_log(start, origin) };
        // The events of a trace may start after any amount of other output.
        let Some(format) = log_format(start, rules).or_else(bare_log) else { return Parser::Trace(Box::default()) };
        let mut reader = Reader::new(format, origin.clone(), rules);
        reader.preview(head);
        Parser::Log(reader.into(), format)
    }

    fn read(&mut self, lines: &[u8]) -> io::Result<()> {
        match self {
            Parser::Log(reader, _) => reader.read(lines)?,
            Parser::Trace(reader) => reader.read(lines),
        }
        Ok(())
    }

    fn take(&mut self, flow: Flow) -> io::Result<Imported> {
        match self {
            Parser::Log(reader, _) => {
                if flow == Flow::Paused {
                    reader.flush();
                }
                Ok(Imported { is_foreign: true, ..reader.take()?.into() })
            }
            Parser::Trace(reader) => Ok(reader.take().map_err(io::Error::other)?.into()),
        }
    }
}

#[cfg(test)]
mod tests;
