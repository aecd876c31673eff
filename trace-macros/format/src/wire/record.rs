//! Encodes and decodes the event records inside a chunk of a native trace.
//!
//! A record is the id of its *shape* (its field layout), a time delta and the field values. Data that rarely changes,
//! such as the peer, task and term, is set by *control records* and applies to all following records.

use std::ops::Range;

use super::{Corrupt, Tables};
use crate::value::Term;
use crate::varint::{Cursor, Sink, put_u64};

/// The control record that sets the simulated time.
pub const SIMULATED: u64 = 0;
/// The control record that sets context and term.
pub const CONTEXT: u64 = 1;
/// The control record that sets the term alone.
pub const TERM: u64 = 2;
/// The control record that sets the task; before version 3 of the format, a shape could have this id.
pub const TASK: u64 = 3;
/// The smallest id that a shape is given.
pub const FIRST_SHAPE: u32 = 4;

/// Appends a control record: from here on, records belong to `context` and carry `term`. The task is again the
/// context's own.
#[inline]
pub fn put_context(sink: &mut impl Sink, context: u32, term: Option<Term>) {
    put_u64(sink, CONTEXT);
    put_u64(sink, u64::from(context));
    put_u64(sink, encoded(term));
}

/// Appends a control record: the following records belong to this task, until the next context. This way a trace needs
/// one context per peer, not one for each of a million tasks.
#[inline]
pub fn put_task(sink: &mut impl Sink, task: u64) {
    put_u64(sink, TASK);
    put_u64(sink, task);
}

/// Appends a control record: from here on, records carry `term`.
#[inline]
pub fn put_term(sink: &mut impl Sink, term: Option<Term>) {
    put_u64(sink, TERM);
    put_u64(sink, encoded(term));
}

/// Appends a control record: from here on, records carry this simulated time in ns.
#[inline]
pub fn put_simulated(sink: &mut impl Sink, simulated: Option<u64>) {
    put_u64(sink, SIMULATED);
    // Never write a second zero. A run of zeros indicates damage, and must not decode as records.
    put_u64(sink, simulated.map_or(1, |ns| ns.saturating_add(2)));
}

/// Appends a record's head; the values of the shape's fields must follow.
#[inline]
pub fn put_head(sink: &mut impl Sink, shape: u32, delta: u64) {
    put_u64(sink, u64::from(shape));
    put_u64(sink, delta);
}

/// The last possible term is indistinguishable from unknown; no system counts that far.
#[inline]
fn encoded(term: Option<Term>) -> u64 {
    term.map_or(0, |term| term.0.saturating_add(1))
}

/// A record whose values are not decoded yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawRecord {
    /// The time, in the file's ticks.
    pub ticks: u64,
    /// Its context, as an id in [`Tables::contexts`]. It is unknown before the chunk's first control record.
    pub context: Option<u32>,
    /// The task, where the context does not name it.
    pub task: Option<u64>,
    /// The peer's current term.
    pub term: Option<Term>,
    /// The simulated time in ns, under a simulator.
    pub simulated: Option<u64>,
    /// The id of its shape in [`Tables::shapes`].
    pub shape: u32,
    /// The range of its values in the chunk's payload.
    pub values: Range<usize>,
}

/// An iterator over the records in one chunk's payload. It ends after an error.
pub struct Records<'a> {
    tables: &'a Tables,
    cursor: Cursor<'a>,
    ticks: u64,
    context: Option<u32>,
    task: Option<u64>,
    term: Option<Term>,
    simulated: Option<u64>,
    failed: bool,
}

impl<'a> Records<'a> {
    /// Reads `payload`, whose times count from `base_ticks`.
    pub fn new(payload: &'a [u8], base_ticks: u64, tables: &'a Tables) -> Self {
        let cursor = Cursor::new(payload);
        let (context, task, term, simulated) = (None, None, None, None);
        Records { tables, cursor, ticks: base_ticks, context, task, term, simulated, failed: false }
    }

    /// How many bytes of the payload have been read.
    pub fn position(&self) -> usize {
        self.cursor.position()
    }

    /// Whether all of the payload has been read.
    pub fn is_at_end(&self) -> bool {
        self.cursor.is_at_end()
    }

    #[inline(always)]
    fn read(&mut self) -> Result<Option<RawRecord>, Corrupt> {
        while !self.cursor.is_at_end() {
            match self.cursor.u64()? {
                SIMULATED => match self.cursor.u64()? {
                    0 => return Err(Corrupt("a record has no shape")),
                    simulated => self.simulated = simulated.checked_sub(2),
                },
                CONTEXT => {
                    let id = self.cursor.u64()?;
                    self.tables.contexts.get(id).ok_or(Corrupt("undefined context id"))?;
                    (self.context, self.task) = (Some(id as u32), None);
                    self.term = self.cursor.u64()?.checked_sub(1).map(Term);
                }
                TERM => self.term = self.cursor.u64()?.checked_sub(1).map(Term),
                TASK if self.tables.shapes.get(TASK).is_none() => self.task = Some(self.cursor.u64()?),
                id => {
                    let shape = self.tables.shapes.get(id).ok_or(Corrupt("undefined shape id"))?;
                    self.ticks = self.ticks.checked_add(self.cursor.u64()?).ok_or(Corrupt("timestamp overflow"))?;
                    let start = self.cursor.position();
                    shape.skip(&mut self.cursor, &self.tables.strings)?;
                    return Ok(Some(RawRecord {
                        ticks: self.ticks,
                        context: self.context,
                        task: self.task,
                        term: self.term,
                        simulated: self.simulated,
                        shape: id as u32,
                        values: start..self.cursor.position(),
                    }));
                }
            }
        }
        Ok(None)
    }
}

impl Iterator for Records<'_> {
    type Item = Result<RawRecord, Corrupt>;

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        if self.failed {
            return None;
        }
        let record = self.read().transpose();
        self.failed = matches!(record, Some(Err(_)));
        record
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shape::Shape;
    use crate::wire::{Context, Definition};

    /// Returns the context and task of each record in `payload`, given two contexts and these shapes without fields.
    fn whose(shapes: &[u32], payload: &[u8]) -> Vec<(Option<u32>, Option<u64>)> {
        let mut tables = Tables::default();
        let shape = |id: &u32| Definition::Shape(*id, Shape { kind: "log".into(), fields: [].into() });
        let contexts = [0, 1].map(|id| Definition::Context(id, Context::default()));
        shapes.iter().map(shape).chain(contexts).for_each(|definition| {
            tables.define(definition, 9).expect("an id within the limit");
        });
        let records = Records::new(payload, 0, &tables).map(|record| record.expect("it can be read"));
        records.map(|record| (record.context, record.task)).collect()
    }

    #[test]
    fn a_task_is_named_until_the_next_context() {
        let mut payload = Vec::new();
        put_context(&mut payload, 0, None);
        put_head(&mut payload, FIRST_SHAPE, 1);
        put_task(&mut payload, 7);
        put_head(&mut payload, FIRST_SHAPE, 1);
        put_term(&mut payload, Some(Term(2)));
        put_head(&mut payload, FIRST_SHAPE, 1);
        put_task(&mut payload, 8);
        put_head(&mut payload, FIRST_SHAPE, 1);
        put_context(&mut payload, 1, None);
        put_head(&mut payload, FIRST_SHAPE, 1);
        let expected = [(Some(0), None), (Some(0), Some(7)), (Some(0), Some(7)), (Some(0), Some(8)), (Some(1), None)];
        assert_eq!(whose(&[FIRST_SHAPE], &payload), expected);
    }

    #[test]
    fn the_task_control_id_is_a_shape_id_in_older_traces() {
        assert_eq!(whose(&[TASK as u32], &[3, 1, 3, 1]), [(None, None); 2]);
        assert_eq!(whose(&[FIRST_SHAPE], &[3, 1, 4, 1]), [(None, Some(1))]);
    }
}
