//! The first places of a lab's test that fails for size: where each large field is encoded, and where it was written.
//!
//! The Go runtime records the sizes just before the failure, as log events (`go/rt/lab_sizes.go`). The fields are
//! therefore shown even if the log of values no longer has the steps that encoded them.

use peerscope_format::value::{FromValue, MapRef, ValueRef};
use peerscope_trace::model::{Event, EventId, Trace};

use super::links::Links;
use super::log::{Log, Number};
use super::{Place, Replay, StepId};
use peerscope_report::report::excerpt::Excerpts;
use peerscope_report::report::log::describe;
use peerscope_report::report::provenance::sizes_at;

/// How many writes are shown for one field.
const MAX_WRITES: usize = 2;

/// The last write before `step` to a part of a field, and a note about it.
fn write_to_part(log: &Log, part: MapRef<'_>, step: Number) -> Option<(Number, String)> {
    let (name, number) = (part.get("name")?, |key| part.get(key).and_then(u64::from_value));
    if let Some((map, key)) = number("map").zip(number("key")) {
        let (write, _) = log.writes_to_map(map, step).find(|(_, it)| it.summary() == key)?;
        return Some((write, format!("the last assignment to `{name}`")));
    }
    let range = number("address")?..number("address")?.saturating_add(number("size")?);
    let write = log.writes_to(range.clone(), step).next()?;
    let is_whole = write.range.start <= range.start && range.end <= write.range.end;
    Some((write.number, format!("the last assignment to {}`{name}`", if is_whole { "" } else { "a part of " })))
}

/// The last write to the variable `name`, which `step` encodes.
fn write_to_field(log: &Log, name: &str, step: Number) -> Option<(Number, String)> {
    let (_, read) = log.values(step).find(|(_, it)| log.program.operand(it.id()).is_some_and(|it| it.text == name))?;
    // A map grows without an assignment to its variable.
    let (write, what) = if log.program.type_of(read.declared_type())?.kind == "map" {
        (log.writes_to_map(read.summary(), step).next()?.0, "write to an entry of")
    } else {
        let end = read.address() + log.program.size_of(read.declared_type());
        (log.writes_to(read.address()..end, step).next()?.number, "assignment to")
    };
    Some((write, format!("the last {what} `{name}`")))
}

/// The writes of what `size` is about, from its innermost large part outwards.
fn writes(log: &Log, size: Event<'_>, name: &str, step: Number) -> Vec<(Number, String)> {
    let mut writes = Vec::from_iter(write_to_field(log, name, step));
    if let Some(ValueRef::List(parts)) = size.record().field("parts") {
        writes.extend(parts.iter().filter_map(|part| write_to_part(log, MapRef::from_value(part)?, step)));
    }
    writes.into_iter().rev().filter_map(|(write, note)| Some((log.get(write)?.step(), note))).collect()
}

impl Replay {
    /// The places for the large fields at `failure`, in the order in which they are shown.
    pub(super) fn size_places(
        &self,
        (trace, failure): (&Trace, EventId),
        links: &Links<'_>,
        excerpts: &mut Excerpts,
    ) -> Vec<Place> {
        let mut places = Vec::<Place>::new();
        let mut place = |step: Number, src: String, ts, depth, note, rank| Place {
            excerpt: excerpts.line(&src),
            src,
            depth,
            ts,
            peer: links.peer(step),
            peer_in_words: links.peer_in_words(step),
            values: Vec::new(),
            notes: vec![note],
            rank,
            event: links.last_event(step),
            step,
        };
        for size in sizes_at(trace, failure) {
            let Some((name, src)) = size.field::<&str>("field").zip(size.src()) else { continue };
            let step = size.field::<u64>("step").and_then(|it| Number::try_from(it).ok()).unwrap_or(0);
            let ts = size.field("encoded_at").unwrap_or(size.ts());
            places.push(place(step, src.into(), ts, 0, describe(size), places.len()));
            let end = places.len() + MAX_WRITES;
            for (step, note) in writes(&self.log, size, name, step) {
                let write = self.step(StepId(step));
                let is_new = !write.src.is_empty() && places.iter().all(|it| it.src != write.src);
                if is_new && places.len() < end {
                    places.push(place(step, write.src, write.ts, 1, note + " before that", places.len()));
                }
            }
        }
        places
    }
}
