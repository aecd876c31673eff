//! Turns the damage of a native file into `lost` events, at the places where events are missing.
//!
//! In a file with one writer, the missing events lie between two chunks. The chunks of several writers overlap in time,
//! and a damaged one does not say when it ended, so that loss is *ongoing*: it lasts until the end of the file.

use super::{Corrupt, Definition, EventChunk, FIRST_SHAPE, Image, Problem, ProblemKind, Records, Tables, put_head};
use crate::shape::{Encoding, Field, Shape};
use crate::value::Value;

/// The fields of the `lost` event for a part of a file that could not be read.
pub(crate) fn unread_fields(why: &str, is_ongoing: bool) -> Vec<(&'static str, Value)> {
    let mut fields = vec![("why", Value::from(why)), ("unread", Value::Bool(true))];
    if is_ongoing {
        fields.push(("ongoing", Value::Bool(true)));
    }
    fields
}

/// Describes the events that a recorder has only counted.
pub(crate) fn dropped(events: u64) -> String {
    format!("the recorder dropped {events} {}", if events == 1 { "event" } else { "events" })
}

/// The end of a chunk's last two valid records, and the error after them.
struct Invalid {
    last_end: usize,
    previous_end: usize,
    error: Corrupt,
    /// Whether decoding has run into zeros.
    is_zeroed: bool,
}

impl Invalid {
    fn find(chunk: &EventChunk, tables: &Tables) -> Option<Invalid> {
        let mut records = Records::new(&chunk.payload, chunk.base_ticks, tables);
        let (mut previous_end, mut last_end) = (0, 0);
        loop {
            match records.next()? {
                Ok(record) => (previous_end, last_end) = (last_end, record.values.end),
                Err(error) => {
                    let is_zeroed = chunk.payload[..records.position()].ends_with(&[0, 0]);
                    return Some(Invalid { last_end, previous_end, error, is_zeroed });
                }
            }
        }
    }
}

/// Removes the invalid records of `chunks`, and reports them. `unsealed` has the offsets of those without a checksum,
/// in ascending order. The others are decoded only in a damaged file, which may lack their definitions.
pub(super) fn cut_invalid(chunks: &mut [EventChunk], unsealed: &[u64], tables: &Tables, problems: &mut Vec<Problem>) {
    let is_unsealed = |chunk: &EventChunk| unsealed.binary_search(&chunk.offset).is_ok();
    let was_damaged = problems.iter().any(is_damage);
    let is_suspect = |chunk: &EventChunk| is_unsealed(chunk) && Invalid::find(chunk, tables).is_some();
    if !was_damaged && !chunks.iter().any(is_suspect) {
        return;
    }
    let truncated = problems.iter().filter(|problem| problem.kind == ProblemKind::Truncated);
    let file_ends: Vec<u64> = truncated.map(|problem| problem.offset).collect();
    for chunk in chunks {
        let Some(invalid) = Invalid::find(chunk, tables) else { continue };
        let length = chunk.payload.len();
        let ends_with_file = invalid.error == Corrupt::PAST_END && file_ends.contains(&(chunk.offset + length as u64));
        let kept = if ends_with_file || !is_unsealed(chunk) {
            invalid.last_end
        } else if invalid.is_zeroed {
            // The zeros may have begun among the values of the last record.
            invalid.previous_end
        } else {
            // Garbage can decode as any number of plausible records.
            0
        };
        chunk.payload = chunk.payload[..kept].into();
        if !ends_with_file {
            let detail = format!("{}; skipped the last {} bytes of an event chunk", invalid.error, length - kept);
            problems.push(Problem { kind: ProblemKind::Corrupt, offset: chunk.offset + kept as u64, detail });
        }
    }
}

fn is_damage(problem: &Problem) -> bool {
    matches!(problem.kind, ProblemKind::Corrupt | ProblemKind::Truncated)
}

/// Adds the `lost` events for `problems` to `image`. `has_place` says whether an offset in the file stands for a time.
pub(super) fn mark(image: &mut Image, problems: &[Problem], has_place: impl Fn(u64) -> bool) {
    let one_writer = image.header.one_writer;
    // A truncated file of one writer lacks only its end.
    let leaves_hole =
        |problem: &&Problem| is_damage(problem) && !(one_writer && problem.kind == ProblemKind::Truncated);
    let mut holes: Vec<&Problem> = problems.iter().filter(leaves_hole).collect();
    holes.sort_by_key(|problem| problem.offset);
    let Some(&first) = holes.first() else { return };
    if image.chunks.iter().all(|chunk| chunk.payload.is_empty()) {
        return image.chunks.clear();
    }
    if let Some(anywhere) = holes.iter().find(|problem| !has_place(problem.offset)) {
        insert(image, 0, earliest(&image.chunks), anywhere, true);
    } else if one_writer {
        let place = |problem: &Problem| image.chunks.partition_point(|chunk| chunk.offset <= problem.offset);
        let mut places: Vec<_> = holes.into_iter().map(|problem| (place(problem), problem)).collect();
        places.dedup_by_key(|(place, _)| *place);
        for (place, problem) in places.into_iter().rev() {
            insert(image, place, time_before(image, place), problem, false);
        }
    } else {
        // Chunks are taken in the order of their offsets, so the damaged one began after the one before it.
        let previous = image.chunks.iter().rposition(|chunk| chunk.offset <= first.offset).unwrap_or(0);
        insert(image, 0, earliest(&image.chunks[previous..]), first, true);
    }
    image.chunks.retain(|chunk| !chunk.payload.is_empty());
}

fn earliest(chunks: &[EventChunk]) -> u64 {
    chunks.iter().map(|chunk| chunk.base_ticks).min().unwrap_or(0)
}

/// The time of the last event before the chunk at `place`, in a file of one writer.
fn time_before(image: &Image, place: usize) -> u64 {
    let Some(chunk) = image.chunks[..place].last() else { return earliest(&image.chunks) };
    image.records(chunk).map_while(Result::ok).last().map_or(chunk.base_ticks, |record| record.ticks)
}

/// Inserts a chunk that has only the `lost` event for `problem`.
fn insert(image: &mut Image, place: usize, ticks: u64, problem: &Problem, is_ongoing: bool) {
    let field = |(name, value): (&str, Value)| Field { name: name.into(), encoding: Encoding::constant(&value) };
    let fields = unread_fields(&problem.to_string(), is_ongoing).into_iter().map(field).collect();
    let shape = (image.tables.shapes.len() as u32).max(FIRST_SHAPE);
    let defined = image.tables.define(Definition::Shape(shape, Shape { kind: "lost".into(), fields }), usize::MAX);
    debug_assert_eq!(defined, Ok(()), "the id is the next one");
    let mut payload = Vec::new();
    put_head(&mut payload, shape, 0);
    image.chunks.insert(place, EventChunk { offset: 0, base_ticks: ticks, payload: payload.into() });
}
