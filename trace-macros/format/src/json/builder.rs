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
        Builder { assembler: Assembler::for_log(), troubles: Troubles::default(), event: Line::default() }
    }
}

impl Builder {
    /// Adds a field to the current event. Its value must not be a list or a map.
    #[inline(always)]
    pub fn scalar(&mut self, name: &str, value: ValueRef<'_>) {
        let key = self.event.key(name);
        self.event.scalar(key, value);
    }

    /// Adds a field whose value is a list or a map, which `encode` appends in its [self-describing form](crate::value).
    #[inline]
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

    /// Returns the events since the last call as a trace, and the problems with them.
    ///
    /// # Errors
    /// If an event that has to be moved is too large.
    pub fn take(&mut self, header: TraceHeader) -> Result<(Image, Vec<Problem>), Corrupt> {
        let mut troubles = std::mem::take(&mut self.troubles);
        let image = self.assembler.split_off().finish_with(header, &mut troubles)?;
        Ok((image, troubles.into_problems()))
    }
}
