//! Builds a trace from events that are given field by field. They mean what the same objects would in JSON Lines.

use super::assemble::Assembler;
use super::lines::Place;
use super::scan::Line;
use super::trouble::Troubles;
use crate::header::TraceHeader;
use crate::value::ValueRef;
use crate::wire::{Corrupt, Image, Problem};

/// Normalizes and validates events as [`read`](super::read()) does, for an importer that has parsed them already.
pub struct Builder {
    assembler: Assembler,
    troubles: Troubles,
    event: Line,
}

impl Default for Builder {
    fn default() -> Self {
        Builder { assembler: Assembler::in_nanoseconds(), troubles: Troubles::default(), event: Line::default() }
    }
}

impl Builder {
    /// Adds a field to the current event. Its value must not be a list or a map.
    #[inline]
    pub fn scalar(&mut self, name: &str, value: ValueRef<'_>) {
        let key = self.event.key(name);
        self.event.scalar(key, value);
    }

    /// Adds a field whose value is a list or a map, which `encode` appends in its [self-describing form](crate::value).
    pub fn nested(&mut self, name: &str, encode: impl FnOnce(&mut Vec<u8>)) {
        let key = self.event.key(name);
        self.event.nested(key, encode);
    }

    /// Ends the current event. A problem with it names this `line` of the input.
    pub fn end_event(&mut self, line: u64) {
        self.event.seal();
        self.assembler.line(&self.event, Place { offset: 0, number: line }, &mut self.troubles);
        self.event.clear();
    }

    /// Returns the trace, and the problems with its events.
    ///
    /// # Errors
    /// If an event that has to be moved is too large.
    pub fn finish(mut self, header: TraceHeader) -> Result<(Image, Vec<Problem>), Corrupt> {
        let image = self.assembler.finish_with(header, &mut self.troubles)?;
        Ok((image, self.troubles.into_problems()))
    }
}
