//! Follows a log or a JSON Lines trace in a file.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};

use encoding_rs::{Decoder, UTF_8};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::Image;
use peerscope_import::{Origin, Rule};

use crate::read::content::{as_utf8, is_text};
use crate::read::import::feed::{Feed, Flow};

/// How many bytes are read again, to see whether the file is still the same.
const OVERLAP: usize = 256;

pub(super) struct Text {
    file: File,
    /// The last bytes that have been read, and where they begin.
    seen: Vec<u8>,
    seen_at: u64,
    /// Unlike [`as_utf8`], it can go on after the end of the file.
    decoder: Decoder,
    feed: Feed,
    origin: Origin,
    rules: Vec<Rule>,
    /// Whether the latest events had the end of their process. A log's has no such event before it is finished.
    pub(super) has_ended: bool,
}

impl Text {
    pub(super) fn open(mut file: File, origin: Origin, rules: &[Rule]) -> io::Result<Text> {
        let mut head = Vec::new();
        file.rewind()?;
        as_utf8(&file).take(peerscope_import::HEAD as u64).read_to_end(&mut head)?;
        if !is_text(&head) {
            return Err(io::Error::other("expected a trace or a log that is not compressed"));
        }
        let feed = Feed::new(origin.clone(), rules);
        let decoder = UTF_8.new_decoder();
        Ok(Text { file, seen: Vec::new(), seen_at: 0, decoder, feed, origin, rules: rules.to_vec(), has_ended: false })
    }

    /// Returns the events of the lines that have been written since the last call.
    pub(super) fn take(&mut self) -> io::Result<Image> {
        let mut bytes = Vec::new();
        self.file.seek(SeekFrom::Start(self.seen_at))?;
        self.file.read_to_end(&mut bytes)?;
        let Some(new) = bytes.strip_prefix(&self.seen[..]) else {
            // A new run has overwritten the file, or it was emptied after rotation.
            *self = Text::open(self.file.try_clone()?, self.origin.clone(), &self.rules)?;
            return self.take();
        };
        let mut text = String::with_capacity(self.decoder.max_utf8_buffer_length(new.len()).unwrap_or(new.len()));
        _ = self.decoder.decode_to_string(new, &mut text, false);
        self.feed.unread().extend(text.as_bytes());
        let passed = bytes.len().saturating_sub(OVERLAP);
        self.seen_at += passed as u64;
        self.seen = bytes.split_off(passed);

        let image = self.feed.take(Flow::Paused)?.image;
        if !image.chunks.is_empty() {
            self.has_ended = image.tables.shapes.iter().any(|(_, shape)| shape.kind == Some(Kind::ProcessEnd));
        }
        Ok(image)
    }
}
