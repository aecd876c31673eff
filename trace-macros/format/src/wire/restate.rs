//! Turns the pinned state of a ring's peers into events that describe a state, and not a change.
//!
//! A pin has the latest change of one part of the state, such as the role. The events that explain the change, such as
//! the votes and the write to disk, have been overwritten. The vocabulary has words for that: a start is `attached`,
//! and any other event is `restored`. No detector then takes the event for an operation that needs a cause.

use std::collections::HashMap;

use super::definition::Kept;
use super::slot::state_pin;
use super::{Definition, RawRecord, Records, Tables, put_context, put_head};
use crate::shape::{Encoding, Field, Shape};
use crate::value::Value;
use crate::vocabulary::Kind;

/// Rewrites the `pins` about peers that the ring has overwritten, which are those up to the time `until`.
pub(super) fn restate_peers(pins: &mut Vec<Kept>, tables: &mut Tables, until: u64) {
    // By context: when its log last changed.
    let mut log_changes = HashMap::new();
    for pin in pins.iter() {
        if let Some((Kind::LogAppend, record)) = part_of_state(pin, tables) {
            log_changes.insert(record.context, pin.ticks);
        }
    }
    let mut new_shapes = HashMap::new();
    pins.retain_mut(|pin| {
        if pin.ticks > until {
            return true;
        }
        let Some((part, record)) = part_of_state(pin, tables) else { return true };
        // A snapshot says where the log ends only until the log changes again.
        let log_has_changed = log_changes.get(&record.context).is_some_and(|ticks| *ticks > pin.ticks);
        if part == Kind::Snapshot && log_has_changed {
            return false;
        }
        let shape = *new_shapes.entry(record.shape).or_insert_with(|| define_restated(record.shape, tables));
        let (Some(shape), Some(context)) = (shape, record.context) else { return false };
        let mut bytes = Vec::new();
        put_context(&mut bytes, context, record.term);
        put_head(&mut bytes, shape, 0);
        bytes.extend_from_slice(&pin.bytes[record.values]);
        pin.bytes = bytes.into();
        true
    });
}

/// The record in `pin` and the part of a peer's state that it changes, if it changes one.
fn part_of_state(pin: &Kept, tables: &Tables) -> Option<(Kind, RawRecord)> {
    let record = Records::new(&pin.bytes, pin.ticks, tables).next()?.ok()?;
    let kind = tables.shapes.get(record.shape.into())?.kind?;
    Some((state_pin(kind)?, record))
}

/// Defines a shape for the same values as shape `id`, with the words that mark a state. Returns its id.
fn define_restated(id: u32, tables: &mut Tables) -> Option<u32> {
    let constant = |name: &str, value: Value| Field { name: name.into(), encoding: Encoding::constant(&value) };
    let old = tables.shapes.get(id.into())?;
    let mut fields = old.shape.fields.to_vec();
    match old.kind? {
        Kind::PeerStop => return Some(id),
        Kind::PeerStart => {
            // The value stays in the record, so it needs another name.
            for field in fields.iter_mut().filter(|field| &*field.name == "how") {
                field.name = "began".into();
            }
            fields.push(constant("how", "attached".into()));
        }
        _ => {
            if fields.iter().all(|field| &*field.name != "restored") {
                fields.push(constant("restored", true.into()));
                fields.push(constant("kept_by", "ring".into()));
            }
        }
    }
    let shape = Shape { kind: old.shape.kind.clone(), fields: fields.into() };
    let new = tables.shapes.len() as u32;
    tables.define(Definition::Shape(new, shape), usize::MAX).ok()?;
    Some(new)
}
