//! Finds the lines that continue a record, such as those of a stack trace. They have its peer, level and time.

use crate::by_writer::ByWriter;
use crate::event::{Event, IS_CONTINUED};
use crate::record::Record;
use crate::text::{location, word};
use crate::value::Value;

/// How the lines of a stack trace begin that are not indented.
const TRACE_LINES: [&str; 6] = [
    "Traceback (most recent call last)",
    "During handling of the above exception",
    "The above exception was the direct cause",
    "Caused by:",
    "stack backtrace:",
    "Stack backtrace:",
];

/// The first line of a record.
#[derive(Default)]
pub(crate) struct First {
    indent: usize,
    peer: Option<Value<'static>>,
    cluster: Option<Value<'static>>,
    inc: Option<Value<'static>>,
    level: Option<Value<'static>>,
    topic: Option<Value<'static>>,
    pub(crate) has_time: bool,
}

impl First {
    /// Gives the event of a continued line what it takes from its record.
    pub(crate) fn pass_on(&self, event: &mut Event<'_>) {
        // A stack trace is not as many errors as it has lines.
        if self.level.as_ref().and_then(Value::as_str) == Some("error") {
            event.set(IS_CONTINUED, Value::Bool(true));
        }
        event.set_default("peer", self.peer.clone());
        event.set_default("cluster", self.cluster.clone());
        event.set_default("inc", self.inc.clone());
        event.set_default("level", self.level.clone());
        event.set_default("topic", self.topic.clone());
    }
}

/// Copies `value`. Most are those of the line before, and need no new copy.
#[inline(always)]
fn keep(kept: &mut Option<Value<'static>>, value: Option<&Value<'_>>) {
    match (kept.as_mut(), value) {
        (None, None) => {}
        (Some(Value::U64(kept)), Some(Value::U64(number))) => *kept = *number,
        (Some(Value::Text(kept)), Some(Value::Text(text))) if kept == text => {}
        _ => *kept = value.map(|value| value.clone().into_owned()),
    }
}

/// The latest record of each writer.
#[derive(Default)]
pub(crate) struct Records(ByWriter<First>);

impl Records {
    /// The record that `line` continues.
    #[inline]
    pub(crate) fn continued_by(&self, line: &Record<'_>) -> Option<&First> {
        if line.has_header { None } else { self.continued_by_bare(line) }
    }

    fn continued_by_bare(&self, line: &Record<'_>) -> Option<&First> {
        // `t.Log` indents each of its messages.
        if location(word(&line.message).0).is_some() {
            return None;
        }
        let first = self.0.get(line.writer.as_deref().unwrap_or_default())?;
        let is_closing = line.message.chars().all(|c| ")]},;".contains(c));
        (line.indent.len() > first.indent || is_closing || is_in_trace(&line.message)).then_some(first)
    }

    /// Begins a record with `line`, which has become `event`.
    pub(crate) fn begin(&mut self, line: &Record<'_>, event: &Event<'_>) {
        let writer = line.writer.as_deref().unwrap_or_default();
        let first = self.0.get_or_insert_with(writer, First::default);
        first.indent = line.indent.len();
        first.has_time = line.time.is_some();
        keep(&mut first.peer, event.get("peer"));
        keep(&mut first.cluster, event.get("cluster"));
        keep(&mut first.inc, event.get("inc"));
        keep(&mut first.level, event.get("level"));
        keep(&mut first.topic, event.get("topic"));
    }

    /// Ends all records, as a line of the test runner does.
    pub(crate) fn end(&mut self) {
        *self = Records::default();
    }
}

fn is_in_trace(text: &str) -> bool {
    let name = word(text).0.trim_end_matches(':');
    // A bare `Error:` begins a message of its own.
    let is_exception = ["Error", "Exception"].iter().any(|end| name.ends_with(end) && name.len() > end.len());
    is_exception || TRACE_LINES.iter().any(|start| text.starts_with(start))
}
