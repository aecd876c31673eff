//! Records the problems of the input as `lost` events in the output, so that a converted trace does not look more
//! complete than its source.
//!
//! The readers put such events in the place of damage, and those are copied like any other. This module adds the rest
//! at the end, such as a truncation. Data that was kept but is suspect, such as a timestamp that went backwards, is
//! recorded as a loss of 0 events.

use std::collections::BTreeSet;

use peerscope_format::shape::{Encoding, Field, Record, ResolvedShape, Shape};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::{Kind, Lost};
use peerscope_format::wire::{self, Corrupt, Definition, EventChunk, FIRST_SHAPE, Image, put_head};
use peerscope_trace::model::Trace;
use peerscope_trace::read::{Problem, ProblemKind};

/// A part of the input that is missing or suspect.
pub(super) struct Damage {
    events: Option<u64>,
    why: String,
}

impl Damage {
    /// Converts a read problem. Returns `None` for a missing end marker or a `lost` event, which the output shows
    /// anyway, and for damage if the reader `has_marked` it.
    fn new(kind: ProblemKind, offset: Option<u64>, detail: &str, has_marked: bool) -> Option<Damage> {
        let events = match kind {
            ProblemKind::CutOff | ProblemKind::Lost => return None,
            ProblemKind::Truncated | ProblemKind::Corrupt if has_marked => return None,
            ProblemKind::Unexpected | ProblemKind::Contradictory | ProblemKind::Unrelated => Some(0),
            ProblemKind::Truncated | ProblemKind::Corrupt | ProblemKind::Unreadable => None,
        };
        let at = offset.map_or_else(String::new, |offset| format!(" at byte {offset}"));
        Some(Damage { events, why: format!("before conversion, {}{at}: {detail}", kind.name()) })
    }

    fn fields(&self) -> [(&'static str, Value); 2] {
        [("events", self.events.map_or(Value::Null, Value::U64)), ("why", Value::from(&self.why[..]))]
    }
}

/// Converts the problems found while reading a trace.
pub(super) fn of_trace(trace: &Trace, problems: &[Problem]) -> Vec<Damage> {
    let has_marked = trace.events_of(&[Kind::Lost]).any(|event| event.field("unread") == Some(true));
    let reasons = trace.events_of(&[Kind::Lost]).filter_map(|lost| lost.field::<&str>("why"));
    let known = BTreeSet::from_iter(reasons);
    // Suspect data that an earlier conversion noted already has its `lost` event.
    let is_old = |problem: &Problem| problem.kind == ProblemKind::Unexpected && known.contains(&*problem.detail);
    let new = problems.iter().filter(|problem| !is_old(problem));
    let damage = |problem: &Problem| Damage::new(problem.kind, problem.offset, &problem.detail, has_marked);
    not_yet_recorded(new.filter_map(damage), &known)
}

/// Converts the problems found while reading an image, except those that its `lost` events already record.
pub(super) fn of_image(image: &Image, problems: &[wire::Problem]) -> Vec<Damage> {
    let losses = losses(image);
    let has_marked = losses.iter().any(|lost| lost.unread == Some(true));
    let damage =
        |problem: &wire::Problem| Damage::new(problem.kind.into(), Some(problem.offset), &problem.detail, has_marked);
    let reasons: BTreeSet<&str> = losses.iter().filter_map(|lost| lost.why).collect();
    not_yet_recorded(problems.iter().filter_map(damage), &reasons)
}

/// Drops the damage that an earlier conversion recorded. Only suspect data (0 events lost) can be found a second time,
/// because unreadable data is not copied.
fn not_yet_recorded(damage: impl Iterator<Item = Damage>, known: &BTreeSet<&str>) -> Vec<Damage> {
    let known: BTreeSet<String> = known.iter().map(|why| without_offsets(why)).collect();
    damage.filter(|damage| damage.events != Some(0) || !known.contains(&without_offsets(&damage.why))).collect()
}

/// Removes the digits from a reason, because byte offsets change with each conversion.
fn without_offsets(why: &str) -> String {
    why.chars().filter(|character| !character.is_ascii_digit()).collect()
}

/// The `lost` events of `image`.
fn losses(image: &Image) -> Vec<Lost<'_>> {
    if image.tables.shapes.iter().all(|(_, shape)| shape.kind != Some(Kind::Lost)) {
        return Vec::new();
    }
    let mut losses = Vec::new();
    for chunk in &image.chunks {
        for raw in image.records(chunk).flatten() {
            let shape = image.tables.shapes.get(u64::from(raw.shape));
            let Some(shape) = shape.filter(|shape| shape.kind == Some(Kind::Lost)) else { continue };
            let record = Record::new(shape, &chunk.payload[raw.values], &image.tables.strings);
            losses.extend(record.typed::<Lost<'_>>());
        }
    }
    losses
}

/// The shape of the `lost` events that this module writes.
fn shape() -> Shape {
    let field = |name: &str| Field { name: name.into(), encoding: Encoding::Any };
    Shape { kind: Kind::Lost.name().into(), fields: [field("events"), field("why")].into() }
}

/// Calls `write` with one `lost` record for each item of `damage`.
pub(super) fn records<E>(damage: &[Damage], mut write: impl FnMut(&Record<'_>) -> Result<(), E>) -> Result<(), E> {
    let (shape, strings) = (ResolvedShape::new(shape()), wire::Strings::default());
    damage.iter().try_for_each(|damage| {
        let mut values = Vec::new();
        damage.fields().iter().for_each(|(_, value)| value.encode(&mut values));
        write(&Record::new(&shape, &values, &strings))
    })
}

/// Appends one `lost` event to `image` for each item of `damage`.
pub(super) fn append(image: &mut Image, damage: &[Damage]) -> Result<(), Corrupt> {
    if damage.is_empty() {
        return Ok(());
    }
    let id = (image.tables.shapes.len() as u32).max(FIRST_SHAPE);
    image.tables.define(Definition::Shape(id, shape()), usize::MAX)?;
    let mut payload = Vec::new();
    for damage in damage {
        put_head(&mut payload, id, 0);
        damage.fields().iter().for_each(|(_, value)| value.encode(&mut payload));
    }
    let last = image.chunks.iter().map(|chunk| {
        let ticks = image.records(chunk).map_while(Result::ok).map(|record| record.ticks);
        ticks.max().unwrap_or(0).max(chunk.base_ticks)
    });
    let base_ticks = last.max().unwrap_or(0);
    image.chunks.push(EventChunk { offset: 0, base_ticks, payload: payload.into() });
    Ok(())
}
