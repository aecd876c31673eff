//! The JSON of `tracing-subscriber`, with nested or flattened event fields.

use serde_json::Value;

use super::{Fields, Record, level, parser};
use crate::format::Format;
use crate::time;

pub(crate) const FORMAT: Format = Format {
    name: "tracing-json",
    description: "tracing-subscriber JSON",
    recognizes: |head| head.lines().any(|line| parse(line.trim()).is_some()),
    parser,
};

pub(super) fn parse(line: &str) -> Option<Record<'_>> {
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
    let message = record.fields.remove("message").map(|message| text(&message));
    let pairs = record.fields.iter().map(|(name, value)| format!("{name}={}", text(value)));
    record.message = message.into_iter().chain(pairs).collect::<Vec<_>>().join(" ").into();
    Some(record)
}

fn text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
