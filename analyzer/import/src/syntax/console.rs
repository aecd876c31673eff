//! Parses the log lines that libraries write for a console: a time, a level, the message, and then its fields.
//!
//! | Library | Line |
//! |---|---|
//! | `tracing` | `time LEVEL thread span{key=value}: target: file:line: message key=value` |
//! | `log/slog` | `date time file:line: LEVEL message key=value` |
//! | zerolog | `3:04PM LVL file:line > message key=value` |
//! | logrus | `LEVL[seconds] message key=value` |
//! | zap | `time LEVEL logger file:line message {"key": value}`, with tabs between the columns |

use super::trailing;
use crate::fields::Fields;
use crate::level::level;
use crate::prefix::Line;
use crate::record::Record;
use crate::text::{leading, location, split_at_byte, trim_start, word};
use crate::time::{self, Stamp, Start};

pub(crate) fn parse(line: Line<'_>) -> Option<Record<'_>> {
    parse_after(line, Stamp::parse(line.raw))
}

/// Parses a line whose `start` has been read.
pub(super) fn parse_after<'a>(line: Line<'a>, start: Start<'a>) -> Option<Record<'a>> {
    let parse_bare = |text, start| {
        let in_columns = if line.is_plain { None } else { columns(text) };
        in_columns.or_else(|| level_first(text)).or_else(|| time_first(text, start))
    };
    // The line's own time can look like the prefix of a CI system.
    let behind_prefix = || if line.has_prefix() { parse_bare(line.bare, Stamp::parse(line.bare)) } else { None };
    parse_bare(line.raw, start).or_else(behind_prefix)
}

fn capital_level(word: &str) -> Option<&'static str> {
    if word.bytes().any(|byte| byte.is_ascii_lowercase()) { None } else { level(word) }
}

/// Parses zap's columns.
fn columns(line: &str) -> Option<Record<'_>> {
    let (time, rest) = split_at_byte(line, b'\t')?;
    let time = Stamp::parse(time).map(|(time, _)| time).or_else(|| time::number(time).map(Stamp::counted))?;
    let mut columns: Vec<&str> = rest.split('\t').collect();
    let mut record = Record { time: Some(time), level: Some(level(columns.remove(0))?), ..Record::default() };
    let fields = columns.last().and_then(|last| Fields::of_json(last));
    if fields.is_some() {
        columns.pop();
    }
    let fields = fields.unwrap_or_default();
    if let Some(at) = columns.iter().take(2).position(|column| location(column).is_some()) {
        record.src = location(columns.remove(at)).map(Into::into);
    }
    if columns.len() > 1 && !columns[0].contains(' ') && !fields.contains("topic") {
        record.topic = Some(columns.remove(0).into());
    }
    record.show(columns.join(" ").into(), fields);
    Some(record)
}

/// Parses what logrus writes to a terminal.
fn level_first(line: &str) -> Option<Record<'_>> {
    let (name, rest) = line.split_at(leading(line, |byte| byte.is_ascii_uppercase()));
    let rest = trim_start(rest).strip_prefix('[')?;
    let level = level(name)?;
    let (time, message) = rest.split_once(']')?;
    let time = match Stamp::parse(time) {
        Some((time, _)) => time,
        // In `INFO[2] ...`, the number is more likely a peer.
        None if time.len() >= 4 => Stamp::counted(time::number(time)?),
        None => return None,
    };
    let mut record = Record { time: Some(time), level: Some(level), ..Record::default() };
    trailing::read(message.trim_start().into(), &mut record);
    Some(record)
}

fn time_first<'a>(line: &'a str, start: Start<'a>) -> Option<Record<'a>> {
    let uptime = || time::seconds(line).and_then(|(time, rest)| Some((Stamp::counted(time), rest.strip_prefix('s')?)));
    let kitchen = || time::kitchen(line).map(|(time, rest)| (Stamp::since_midnight(time), rest));
    let stamp = start.or_else(uptime).or_else(kitchen);
    let time = stamp.map(|(time, _)| time);
    let rest = stamp.map_or(line, |(_, rest)| rest);
    let (first, rest) = word(rest);
    let src = location(first);
    let (first, rest) = if src.is_some() { word(rest) } else { (first, rest) };
    let level = capital_level(first)?;
    let mut record = Record { time, level: Some(level), src: src.map(Into::into), ..Record::default() };
    let mut rest = trim_start(skip_thread(rest));
    let spans = rest;
    while let Some((fields, after)) = span(rest) {
        record.enter_span(trailing::split(fields).1.into_pairs());
        rest = after;
    }
    let spans = &spans[..spans.len() - rest.len()];
    let (target, after) = word(rest);
    // Other libraries have no target, so the `timeout:` of `ERROR timeout: no reply` belongs to the message.
    let has_time_of_tracing = start.is_none() && kitchen().is_none() || is_rfc3339(line);
    let has_level_of_tracing = level.eq_ignore_ascii_case(first);
    let is_tracing = has_time_of_tracing && has_level_of_tracing || !spans.is_empty();
    let is_target = |name: &&str| is_path(name) && (is_tracing || name.contains("::"));
    if let Some(target) = target.strip_suffix(':').filter(is_target) {
        record.topic = Some(target.into());
        rest = after;
    }
    let (src, after) = word(rest);
    if let Some(src) = location(src) {
        record.src = Some(src.into());
        rest = after.strip_prefix("> ").unwrap_or(after);
    }
    trailing::read(trim_start(rest).into(), &mut record);
    record.put_behind(spans);
    (time.is_some() || record.topic.is_some()).then_some(record)
}

/// Whether the time that starts `line` has a `T` after its date.
fn is_rfc3339(line: &str) -> bool {
    matches!(line.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, b'T', ..])
}

fn is_path(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b':' | b'-'))
}

/// Skips the thread's name and id. A name alone is recognized only before a span or a module path.
fn skip_thread(text: &str) -> &str {
    let (first, after_first) = word(text);
    if first.starts_with("ThreadId(") {
        return after_first;
    }
    let is_name = !first.ends_with(':') && is_path(first);
    if !is_name {
        return text;
    }
    let (second, after_second) = word(after_first);
    if second.starts_with("ThreadId(") {
        return after_second;
    }
    let precedes_target = span(after_first).is_some() || second.ends_with(':') && second.contains("::");
    if precedes_target { after_first } else { text }
}

/// Splits `name{fields}:`, and any spans without fields around it, into the fields and the rest.
fn span(text: &str) -> Option<(&str, &str)> {
    let (_, rest) = split_at_byte(text, b'{').filter(|(name, _)| !name.is_empty() && !name.contains(' '))?;
    let (fields, rest) = rest.split_once("}:")?;
    let end = rest.find([' ', '{']).filter(|&end| rest[end..].starts_with(' '));
    Some((fields, &rest[end.unwrap_or(0)..]))
}
