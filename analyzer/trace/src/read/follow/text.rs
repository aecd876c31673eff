//! Follows a log or a JSON Lines trace in a file.

use std::fs::File;
use std::io::{self, Read, Seek};

use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::Image;
use peerscope_import::{Origin, Rule};

use crate::read::content::{as_utf8, is_text};
use crate::read::import::feed::{Feed, Flow};

pub(super) struct Text {
    file: File,
    /// The same file, with the same position.
    decoded: Box<dyn Read + Send>,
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
        file.rewind()?;
        let decoded = Box::new(as_utf8(file.try_clone()?));
        let feed = Feed::new(origin.clone(), rules);
        Ok(Text { file, decoded, feed, origin, rules: rules.to_vec(), has_ended: false })
    }

    /// Returns the events of the lines that have been written since the last call.
    pub(super) fn take(&mut self) -> io::Result<Image> {
        // A new run has overwritten the file, or it was emptied after rotation.
        let has_shrunk = self.file.metadata()?.len() < self.file.stream_position()?;
        if has_shrunk {
            *self = Text::open(self.file.try_clone()?, self.origin.clone(), &self.rules)?;
        }
        self.decoded.read_to_end(self.feed.unread())?;
        let image = self.feed.take(Flow::Paused)?.image;
        if !image.chunks.is_empty() {
            self.has_ended = image.tables.shapes.iter().any(|(_, shape)| shape.kind == Some(Kind::ProcessEnd));
        }
        Ok(image)
    }
}
