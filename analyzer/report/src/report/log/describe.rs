//! The text of one event in the log.

use std::borrow::Cow;

use peerscope_detect::describe::constants;
use peerscope_format::escape::any_byte;
use peerscope_format::print;
use peerscope_format::shape::Slot;
use peerscope_format::value::{FieldType, MapRef, ValueRef};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::Event;
use peerscope_trace::text::time_of_day::TIME_OF_DAY;

use super::{MAX_TEXT, filed_term, primitive};
use crate::report::escape::without_colors;
use crate::report::template;

/// Describes the event in one line. A log message is rendered with its values, and any other event as its kind and
/// fields.
pub fn describe(event: Event<'_>) -> String {
    describe_with(event, true)
}

/// As [`describe`], followed by the name of the lock or channel that the event has only the id of.
pub fn describe_with_name(event: Event<'_>) -> String {
    let text = describe(event);
    match primitive::primitive_of(event).and_then(|primitive| primitive.label.or(primitive.recorded)) {
        Some(name) if event.field("name") != Some(name) => format!("{text} ({name})"),
        _ => text,
    }
}

/// As [`describe_with_name`], followed by the arguments of a log line that its message does not show.
pub(crate) fn describe_with_arguments(event: Event<'_>) -> Cow<'_, str> {
    let Some(msg) = template_of(event) else { return describe_with_name(event).into() };
    let text = message(event, msg, true);
    // An imported line has its fields in its text. Those of a service's step are for detectors.
    if is_imported(event) && any_byte(&text, |byte| byte == b'=') {
        return text;
    }
    match event.field::<MapRef<'_>>("args") {
        Some(arguments) if event.topic() != Some("service") => {
            with_arguments(event, msg, text.into(), arguments).into()
        }
        _ => text,
    }
}

fn is_imported(event: Event<'_>) -> bool {
    event.trace().source(event.source()).is_imported()
}

/// The template of a log line.
fn template_of(event: Event<'_>) -> Option<&str> {
    if event.kind() == Some(Kind::Log) { event.field("msg") } else { None }
}

/// The message of a log line with the template `msg`, which has `names` of constants in place of their numbers.
#[inline]
fn message<'t>(event: Event<'t>, msg: &'t str, names: bool) -> Cow<'t, str> {
    let has_constants = names && !is_imported(event) && event.topic() == Some("rpc");
    let is_literal = memchr::memchr3(b'{', b'}', b'\x1b', msg.as_bytes()).is_none();
    if is_literal && !has_constants {
        return msg.into();
    }
    let arguments = event.field("args");
    let text = without_colors(template::render(msg, arguments));
    if has_constants { constants::in_message(text, arguments).into() } else { text.into() }
}

fn with_arguments(event: Event<'_>, msg: &str, mut text: String, arguments: MapRef<'_>) -> String {
    for (name, value) in arguments.iter() {
        if text.len() > 4 * MAX_TEXT {
            break;
        }
        let is_shown_as_term =
            name == print::TERM_FIELD && print::term_of(value).is_some_and(|term| filed_term(event) == Some(term));
        // The `pretty` format of `tracing` has no equals signs.
        let is_in_text = is_imported(event) && text.contains(&format!("{name}: "));
        if is_shown_as_term || is_in_text || template::shows(msg, name) {
            continue;
        }
        text.truncate(print::without_line_end(&text).len());
        let separator = if text.is_empty() { "" } else { " " };
        let pair = match value {
            ValueRef::Text(value) if value.is_empty() || value.contains(' ') => {
                format!("{separator}{name}=\"{value}\"")
            }
            _ => format!("{separator}{name}={value}"),
        };
        text.push_str(&without_colors(pair));
    }
    text
}

/// As [`describe`], which has `names` of constants in place of their numbers.
pub(crate) fn describe_with(event: Event<'_>, names: bool) -> String {
    if let Some(msg) = template_of(event) {
        return message(event, msg, names).into();
    }
    // The other fields of an injection only identify it to the search.
    if let Body::Fault(fault) = event.body()
        && let (Some(what), Some(detail), Some(_)) = (fault.what, fault.detail, event.field::<u64>("rule"))
    {
        return format!("fault what={what} detail=\"{detail}\"");
    }
    // A filter describes every event of a trace, and growing this string would be a large part of that work.
    let mut text = String::with_capacity(128);
    text.push_str(event.kind_name());
    // A `term` event has no fields of its own, so show the term from its context.
    if let (Some(Kind::TermChange), Some(term)) = (event.kind(), event.term()) {
        text.push_str(&format!(" {term}"));
    }
    let own = event.kind().map_or(&[][..], Kind::fields);
    for (name, slot, value, named) in constants::named_fields(event) {
        // A null in a typed field means that it is absent. In a field of any type, null is a value.
        let absent = matches!(slot, Slot::Own(place) if own[usize::from(place)].ty != FieldType::Any);
        match value {
            ValueRef::Null if absent => {}
            _ if crate::plumbing::is_recorder_field(event, name) => {}
            // It is shown in the column of times.
            _ if name == TIME_OF_DAY && event.time_of_day().is_some() => {}
            ValueRef::Text(value) if value.is_empty() || value.contains(' ') => {
                text.extend([" ", name, "=\"", value, "\""]);
            }
            _ if names => text.extend([" ", name, "=", &named]),
            value => text.push_str(&format!(" {name}={value}")),
        }
    }
    text
}
