//! Decodes the event records of a trace file, which are stored in blocks called chunks.
//!
//! Decoding runs on a second thread, and passes the events to the caller in batches that fit the CPU cache.

use std::sync::mpsc;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{Clock, EventChunk, Problem, ProblemKind, RawRecord, Records, Tables};

use crate::model::Part;

/// The most events in a batch, if chunks may be split.
const BATCH: usize = 4096;
/// How many decoded batches may wait for the consumer.
const BATCHES_AHEAD: usize = 4;

/// The state for decoding all chunks of one file.
pub(super) struct Decoder<'i> {
    /// Converts the file's ticks to ns.
    pub(super) clock: Clock,
    /// The definitions that the file's records refer to.
    pub(super) tables: &'i Tables,
    /// For each shape id, its row in the draft, if it has one.
    pub(super) shapes: Vec<Option<u32>>,
    /// Whether a chunk may become several batches. Chunks that overlap in time are merged whole.
    pub(super) splits: bool,
    /// How many more events fit in the trace.
    pub(super) remaining_capacity: usize,
}

/// A batch: a chunk or a part of one.
#[derive(Default)]
pub(super) struct Decoded {
    /// Its events.
    pub(super) part: Part,
    /// The contexts of its events, run-length encoded.
    pub(super) runs: Vec<Run>,
    /// The position and cause of an error that ended the decoding of the chunk.
    pub(super) broken: Option<Problem>,
    /// How many bytes of the chunk it covers.
    pub(super) bytes: usize,
    /// Whether it contains a `process.end` event.
    pub(super) ended: bool,
}

/// Consecutive events with the same context, task and term.
pub(super) struct Run {
    /// The id of their context in the image's tables.
    pub(super) context: Option<u32>,
    /// The task, where the context does not name it.
    pub(super) task: Option<u64>,
    /// The peer's current term.
    pub(super) term: Option<Term>,
    /// How many events.
    pub(super) count: usize,
}

/// The error for a chunk whose remaining events do not fit in the trace.
const TOO_MANY_EVENTS: &str = "the trace has too many events or event layouts";

impl Decoder<'_> {
    /// Passes the batches of `chunks` to `take` in order, each with the index of its chunk, until it returns `false`.
    pub(super) fn each(mut self, chunks: Vec<EventChunk>, mut take: impl FnMut(usize, Decoded) -> bool) {
        let kinds = (0..self.tables.shapes.len() as u64).map(|id| self.tables.shapes.get(id)?.kind);
        let ends: Vec<_> = kinds.map(|kind| kind == Some(Kind::ProcessEnd)).collect();
        let decode = move |send: &mut dyn FnMut(usize, Decoded) -> bool| {
            let mut chunks = chunks.into_iter().enumerate();
            chunks.all(|(index, chunk)| self.chunk(&chunk, &ends, &mut |batch| send(index, batch)))
        };
        if crate::parallel::is_sequential() {
            decode(&mut take);
            return;
        }
        let (sender, batches) = mpsc::sync_channel(BATCHES_AHEAD);
        let decode = move || decode(&mut |index, batch| sender.send((index, batch)).is_ok());
        // Dropping the receiver stops the decoder.
        crate::parallel::beside(decode, || batches.into_iter().all(|(index, batch)| take(index, batch)));
    }

    /// Returns `false` as soon as `send` does. `ends` says by shape id whether it is a `process.end`.
    fn chunk(&mut self, chunk: &EventChunk, ends: &[bool], send: &mut dyn FnMut(Decoded) -> bool) -> bool {
        let capacity = chunk.payload.len().min(8 * BATCH);
        let empty = || Decoded { part: Part::with_capacity(capacity), ..Decoded::default() };
        let (mut batch, mut start) = (empty(), 0);
        let mut records = Records::new(&chunk.payload, chunk.base_ticks, self.tables);
        let broken = loop {
            let at = records.position();
            if self.splits && batch.part.len() == BATCH {
                if !send(Decoded { bytes: at - start, ..batch }) {
                    return false;
                }
                (batch, start) = (empty(), at);
            }
            let record = match records.next() {
                None => break None,
                Some(Err(error)) => break Some(corrupt(chunk, at, &error.to_string())),
                Some(Ok(record)) => record,
            };
            batch.ended |= ends.get(record.shape as usize) == Some(&true);
            let (Some(Some(shape)), 1..) = (self.shapes.get(record.shape as usize), self.remaining_capacity) else {
                break Some(corrupt(chunk, at, TOO_MANY_EVENTS));
            };
            self.remaining_capacity -= 1;
            let values = &chunk.payload[record.values.clone()];
            batch.part.push(self.clock.ns(record.ticks), record.simulated, *shape, values);
            batch.note_head(&record);
        };
        send(Decoded { broken, bytes: chunk.payload.len() - start, ..batch })
    }
}

impl Decoded {
    fn note_head(&mut self, record: &RawRecord) {
        let RawRecord { context, task, term, .. } = *record;
        match self.runs.last_mut() {
            Some(run) if (run.context, run.task, run.term) == (context, task, term) => run.count += 1,
            _ => self.runs.push(Run { context, task, term, count: 1 }),
        }
    }
}

/// Reports that `chunk` is unreadable from offset `at` on.
pub(super) fn corrupt(chunk: &EventChunk, at: usize, why: &str) -> Problem {
    let left = chunk.payload.len() - at;
    let detail = format!("{why}; skipped the last {left} bytes of an event chunk");
    Problem { kind: ProblemKind::Corrupt, offset: chunk.offset + at as u64, detail }
}

#[cfg(test)]
mod tests {
    use peerscope_format::wire::Image;

    use super::*;
    use crate::testing::synthetic::lab;

    /// The first `wanted` batches.
    fn decode(image: &Image, splits: bool, remaining_capacity: usize, wanted: usize) -> Vec<(usize, Decoded)> {
        let shapes = (0..image.tables.shapes.len() as u32).map(Some).collect();
        let mut batches = Vec::new();
        let decoder = Decoder { clock: image.clock(), tables: &image.tables, shapes, splits, remaining_capacity };
        decoder.each(image.chunks.clone(), |index, batch| {
            batches.push((index, batch));
            batches.len() < wanted
        });
        batches
    }

    #[test]
    fn batches_cover_all_chunks_in_order() {
        let mut image = lab(2 * BATCH as u64);
        let chunk = image.chunks[0].clone();
        let times: Vec<_> = image.records(&chunk).map(|record| record.expect("a valid record").ticks).collect();
        image.chunks.push(chunk.clone());
        for (splits, indexes) in [(false, &[0, 1][..]), (true, &[0, 0, 0, 1, 1, 1])] {
            let (found, batches): (Vec<_>, Vec<_>) = decode(&image, splits, usize::MAX, usize::MAX).into_iter().unzip();
            assert_eq!(found, indexes);
            assert!(batches.iter().flat_map(|batch| batch.part.times()).eq(&times.repeat(2)));
            assert_eq!(batches.iter().map(|batch| batch.bytes).sum::<usize>(), 2 * chunk.payload.len());
            for batch in batches {
                assert_eq!((batch.runs.iter().map(|run| run.count).sum(), batch.broken), (batch.part.len(), None));
            }
        }
    }

    #[test]
    fn the_consumer_can_stop_decoding() {
        let image = lab(((BATCHES_AHEAD + 3) * BATCH) as u64);
        assert_eq!(decode(&image, true, usize::MAX, 1).len(), 1);
    }

    #[test]
    fn events_beyond_the_limit_are_reported() {
        let image = lab(100);
        let chunk = &image.chunks[0];
        assert_eq!(decode(&image, true, image.records(chunk).count(), 1)[0].1.broken, None);
        let (_, batch) = decode(&image, true, 7, 1).remove(0);
        let end = image.records(chunk).nth(6).expect("a record").expect("a valid record").values.end;
        assert_eq!((batch.part.len(), batch.broken), (7, Some(corrupt(chunk, end, TOO_MANY_EVENTS))));
    }
}
