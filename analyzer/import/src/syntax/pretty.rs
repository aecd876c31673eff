//! Reads the `pretty` format of `tracing`, in which the location and the spans of a record follow it:
//!
//! ```text
//!   2026-01-02T10:00:00.100000Z  INFO lab::raft: won the election, term: 1, role: "leader"
//!     at src/raft.rs:12 on main
//!     in lab::raft::serve with node: 0
//! ```

use super::{console, trailing};
use crate::fields::Fields;
use crate::prefix::{self, Line};
use crate::record::Record;
use crate::text::{location, word};
use crate::value::Value;

/// No real program has more spans around one event.
pub(crate) const MAX_DETAILS: usize = 64;

/// The line without the prefix of a collector. The record's own time is indented, and so is not taken for one.
fn indented<'a>(line: &'a str, indent: &str) -> Option<&'a str> {
    if line.contains(indent) { prefix::strip(line).strip_prefix(indent) } else { None }
}

/// Whether a line may be the first of a record.
pub(crate) fn is_first(line: &str) -> bool {
    let record = indented(line, "  ").and_then(|text| console::parse(Line::new(text.trim())));
    record.is_some_and(|record| record.topic.is_some())
}

/// Whether a line has the location or a span of the record before it.
pub(crate) fn is_detail(line: &str) -> bool {
    indented(line, "    at ").is_some() || indented(line, "    in ").is_some()
}

/// Completes the `record` of a first line with its fields, and with the `details` that follow it.
pub(crate) fn complete<'a>(record: &mut Record<'a>, details: impl DoubleEndedIterator<Item = &'a str>) {
    let mut has_details = false;
    // The innermost span is printed first.
    for line in details.rev() {
        if let Some(src) = indented(line, "    at ").and_then(|text| location(word(text).0)) {
            record.src = Some(src.into());
            has_details = true;
        } else if let Some(span) = indented(line, "    in ") {
            let fields = span.split_once(" with ").map(|(_, fields)| split(fields).1);
            record.enter_span(fields.unwrap_or_default().into_pairs());
            has_details = true;
        }
    }
    // Otherwise it is only an indented line of another format.
    if has_details {
        let (end, fields) = split(&record.message);
        record.prose_end = Some(end);
        record.fields = fields.into_owned();
    }
}

/// Parses `message, name: value, name: value` into the length of the message, and the fields.
fn split(text: &str) -> (usize, Fields<'_>) {
    // For each field, where it starts, its name, and where its value starts.
    let mut starts: Vec<(usize, &str, usize)> = Vec::new();
    let mut start = 0;
    for end in trailing::word_ends(text) {
        let follows_comma = start == 0 || text[..start].ends_with(", ");
        if let Some(name) = text[start..end].strip_suffix(':')
            && follows_comma
            && trailing::is_name(name)
        {
            starts.push((start.saturating_sub(", ".len()), name, end));
        }
        start = end + 1;
    }
    let ends = starts.iter().skip(1).map(|(start, ..)| *start).chain([text.len()]);
    let mut fields = Fields::default();
    for (&(_, name, value), end) in starts.iter().zip(ends) {
        // A later field of the same name is part of a value, such as an error.
        if !fields.contains(name) {
            fields.set(name.into(), Value::of_printed(text.get(value..end).unwrap_or_default().trim()));
        }
    }
    (starts.first().map_or(text.len(), |(start, ..)| *start), fields)
}
