//! Lists the panics in a trace for the `info` and `stuck` reports: which task panicked, at which source line, and which
//! locks it held.

use std::io;

use peerscope_detect::describe::Words;
use peerscope_detect::facts::Facts;
use peerscope_format::filter::PANIC_TOPIC;
use peerscope_format::value::FromValue;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::EventId;
use peerscope_trace::text::duration::timestamp;
use peerscope_trace::text::enumerate;
use serde::Serialize;

use super::style::{Ink, Pen};

/// The maximum number of panics shown in text. The rest are only counted.
const MAX_SHOWN: usize = 10;

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema), schemars(rename = "Panic"))]
pub(super) struct PanicNote {
    event: u32,
    ts: u64,
    task: Option<String>,
    peer: Option<String>,
    src: Option<String>,
    message: String,
    /// The locks that the task held at that moment.
    holds: Vec<String>,
    #[serde(skip)]
    who: String,
}

/// The panics up to and including the event `until`.
pub(super) fn panics(facts: &Facts<'_>, until: EventId) -> Vec<PanicNote> {
    let (trace, words) = (facts.trace(), Words(facts.trace()));
    let until = trace.events().take_while(|event| event.id() <= until);
    let panics = until.filter(|event| event.kind() == Some(Kind::Log) && event.topic() == Some(PANIC_TOPIC));
    let note = |event: peerscope_trace::model::Event<'_>| {
        let Body::Log(body) = event.body() else { return None };
        let message = body.args.and_then(|args| args.get("message")).and_then(<&str>::from_value);
        let holds = event.task().into_iter().flat_map(|task| facts.holds().held_by_task_at(task, event.id()));
        Some(PanicNote {
            event: event.id().0,
            ts: event.ts(),
            task: event.task().map(|task| trace.tasks().id(task).to_string()),
            peer: event.peer().map(|peer| trace.peers().id(peer).to_string()),
            src: event.src().map(str::to_owned),
            message: message.or(body.msg).unwrap_or_default().to_owned(),
            holds: holds.map(|hold| words.lock(facts, hold.lock, event.peer())).collect(),
            who: words.author(event.id()),
        })
    };
    panics.filter_map(note).collect()
}

/// Writes one paragraph per panic.
pub(super) fn write(pen: &mut Pen<'_>, panics: &[PanicNote], width: usize) -> io::Result<()> {
    for PanicNote { ts, src, message, holds, who, .. } in panics.iter().take(MAX_SHOWN) {
        let place = src.as_ref().map_or_else(String::new, |src| format!(" ({src})"));
        let held = if holds.is_empty() { String::new() } else { format!(", holding {}", enumerate(holds)) };
        let text = format!("{who} panicked at {}{place}{held}: {message}", timestamp(*ts));
        pen.hanging(Ink::Plain, 2, width, &text)?;
    }
    match panics.len().saturating_sub(MAX_SHOWN) {
        0 => Ok(()),
        more => pen.line(Ink::Faint, format_args!("  and {more} more, see --format json")),
    }
}
