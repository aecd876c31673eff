//! Keeps events back in a compact form, until their time, their test or their place is known.

use std::ops::Range;

use peerscope_format::wire::Strings;

use crate::event::Event;

/// Where the bytes of an event are in a [`Store`].
pub(super) type Stored = Range<usize>;

#[derive(Default)]
pub(super) struct Store {
    bytes: Vec<u8>,
    no_strings: Strings,
}

impl Store {
    pub(super) fn push(&mut self, event: &Event<'_>) -> Stored {
        let start = self.bytes.len();
        event.encode(&mut self.bytes);
        start..self.bytes.len()
    }

    pub(super) fn get(&self, stored: &Stored) -> Event<'_> {
        Event::decode(&self.bytes[stored.clone()], &self.no_strings)
    }

    pub(super) fn size(&self) -> usize {
        self.bytes.len()
    }
}
