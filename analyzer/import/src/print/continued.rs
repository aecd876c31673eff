//! Finds the lines that continue a record, such as those of a stack trace. They have its peer, level and time.

use std::collections::BTreeMap;

use crate::event::Event;
use crate::record::Record;
use crate::text::{location, word};
use crate::value::Value;

/// What a continued line takes from the event of its record.
const INHERITED: [&str; 5] = ["peer", "cluster", "inc", "level", "topic"];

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
    inherited: [Option<Value<'static>>; INHERITED.len()],
    pub(crate) has_time: bool,
}

impl First {
    pub(crate) fn pass_on(&self, event: &mut Event<'_>) {
        for (name, value) in std::iter::zip(INHERITED, &self.inherited) {
            event.set_default(name, value.clone());
        }
    }
}

/// The latest record of each writer.
#[derive(Default)]
pub(crate) struct Records(BTreeMap<String, First>);

impl Records {
    /// The record that `line` continues.
    pub(crate) fn continued_by(&self, line: &Record<'_>) -> Option<&First> {
        // `t.Log` indents each of its messages.
        if line.has_header || location(word(&line.message).0).is_some() {
            return None;
        }
        let first = self.0.get(line.writer.as_deref().unwrap_or_default())?;
        let is_closing = line.message.chars().all(|c| ")]},;".contains(c));
        (line.indent.len() > first.indent || is_closing || is_in_trace(&line.message)).then_some(first)
    }

    /// Begins a record with `line`, which has become `event`.
    pub(crate) fn begin(&mut self, line: &Record<'_>, event: &Event<'_>) {
        let writer = line.writer.as_deref().unwrap_or_default();
        let first = match self.0.get_mut(writer) {
            Some(first) => first,
            None => self.0.entry(writer.to_owned()).or_default(),
        };
        first.indent = line.indent.len();
        first.has_time = line.time.is_some();
        for (name, inherited) in std::iter::zip(INHERITED, &mut first.inherited) {
            let value = event.get(name);
            // Most are those of the line before, and need no new copy.
            if value != inherited.as_ref() {
                *inherited = value.map(|value| value.clone().into_owned());
            }
        }
    }

    /// Ends all records, as a line of the test runner does.
    pub(crate) fn end(&mut self) {
        self.0.clear();
    }
}

fn is_in_trace(text: &str) -> bool {
    let name = word(text).0.trim_end_matches(':');
    // A bare `Error:` begins a message of its own.
    let is_exception = ["Error", "Exception"].iter().any(|end| name.ends_with(end) && name.len() > end.len());
    is_exception || TRACE_LINES.iter().any(|start| text.starts_with(start))
}
