//! Writes the events of a trace as JSON Lines, one object per event, for the JSON output of `peerscope log`.

use std::borrow::Cow;
use std::io::{self, Write};

use peerscope_trace::model::{EventId, Trace};
use serde::Serialize;

use super::fields::Fields;
use super::primitive::primitive_of;
use super::{Filtered, Options, describe, filed_term, time_of_day_of};

/// One event. The command writes one such object on each line.
#[derive(Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "log"))]
pub(crate) struct LineDto<'r> {
    /// Its number. `--follow` omits it.
    #[serde(skip_serializing_if = "Option::is_none")]
    event: Option<u64>,
    /// The time, after the alignment of clocks.
    ts: u64,
    /// The timestamp in the file, if clock alignment changed it.
    #[serde(skip_serializing_if = "Option::is_none")]
    own_ts: Option<u64>,
    /// The simulated time.
    #[serde(skip_serializing_if = "Option::is_none")]
    sim: Option<u64>,
    /// The time that the line of an imported log shows.
    #[serde(skip_serializing_if = "Option::is_none")]
    time_of_day: Option<String>,
    peer: Option<String>,
    term: Option<u64>,
    task: Option<String>,
    kind: &'r str,
    text: String,
    /// What reports call the event's lock or channel.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<&'r str>,
    /// The send that this receive without an id probably belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    guessed: Option<u64>,
    src: Option<&'r str>,
    test: Option<Cow<'r, str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    cluster: Option<String>,
    /// The fields of its kind, and any that the program has added.
    #[cfg_attr(feature = "schema", schemars(with = "serde_json::Map<String, serde_json::Value>"))]
    fields: Fields<'r>,
}

/// Writes the selected events, one JSON object per line.
///
/// # Errors
/// If writing to `out` fails.
pub fn write_json(trace: &Trace, options: &Options, out: &mut dyn Write) -> io::Result<()> {
    Filtered::new(trace, options, &|_| true).write_json(out, Some(0))
}

impl Filtered<'_> {
    /// Writes one JSON object per event. They are numbered from `first`. The numbers in the latest part of a running
    /// program's trace are unknown.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write_json(self, out: &mut dyn Write, first: Option<u64>) -> io::Result<()> {
        let number = |event: EventId| Some(first? + u64::from(event.0));
        let trace = self.trace;
        for event in self.events() {
            let line = LineDto {
                event: number(event.id()),
                ts: event.ts(),
                own_ts: (!trace.source(event.source()).clock.is_none()).then(|| event.own_ts()),
                sim: event.sim(),
                time_of_day: time_of_day_of(event),
                peer: event.peer().map(|peer| trace.peers().id(peer).to_string()),
                term: filed_term(event),
                task: event.task().map(|task| trace.tasks().id(task).to_string()),
                kind: event.kind_name(),
                text: describe(event),
                name: primitive_of(event).and_then(|primitive| primitive.label.or(primitive.recorded)),
                guessed: trace.pairs().send_of(event.id()).and_then(number),
                src: event.src(),
                test: event.test().map(|test| trace.tests().name(test)),
                cluster: event.cluster().map(|cluster| trace.clusters().id(cluster).to_string()),
                fields: Fields::of(event),
            };
            crate::report::write_json(out, &line)?;
        }
        Ok(())
    }
}
