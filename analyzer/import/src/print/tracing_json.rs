//! Parses the JSON log records of Rust's `tracing-subscriber` crate, with nested or flattened event fields.

use serde_json::Value;

use super::{Fields, Record, level, parser};
use crate::format::Format;
use crate::{prefix, time};

pub(crate) const FORMAT: Format = Format {
    name: "tracing-json",
    description: "tracing-subscriber JSON",
    recognizes: |head| head.lines().any(|line| parse(line.trim()).is_some()),
    parser,
};

pub(super) fn parse(line: &str) -> Option<Record<'_>> {
    let line = prefix::strip(line);
    let mut object: Fields = line.starts_with('{').then(|| serde_json::from_str(line).ok())??;
    if !["fields", "message", "target"].iter().any(|&name| object.contains_key(name)) {
        return None;
    }
    // The level is optional, but without it only the nested form is distinctive.
    let is_nested = object.get("fields").is_some_and(Value::is_object) && object.contains_key("timestamp");
    let mut take = |name| object.remove(name).map(|value| text(&value));
    let mut record = Record {
        level: Some(take("level").and_then(|text| level(text.trim())).or(is_nested.then_some("info"))?),
        time: take("timestamp").and_then(|text| Some(time::parse(&text).or_else(|| time::seconds(text.trim()))?.0)),
        topic: take("target"),
        src: take("filename").zip(take("line_number")).map(|(file, line)| format!("{file}:{line}")),
        ..Record::default()
    };
    let (spans, current) = (object.remove("spans"), object.remove("span"));
    for span in spans.iter().filter_map(Value::as_array).flatten().chain(&current).filter_map(Value::as_object) {
        record.context.extend(span.clone());
    }
    record.fields = match object.remove("fields") {
        Some(Value::Object(fields)) => fields,
        _ => object,
    };
    let mut take = |name: &str| record.fields.remove(name).map(|value| text(&value));
    let message = take("message");
    // Records of the `log` and `slog` crates carry their origin as fields.
    let [target, file, line, ..] = [
        ["log.target", "slog.target"],
        ["log.file", "slog.file"],
        ["log.line", "slog.line"],
        ["log.module_path", "slog.module_path"],
        ["log.column", "slog.column"],
    ]
    .map(|[log, slog]| take(log).or_else(|| take(slog)));
    record.topic = target.or(record.topic);
    record.src = file.zip(line).map(|(file, line)| format!("{file}:{line}")).or(record.src);
    let pairs = record.fields.iter().map(|(name, value)| format!("{name}={}", text(value)));
    record.message = message.into_iter().chain(pairs).collect::<Vec<_>>().join(" ").into();
    Some(record)
}

/// Whether a line that cannot be parsed was meant to be a record.
pub(super) fn resembles(line: &str) -> bool {
    let line = prefix::strip(line);
    line.starts_with("{\"timestamp\"") || line.starts_with('{') && line.contains("\"fields\"")
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
