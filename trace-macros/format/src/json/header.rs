//! Recognizes and parses the optional header line of a JSON Lines trace.
//!
//! The header gives the format version, the unit of timestamps, and metadata about the run, such as the host and the
//! process id.

use std::collections::HashSet;

use super::lines::Place;
use super::read::MAX_LINE;
use super::scan::Fields;
use super::time;
use super::trouble::Troubles;
use crate::header::TraceHeader;
use crate::value::{FromValue, MapRef, Value, ValueRef};
use crate::varint::Cursor;
use crate::wire::{Corrupt, Strings};

/// The version of the JSON Lines format.
pub(super) const VERSION: u64 = 1;

const KEYS: [&str; 8] = ["peerscope", "unit", "start", "host", "boot", "clock", "pid", "meta"];

/// Whether the object is a header rather than an event.
pub(super) fn is_header(fields: &Fields) -> bool {
    let has = |key| fields.iter().any(|(name, _)| name.eq_ignore_ascii_case(key));
    has("peerscope") && !(has("kind") && has("ts"))
}

/// Reads a header and its time unit, in ns.
pub(super) fn read(
    mut fields: Fields,
    place: Place,
    troubles: &mut Troubles,
) -> Result<(TraceHeader, Option<u64>), Corrupt> {
    for (name, _) in fields.iter_mut().filter(|(name, _)| KEYS.iter().any(|key| name.eq_ignore_ascii_case(key))) {
        name.make_ascii_lowercase();
    }
    let bytes = Value::Map(fields).to_bytes();
    if bytes.len() > MAX_LINE {
        return Err(Corrupt("the header is too large for a native trace"));
    }
    let strings = Strings::default();
    let value = ValueRef::decode(&mut Cursor::new(&bytes), &strings)?;
    let fields = MapRef::from_value(value).ok_or(Corrupt("the header is not an object"))?;
    if last(fields, "peerscope").and_then(|version| version.to_string().parse().ok()) != Some(VERSION as f64) {
        return Err(Corrupt(
            "unsupported JSON Lines format version: expected 1; record the trace again, or update Peerscope",
        ));
    }
    let unsupported = Corrupt("unsupported `unit` in the header: expected \"ns\", \"us\", \"ms\" or \"s\"");
    let unit = match last(fields, "unit") {
        None | Some(ValueRef::Null | ValueRef::Text("")) => None,
        Some(name) => Some(time::unit(&name.to_string()).ok_or(unsupported)?),
    };
    Ok((take(fields, place, troubles), unit))
}

fn last<'a>(fields: MapRef<'a>, name: &str) -> Option<ValueRef<'a>> {
    fields.iter().filter(|(other, _)| *other == name).last().map(|(_, value)| value)
}

fn take(fields: MapRef<'_>, place: Place, troubles: &mut Troubles) -> TraceHeader {
    let mut header = TraceHeader::default();
    for (name, value) in fields.iter() {
        let text = <&str>::from_value(value).map(str::to_owned);
        let known = match name {
            "peerscope" | "unit" => true,
            "start" => set(&mut header.start, text),
            "host" => set(&mut header.host, text),
            "boot" => set(&mut header.boot, text),
            "clock" => set(&mut header.clock, text),
            "pid" => set(&mut header.pid, u64::from_value(value)),
            "meta" => match MapRef::from_value(value) {
                Some(meta) => {
                    header.meta.extend(meta.iter().map(|(name, value)| (name.to_owned(), value.to_value())));
                    true
                }
                None => false,
            },
            _ => {
                header.meta.push((name.to_owned(), value.to_value()));
                continue;
            }
        };
        if !known && !matches!(value, ValueRef::Null) {
            let number = troubles.unexpected("the header", name);
            troubles.met_unexpected(number, place);
            header.meta.push((name.to_owned(), value.to_value()));
        }
    }
    keep_last(&mut header.meta);
    header
}

/// Keeps only the last value of each key, so that the native file has no conflicting entries.
fn keep_last(meta: &mut Vec<(String, Value)>) {
    let mut seen = HashSet::new();
    meta.reverse();
    meta.retain(|(name, _)| seen.insert(name.clone()));
    meta.reverse();
}

fn set<T>(field: &mut Option<T>, value: Option<T>) -> bool {
    let fits = value.is_some();
    *field = value.or(field.take());
    fits
}
