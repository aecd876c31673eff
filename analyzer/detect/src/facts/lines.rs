//! What the plain lines of imported logs say: roles, crashes and errors.

pub(crate) mod announcements;
pub(crate) mod crashes;
pub mod errors;

use std::borrow::Cow;

use peerscope_format::value::MapRef;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, Source, Trace};

/// Whether any file of `trace` is a log with plain lines.
pub fn has_lines(trace: &Trace) -> bool {
    lines(trace).next().is_some()
}

/// The lines that programs have printed. An importer adds others, for the goroutines of a dump and for its gap.
fn lines(trace: &Trace) -> impl Iterator<Item = Event<'_>> {
    let kinds: &[Kind] = if trace.sources().iter().any(Source::is_imported) { &[Kind::Log] } else { &[] };
    let is_of_importer = |line: &Event<'_>| line.task().is_some() || line.topic() == Some("coverage");
    let is_printed = move |line: &Event<'_>| trace.source(line.source()).is_imported() && !is_of_importer(line);
    trace.events_of(kinds).filter(is_printed)
}

/// The text of a line, with its braces doubled.
fn template(line: Event<'_>) -> &str {
    line.field("msg").unwrap_or_default()
}

/// The text of a line.
pub(crate) fn text(line: Event<'_>) -> Cow<'_, str> {
    let template = template(line);
    if template.contains(['{', '}']) { template.replace("{{", "{").replace("}}", "}").into() } else { template.into() }
}

/// The start of `text`, which is that of `line`, without the fields at its end.
fn prose<'t>(line: Event<'_>, text: &'t str) -> &'t str {
    let first_field = line.field::<MapRef<'_>>("args").and_then(|fields| fields.iter().next());
    let end = first_field.and_then(|(name, _)| text.find(&format!(" {name}=")));
    &text[..end.unwrap_or(text.len())]
}

/// The number of a line in its file.
fn number(line: Event<'_>) -> u64 {
    line.field("line").unwrap_or(0)
}
