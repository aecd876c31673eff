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
use crate::text::{location, word};
use crate::time::{self, Stamp};

pub(crate) fn parse(line: Line<'_>) -> Option<Record<'_>> {
    let parse_bare = |line| columns(line).or_else(|| level_first(line)).or_else(|| time_first(line));
    // The line's own time can look like the prefix of a CI system.
    parse_bare(line.raw).or_else(|| if line.has_prefix() { parse_bare(line.bare) } else { None })
}

fn capital_level(word: &str) -> Option<&'static str> {
    if word.contains(char::is_lowercase) { None } else { level(word) }
}

/// Parses zap's columns.
fn columns(line: &str) -> Option<Record<'_>> {
    let (time, rest) = line.split_once('\t')?;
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
    let (name, rest) = line.split_once('[')?;
    let level = capital_level(name.trim_end())?;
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

fn time_first(line: &str) -> Option<Record<'_>> {
    let uptime = || time::seconds(line).and_then(|(time, rest)| Some((Stamp::counted(time), rest.strip_prefix('s')?)));
    let kitchen = || time::kitchen(line).map(|(time, rest)| (Stamp::since_midnight(time), rest));
    let stamp = Stamp::parse(line).or_else(uptime).or_else(kitchen);
    let time = stamp.map(|(time, _)| time);
    let rest = stamp.map_or(line, |(_, rest)| rest);
    let src = location(word(rest).0);
    let (first, rest) = word(if src.is_some() { word(rest).1 } else { rest });
    let level = capital_level(first)?;
    let mut record = Record { time, level: Some(level), src: src.map(Into::into), ..Record::default() };
    let mut rest = skip_thread(rest).trim_start();
    let spans = rest;
    while let Some((fields, after)) = span(rest) {
        record.enter_span(trailing::split(fields).1.into_pairs());
        rest = after;
    }
    let spans = &spans[..spans.len() - rest.len()];
    let (target, after) = word(rest);
    // Other libraries have no target, so the `timeout:` of `ERROR timeout: no reply` belongs to the message.
    let has_time_of_tracing = stamp.is_none() || uptime().is_some() || is_rfc3339(line);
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
    trailing::read(rest.trim_start().into(), &mut record);
    record.put_behind(spans);
    (time.is_some() || record.topic.is_some()).then_some(record)
}

/// Whether the time that starts `line` has a `T` after its date.
fn is_rfc3339(line: &str) -> bool {
    matches!(line.as_bytes(), [_, _, _, _, b'-', _, _, b'-', _, _, b'T', ..])
}

fn is_path(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || "_:-".contains(c))
}

/// Skips the thread's name and id. A name alone is recognized only before a span or a module path.
fn skip_thread(text: &str) -> &str {
    let (first, after_first) = word(text);
    let (second, after_second) = word(after_first);
    let is_name = is_path(first) && !first.ends_with(':');
    let precedes_target = span(after_first).is_some() || second.contains("::") && second.ends_with(':');
    if is_name && second.starts_with("ThreadId(") {
        after_second
    } else if first.starts_with("ThreadId(") || is_name && precedes_target {
        after_first
    } else {
        text
    }
}

/// Splits `name{fields}:`, and any spans without fields around it, into the fields and the rest.
fn span(text: &str) -> Option<(&str, &str)> {
    let (_, rest) = text.split_once('{').filter(|(name, _)| !name.is_empty() && !name.contains(' '))?;
    let (fields, rest) = rest.split_once("}:")?;
    let end = rest.find([' ', '{']).filter(|&end| rest[end..].starts_with(' '));
    Some((fields, &rest[end.unwrap_or(0)..]))
}
