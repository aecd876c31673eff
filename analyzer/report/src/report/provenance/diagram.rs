//! Stores the places of a provenance beside its replay, so that diagrams can show them without reading the log of
//! values.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::path::Path;

use peerscope_trace::model::{EventId, Trace};
use serde::{Deserialize, Serialize};

use super::Provenance;

/// Its name in the folder of the replay.
pub const FILE: &str = "values.story";
const MAX_BYTES: u64 = 1 << 20;
/// Further places would not fit on a screen with the events.
const MAX_ROWS: usize = 6;

/// A place as a row of a diagram.
#[derive(Deserialize, Serialize)]
pub(crate) struct Row {
    /// The last event of its task before it.
    pub(crate) event: u32,
    /// The time of that event. It differs in a trace that has other tests before this one.
    event_ts: u64,
    pub(crate) src: String,
    pub(crate) code: String,
    pub(crate) facts: String,
    /// Its step in the replay. The files of earlier releases lack it.
    pub(crate) step: Option<u32>,
}

/// Writes the nearest places of `provenance`, which is about `trace`, as the contents of [`FILE`].
pub fn save(provenance: &Provenance, trace: &Trace, out: &mut dyn Write) -> io::Result<()> {
    let mut places = Vec::from_iter(provenance.places.iter().filter(|place| place.rank < MAX_ROWS));
    places.sort_by_key(|place| (place.event, place.step));
    let rows = places.into_iter().filter_map(|place| {
        let event = trace.event(place.event?);
        let (src, code, facts) = (place.src.clone(), place.excerpt.clone()?, place.facts());
        Some(Row { event: event.id().0, event_ts: event.ts(), src, code, facts, step: Some(place.step) })
    });
    out.write_all(&serde_json::to_vec(&Vec::from_iter(rows))?)
}

/// The rows for `trace`, which is a replay or has one in the folder `values`, in the order of execution.
pub(crate) fn load(trace: &Trace) -> Vec<Row> {
    let Some(path) = trace.sources().first().filter(|it| it.is_go()).map(|it| Path::new(&it.name)) else {
        return Vec::new();
    };
    let places = [path.with_file_name(FILE), path.with_file_name("values").join(FILE)];
    let read = |file| serde_json::from_reader(BufReader::new(File::open(file).ok()?.take(MAX_BYTES))).ok();
    let rows = places.iter().find_map(read);
    let mut rows: Vec<Row> = rows.unwrap_or_default();
    rows.retain(|row| (row.event as usize + 1) < trace.len() && trace.event(EventId(row.event)).ts() == row.event_ts);
    rows.truncate(MAX_ROWS);
    rows
}
