//! Parses log lines that consist only of named fields: a JSON object, or `key=value` pairs.
//!
//! No library has code of its own here. `log/slog`, zap, zerolog, logrus and `tracing` differ only in what they call the
//! time, the level and the message.

use std::borrow::Cow;

use peerscope_format::vocabulary::Kind;

use crate::fields::Fields;
use crate::key::{Meaning, means};
use crate::record::Record;
use crate::text::{location, part_of, token, trim, trim_end};
use crate::time::{self, Stamp};
use crate::value::Value;
use crate::{level, prefix};

/// Parses a line without the prefix of a collector.
pub(super) fn parse(line: &str) -> Option<Record<'_>> {
    match Fields::of_json(line) {
        Some(object) => of_object(object),
        None => record(pairs(line)?),
    }
}

pub(super) fn of_object(object: Fields<'_>) -> Option<Record<'_>> {
    // zerolog may leave out all but a level or a time. That does not make a file a log, but is a record in one.
    let has_level = || object.get("level").and_then(Value::as_str).and_then(level::level).is_some();
    let has_date = || object.get("time").and_then(timestamp).is_some_and(|stamp| time::is_date(stamp.nanos));
    let min_parts = if !object.has(Meaning::Message) && (has_level() || has_date()) { 1 } else { 2 };
    record_with(object, min_parts)
}

fn object(line: &str) -> Option<Fields<'_>> {
    Fields::of_json(prefix::strip(line.trim()))
}

/// Whether the JSON objects in `head` are the records of a logger.
pub(crate) fn is_json_log(head: &str) -> bool {
    let objects = Vec::from_iter(head.lines().filter_map(object));
    let events = objects.iter().filter(|object| is_trace_event(object)).count();
    2 * events < objects.len() && objects.into_iter().any(|object| record(object).is_some())
}

pub(crate) fn is_record_of_pairs(line: &str) -> bool {
    pairs(prefix::strip(line.trim())).and_then(record).is_some()
}

/// Whether a line is a whole JSON object, and not an attempt at an event of a trace.
pub(crate) fn is_plain_object(line: &str) -> bool {
    Fields::of_json(line.trim()).is_some_and(|object| !object.contains("ts") && !object.contains("kind"))
}

/// Whether a line without the prefix of a collector cannot be parsed, but was meant to be a record.
pub(crate) fn is_damaged(line: &str) -> bool {
    let Some(rest) = line.strip_prefix("{\"") else { return line.starts_with('{') && line.contains("\"fields\"") };
    let first_name = rest.split('"').next().unwrap_or_default();
    let begins_like_record = means(first_name, Meaning::Time) || means(first_name, Meaning::Level);
    (begins_like_record || line.contains("\"fields\"")) && Fields::of_json(line).is_none()
}

pub(crate) fn is_tracing_record(line: &str) -> bool {
    object(line).is_some_and(|object| has_shape_of_tracing(&object) && record(object).is_some())
}

/// Whether `tracing` wrote an object. For the other libraries, `target` and `fields` are fields of the program.
fn has_shape_of_tracing(object: &Fields<'_>) -> bool {
    let has_own_names = matches!(object.get("fields"), Some(Value::Map(_)))
        || matches!(object.get("span"), Some(Value::Map(_)))
        || matches!(object.get("spans"), Some(Value::List(_)))
        || matches!(object.get("target"), Some(Value::Text(_)));
    if !has_own_names {
        return false;
    }
    let has_message = object.has(Meaning::Message);
    let is_message_nested = !has_message && object.get("fields").is_some_and(|own| own.get("message").is_some());
    // zerolog, zap and logrus write the level in small letters, and slog calls the message `msg`.
    let has_other_level = object.get("level").is_some_and(|level| level.text().contains(char::is_lowercase));
    let has_other_message = has_message && !object.contains("message");
    let has_other_time = object.contains("time") && !object.contains("timestamp");
    is_message_nested || !(has_other_level || has_other_message || has_other_time)
}

/// Whether a line is the JSON record of a logger, even if it has a field `kind` as the events of a trace do.
pub fn is_log_record(line: &str) -> bool {
    object(line).is_some_and(|object| has_level_and_message(&object) && !is_trace_event(&object))
}

fn has_level_and_message(object: &Fields<'_>) -> bool {
    object.has(Meaning::Level) && object.has(Meaning::Message)
}

/// Whether an object is an event of a JSON Lines trace, which may also have a time, a level and a message.
fn is_trace_event(object: &Fields<'_>) -> bool {
    let text_of = |name| object.get(name).and_then(Value::as_str);
    let names_a_kind = |name| text_of(name).and_then(Kind::from_name).is_some();
    let is_event = object.contains("kind") && object.contains("ts") || names_a_kind("type") || names_a_kind("event");
    // A program may well log `kind=vote`. Only a trace has the kind `log`, or one such as `msg.send`.
    let has_kind_of_trace =
        ["kind", "type", "event"].into_iter().filter_map(text_of).any(|kind| kind == "log" || kind.contains('.'));
    is_event && (has_kind_of_trace || !has_level_and_message(object))
}

/// Parses a line that has nothing but `key=value` pairs. A value with a space is in double quotes.
fn pairs(line: &str) -> Option<Fields<'_>> {
    let mut rest = trim(line);
    let mut pairs = None;
    while !rest.is_empty() {
        let (name, after_name) = token(rest, |byte| byte == b'=' || byte.is_ascii_whitespace())?;
        let (value, after_value) = token(after_name.strip_prefix('=')?, |byte| byte.is_ascii_whitespace())?;
        let name = if name.starts_with('"') { Value::of_printed(name).into_text() } else { name.into() };
        pairs.get_or_insert_with(Fields::with_room).add(name, Value::of_printed(value));
        rest = after_value.trim_ascii_start();
    }
    pairs
}

/// Removes the time of a line, if it is a date. Beside a vector clock, a small number may be a Lamport clock.
pub(crate) fn take_date(fields: &mut Fields<'_>) -> Option<u64> {
    fields.take(Meaning::Time, |value| timestamp(value).map(|stamp| stamp.nanos).filter(|&time| time::is_date(time)))
}

/// Removes the level of a line.
pub(crate) fn take_level(fields: &mut Fields<'_>) -> Option<&'static str> {
    fields.take(Meaning::Level, any_level)
}

/// Interprets the fields of a line. It is a log record if it has two of a time, a level and a message.
fn record(fields: Fields<'_>) -> Option<Record<'_>> {
    record_with(fields, 2)
}

/// Like [`record`], if the line has at least `min_parts` of those three.
fn record_with(mut fields: Fields<'_>, min_parts: usize) -> Option<Record<'_>> {
    let is_tracing = has_shape_of_tracing(&fields);
    let mut record = Record {
        time: fields.take(Meaning::Time, timestamp),
        level: take_level(&mut fields),
        src: fields.take(Meaning::Source, source),
        is_all_fields: !is_tracing,
        ..Record::default()
    };
    let mut message = None;
    if is_tracing {
        flatten_tracing(&mut fields, &mut record);
        // For `tracing`, `msg` is a field of the program.
        message = fields.remove("message");
    }
    let message = message.or_else(|| fields.take_any(Meaning::Message));
    let parts = [record.time.is_some(), record.level.is_some(), message.is_some() || is_tracing];
    if parts.into_iter().filter(|&is_present| is_present).count() < min_parts {
        return None;
    }
    record.level = record.level.or(Some("info"));
    if record.topic.is_none() && !fields.contains("topic") {
        record.topic =
            fields.take(Meaning::Logger, |value| value.as_str().is_some().then(|| value.clone().into_text()));
    }
    let message = message.map(Value::into_text).unwrap_or_default();
    record.show(part_of(&message, trim_end), fields);
    Some(record)
}

/// Moves what `tracing` knows about an event to `record`, and leaves the event's own fields.
fn flatten_tracing<'a>(fields: &mut Fields<'a>, record: &mut Record<'a>) {
    let mut spans = Vec::new();
    if let Some(Value::List(_)) = fields.get("spans")
        && let Some(Value::List(outer)) = fields.remove("spans")
    {
        spans = outer;
    }
    if let Some(Value::Map(_)) = fields.get("span") {
        spans.extend(fields.remove("span"));
    }
    for span in spans {
        if let Value::Map(span) = span {
            record.enter_span(span);
        }
    }
    take_origin(fields, ["target", "filename", "line_number"], record);
    if let Some(Value::Map(_)) = fields.get("fields")
        && let Some(Value::Map(own)) = fields.remove("fields")
    {
        // The event's own fields keep their names.
        for (name, value) in std::mem::replace(fields, own.into()).into_pairs() {
            fields.add(name, value);
        }
    }
    // Records of the `log` and `slog` crates carry their origin as fields.
    take_origin(fields, ["log.target", "log.file", "log.line"], record);
    take_origin(fields, ["slog.target", "slog.file", "slog.line"], record);
    for name in ["log.module_path", "log.column", "slog.module_path", "slog.column"] {
        fields.remove(name);
    }
}

fn take_origin<'a>(fields: &mut Fields<'a>, [target, file, line]: [&str; 3], record: &mut Record<'a>) {
    if let Some(target) = fields.remove(target) {
        record.topic = Some(target.into_text());
    }
    if let (Some(name), Some(number)) = (fields.get(file), fields.get(line)) {
        record.src = Some(format!("{}:{}", name.text(), number.text()).into());
        fields.remove(file);
        fields.remove(line);
    }
}

fn timestamp(value: &Value<'_>) -> Option<Stamp> {
    // Extended JSON wraps a date in an object.
    Stamp::of_field(&value.get("$date").unwrap_or(value).text())
}

/// A level by name, or by the numbers of pino and bunyan.
fn any_level(value: &Value<'_>) -> Option<&'static str> {
    match value.as_u64() {
        Some(10) => Some("trace"),
        Some(20) => Some("debug"),
        Some(30) => Some("info"),
        Some(40) => Some("warn"),
        Some(50) => Some("error"),
        Some(60) => Some(level::FATAL),
        _ => value.as_str().map(trim).and_then(|name| level::level(name).or_else(|| level::of_letter(name))),
    }
}

/// `file:line`, or the object that slog writes.
fn source<'a>(value: &Value<'a>) -> Option<Cow<'a, str>> {
    match value {
        Value::Text(place) => location(place).is_some().then(|| part_of(place, |place| place.trim_end_matches(':'))),
        _ => Some(format!("{}:{}", value.get("file")?.as_str()?, value.get("line")?.as_u64()?).into()),
    }
}
