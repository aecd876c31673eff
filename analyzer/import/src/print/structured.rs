//! Parses log lines that consist only of named fields: a JSON object, or `key=value` pairs.
//!
//! No library has code of its own here. `log/slog`, zap, zerolog, logrus and `tracing` differ only in what they call the
//! time, the level and the message.

use peerscope_format::vocabulary::Kind;
use serde::de::{Deserializer, MapAccess, Visitor};
use serde_json::Value;
use serde_json::map::Entry;

use super::fields::{self, text};
use super::{Fields, Record, parser};
use crate::format::Format;
use crate::rules::scalar;
use crate::time::{self, Stamp};
use crate::{level, prefix};

pub(crate) const TRACING_JSON: Format = Format {
    name: "tracing-json",
    description: "tracing-subscriber JSON",
    recognizes: |head| head.lines().any(is_tracing_record),
    parser,
};

pub(crate) const JSON: Format = Format {
    name: "json-log",
    description: "JSON logs, such as those of slog, zap, zerolog and logrus",
    recognizes: |head| {
        let objects: Vec<Fields> = head.lines().filter_map(|line| object(prefix::strip(line.trim()))).collect();
        let events = objects.iter().filter(|object| is_trace_event(object)).count();
        2 * events < objects.len() && objects.into_iter().any(|object| record(object).is_some())
            || head.lines().next().and_then(wrapped).is_some()
    },
    parser,
};

pub(crate) const PAIRS: Format = Format {
    name: "key-value-log",
    description: "key=value logs, such as those of slog and logrus",
    recognizes: |head| head.lines().any(|line| pairs(prefix::strip(line.trim())).and_then(record).is_some()),
    parser,
};

const TIME: &[&str] = &["time", "ts", "timestamp", "@timestamp", "t", "T"];
const LEVEL: &[&str] = &["level", "lvl", "severity", "levelname", "@level", "log.level", "L"];
const MESSAGE: &[&str] = &["msg", "message", "@message", "M"];
const SOURCE: &[&str] = &["source", "caller", "@caller", "file", "C"];
const LOGGER: &[&str] = &["logger", "@module"];

pub(super) fn parse(line: &str) -> Option<Record<'_>> {
    let line = prefix::strip(line);
    let Some(object) = object(line) else { return record(pairs(line)?) };
    // zerolog may leave out all but a level or a time. That does not make a file a log, but is a record in one.
    let has_date = object.get("time").and_then(timestamp).is_some_and(|stamp| time::is_date(stamp.nanos));
    let has_level = object.get("level").and_then(Value::as_str).and_then(level::level).is_some();
    record_with(object, if has_date || has_level { 1 } else { 2 })
}

/// The line that a collector such as Docker or journald has wrapped in a JSON object, and the time that it added.
pub(super) fn wrapped(line: &str) -> Option<(String, Option<Stamp>)> {
    let may_be_wrapped = line.starts_with('{') && (line.contains("\"log\":") || line.contains("\"MESSAGE\""));
    if !may_be_wrapped {
        return None;
    }
    let mut fields = object(line)?;
    if fields.contains_key("kind") || LEVEL.iter().chain(MESSAGE).any(|&name| fields.contains_key(name)) {
        return None;
    }
    let inner = take(&mut fields, &["log", "MESSAGE"], |value| value.as_str().map(str::to_owned))?;
    Some((inner, take(&mut fields, &["time", "__REALTIME_TIMESTAMP"], timestamp)))
}

/// Whether a line is a whole JSON object, and not an attempt at an event of a trace.
pub(crate) fn is_plain_object(line: &str) -> bool {
    object(line.trim()).is_some_and(|object| !object.contains_key("ts") && !object.contains_key("kind"))
}

/// Whether a line that cannot be parsed was meant to be a record.
pub(super) fn is_damaged(line: &str) -> bool {
    let line = prefix::strip(line);
    let Some(rest) = line.strip_prefix("{\"") else { return line.starts_with('{') && line.contains("\"fields\"") };
    let first_name = rest.split('"').next().unwrap_or_default();
    let resembles = TIME.contains(&first_name) || LEVEL.contains(&first_name) || line.contains("\"fields\"");
    resembles && object(line).is_none()
}

fn is_tracing_record(line: &str) -> bool {
    let Some(object) = object(prefix::strip(line.trim())) else { return false };
    has_shape_of_tracing(&object) && record(object).is_some()
}

/// Whether `tracing` wrote an object. For the other libraries, `target` and `fields` are fields of the program.
fn has_shape_of_tracing(object: &Fields) -> bool {
    let has = |name, is_right: fn(&Value) -> bool| object.get(name).is_some_and(is_right);
    let has_own_names = has("fields", Value::is_object)
        || has("target", Value::is_string)
        || has("spans", Value::is_array)
        || has("span", Value::is_object);
    if !has_own_names {
        return false;
    }
    let has_message = MESSAGE.iter().any(|&name| object.contains_key(name));
    let is_message_nested = !has_message && has("fields", |fields| fields.get("message").is_some());
    // zerolog, zap and logrus write the level in small letters, and slog calls the message `msg`.
    let has_other_level = has("level", |level| text(level).contains(char::is_lowercase));
    let has_other_message = has_message && !object.contains_key("message");
    let has_other_time = object.contains_key("time") && !object.contains_key("timestamp");
    is_message_nested || !(has_other_level || has_other_message || has_other_time)
}

/// Whether a line is the JSON record of a logger, even if it has a field `kind` as the events of a trace do.
pub fn is_log_record(line: &str) -> bool {
    object(prefix::strip(line.trim())).is_some_and(|object| has_level_and_message(&object) && !is_trace_event(&object))
}

fn has_level_and_message(object: &Fields) -> bool {
    [LEVEL, MESSAGE].iter().all(|names| names.iter().any(|&name| object.contains_key(name)))
}

/// Whether an object is an event of a JSON Lines trace, which may also have a time, a level and a message.
fn is_trace_event(object: &Fields) -> bool {
    let text_of = |name| object.get(name).and_then(Value::as_str);
    let names_a_kind = |name| text_of(name).and_then(Kind::from_name).is_some();
    let is_event =
        object.contains_key("kind") && object.contains_key("ts") || names_a_kind("type") || names_a_kind("event");
    // A program may well log `kind=vote`. Only a trace has the kind `log`, or one such as `msg.send`.
    let has_kind_of_trace =
        ["kind", "type", "event"].into_iter().filter_map(text_of).any(|kind| kind == "log" || kind.contains('.'));
    is_event && (has_kind_of_trace || !has_level_and_message(object))
}

/// Parses a JSON object. A map of `serde_json` would keep only the last of two fields with the same name.
pub(super) fn object(line: &str) -> Option<Fields> {
    if !line.starts_with('{') {
        return None;
    }
    let mut reader = serde_json::Deserializer::from_str(line.trim_end());
    let object = reader.deserialize_map(AllFields).ok()?;
    reader.end().ok()?;
    (!object.is_empty()).then_some(object)
}

struct AllFields;

impl<'de> Visitor<'de> for AllFields {
    type Value = Fields;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Fields, A::Error> {
        let mut object = Fields::new();
        while let Some((name, value)) = entries.next_entry()? {
            add(&mut object, name, value);
        }
        Ok(object)
    }
}

/// Parses a line that has nothing but `key=value` pairs. A value with a space is in double quotes.
fn pairs(line: &str) -> Option<Fields> {
    let mut rest = line.trim();
    let mut pairs = Fields::new();
    while !rest.is_empty() {
        let (name, after_name) = token(rest, |c| c == '=' || c.is_whitespace())?;
        let (value, after_value) = token(after_name.strip_prefix('=')?, char::is_whitespace)?;
        let name = if name.starts_with('"') { text(&scalar(name)) } else { name.to_owned() };
        add(&mut pairs, name, scalar(value));
        rest = after_value.trim_start();
    }
    Some(pairs)
}

/// Splits off a quoted string with its quotes, or else the text up to a character that `ends` it.
pub(super) fn token(text: &str, ends: impl Fn(char) -> bool) -> Option<(&str, &str)> {
    if !text.starts_with('"') {
        return Some(text.split_at(text.find(ends).unwrap_or(text.len())));
    }
    let mut bytes = text.bytes().enumerate().skip(1);
    loop {
        match bytes.next()? {
            (_, b'\\') => _ = bytes.next(),
            (at, b'"') => return Some(text.split_at(at + 1)),
            _ => {}
        }
    }
}

/// Loggers write their own fields before those of the call, so the first of a name is the logger's, and keeps it.
fn add(fields: &mut Fields, name: String, value: Value) {
    match fields.entry(name) {
        Entry::Vacant(entry) => _ = entry.insert(value),
        Entry::Occupied(first) if *first.get() == value => {}
        Entry::Occupied(first) => {
            let name = format!("{}_2", first.key());
            fields.insert(name, value);
        }
    }
}

/// Removes the first of the fields `names` that `read` understands.
fn take<T>(fields: &mut Fields, names: &[&str], read: impl Fn(&Value) -> Option<T>) -> Option<T> {
    let (name, found) = names.iter().find_map(|&name| Some((name, read(fields.get(name)?)?)))?;
    fields.remove(name);
    Some(found)
}

/// Removes the time of a line, if it is a date. Beside a vector clock, a small number may be a Lamport clock.
pub(crate) fn take_date(fields: &mut Fields) -> Option<u64> {
    take(fields, TIME, |value| timestamp(value).map(|stamp| stamp.nanos).filter(|&time| time::is_date(time)))
}

/// Removes the level of a line.
pub(crate) fn take_level(fields: &mut Fields) -> Option<&'static str> {
    take(fields, LEVEL, any_level)
}

/// Interprets the fields of a line. It is a log record if it has two of a time, a level and a message.
fn record(fields: Fields) -> Option<Record<'static>> {
    record_with(fields, 2)
}

/// Like [`record`], if the line has at least `min_parts` of those three.
fn record_with(mut fields: Fields, min_parts: usize) -> Option<Record<'static>> {
    let is_tracing = has_shape_of_tracing(&fields);
    let mut record = Record {
        time: take(&mut fields, TIME, timestamp),
        level: take_level(&mut fields),
        src: take(&mut fields, SOURCE, source),
        ..Record::default()
    };
    if is_tracing {
        flatten_tracing(&mut fields, &mut record);
    }
    // For `tracing`, `msg` is a field of the program.
    let names = if is_tracing && fields.contains_key("message") { &["message"] } else { MESSAGE };
    let message = take(&mut fields, names, |value| Some(text(value)));
    let parts = [record.time.is_some(), record.level.is_some(), message.is_some() || is_tracing];
    if parts.into_iter().filter(|&is_present| is_present).count() < min_parts {
        return None;
    }
    record.level = record.level.or(Some("info"));
    if record.topic.is_none() && !fields.contains_key("topic") {
        record.topic = take(&mut fields, LOGGER, |value| value.as_str().map(str::to_owned));
    }
    record.message = fields::after_message(message.unwrap_or_default().trim_end(), &fields).into();
    record.fields = fields;
    record.is_all_fields = !is_tracing;
    Some(record)
}

/// Moves what `tracing` knows about an event to `record`, and leaves the event's own fields.
fn flatten_tracing(fields: &mut Fields, record: &mut Record<'_>) {
    let spans = take(fields, &["spans"], |spans| spans.as_array().cloned()).unwrap_or_default();
    let current = take(fields, &["span"], |span| span.as_object().cloned());
    for span in spans.iter().filter_map(Value::as_object).chain(&current) {
        record.enter_span(span.clone());
    }
    take_origin(fields, ["target", "filename", "line_number"], record);
    if let Some(own) = take(fields, &["fields"], |own| own.as_object().cloned()) {
        // The event's own fields keep their names.
        for (name, value) in std::mem::replace(fields, own) {
            add(fields, name, value);
        }
    }
    // Records of the `log` and `slog` crates carry their origin as fields.
    take_origin(fields, ["log.target", "log.file", "log.line"], record);
    take_origin(fields, ["slog.target", "slog.file", "slog.line"], record);
    for name in ["log.module_path", "log.column", "slog.module_path", "slog.column"] {
        fields.remove(name);
    }
}

fn take_origin(fields: &mut Fields, [target, file, line]: [&str; 3], record: &mut Record<'_>) {
    if let Some(target) = fields.remove(target) {
        record.topic = Some(text(&target));
    }
    if let (Some(name), Some(number)) = (fields.get(file), fields.get(line)) {
        record.src = Some(format!("{}:{}", text(name), text(number)));
        fields.remove(file);
        fields.remove(line);
    }
}

fn timestamp(value: &Value) -> Option<Stamp> {
    // Extended JSON wraps a date in an object.
    let text = text(value.get("$date").unwrap_or(value));
    let text = text.trim();
    match Stamp::parse(text) {
        Some((time, _)) => Some(time),
        // `tracing` writes the time since the start as `0.5s`.
        None => time::number(text.strip_suffix('s').unwrap_or(text)).map(Stamp::counted),
    }
}

/// A level by name, or by the numbers of pino and bunyan.
fn any_level(value: &Value) -> Option<&'static str> {
    match value.as_u64() {
        Some(10) => Some("trace"),
        Some(20) => Some("debug"),
        Some(30) => Some("info"),
        Some(40) => Some("warn"),
        Some(50 | 60) => Some("error"),
        _ => value.as_str().map(str::trim).and_then(|name| level::level(name).or_else(|| level::of_letter(name))),
    }
}

/// `file:line`, or the object that slog writes.
fn source(value: &Value) -> Option<String> {
    match value {
        Value::String(place) => super::location(place),
        _ => Some(format!("{}:{}", value.get("file")?.as_str()?, value.get("line")?.as_u64()?)),
    }
}
