//! Merges the lines of the containers in one log by their times.
//!
//! `docker compose logs` and `kubectl logs` print one container after the other, or in blocks.

use std::collections::HashMap;

use super::waiting::{Store, Stored};
use crate::event::Event;

/// An event that waits for its place.
pub(super) struct Waiting {
    pub(super) stored: Stored,
    /// `None` before the first timestamp of its writer.
    pub(super) time: Option<u64>,
    pub(super) of_day: Option<u64>,
    writer: usize,
}

#[derive(Default)]
pub(super) struct Merge {
    events: Vec<Waiting>,
    store: Store,
    writers: HashMap<String, usize>,
    /// The writer of the following events, and its time.
    writer: usize,
    time: Option<u64>,
}

impl Merge {
    pub(super) fn enter(&mut self, writer: &str, time: Option<u64>) {
        let known = self.writers.get(writer).copied();
        self.writer = known.unwrap_or(self.writers.len());
        if known.is_none() {
            self.writers.insert(writer.to_owned(), self.writer);
        }
        self.time = time;
    }

    pub(super) fn push(&mut self, event: &Event<'_>, of_day: Option<u64>) {
        self.events.push(Waiting { stored: self.store.push(event), time: self.time, of_day, writer: self.writer });
    }

    /// The events by time. Those of one writer keep their order.
    pub(super) fn into_sorted(mut self) -> (Vec<Waiting>, Store) {
        let writers = self.writers.len().max(1);
        // What a writer prints before its first timestamp goes right before that.
        let mut next = vec![None; writers];
        for event in self.events.iter_mut().rev() {
            event.time = event.time.or(next[event.writer]);
            next[event.writer] = event.time;
        }
        // A writer without any timestamp stays next to the lines before it.
        let mut latest = vec![None; writers];
        let mut previous = None;
        for event in &mut self.events {
            event.time = event.time.or(previous).max(latest[event.writer]);
            latest[event.writer] = event.time;
            previous = event.time;
        }
        self.events.sort_by_key(|event| event.time);
        (self.events, self.store)
    }
}
