//! Parses the text log lines of Rust's `tracing-subscriber` crate:
//! `time LEVEL thread span{key=value}: target: file:line: message key=value`.

use super::{Record, fields, level, location, parser, word};
use crate::format::Format;
use crate::time;

pub(crate) const FORMAT: Format = Format {
    name: "tracing",
    description: "tracing-subscriber text",
    recognizes: |head| head.lines().any(|line| parse(line.trim()).is_some()),
    parser,
};

pub(super) fn parse(line: &str) -> Option<Record<'_>> {
    let uptime = || time::seconds(line).and_then(|(time, rest)| Some((time, rest.strip_prefix('s')?)));
    let (time, rest) = time::parse(line).or_else(uptime).map_or((None, line), |(time, rest)| (Some(time), rest));
    let (first, rest) = word(rest);
    let level = level(first).filter(|_| first.bytes().all(|byte| byte.is_ascii_uppercase()))?;
    let mut record = Record { time, level: Some(level), ..Record::default() };
    let mut rest = skip_thread(rest).trim_start();
    let spans = rest;
    while let Some((fields, after)) = span(rest) {
        record.context.extend(fields::trailing(fields));
        rest = after;
    }
    let spans = &spans[..spans.len() - rest.len()];
    let (target, after) = word(rest);
    if let Some(target) = target.strip_suffix(':').filter(|target| is_path(target)) {
        (record.topic, rest) = (Some(target.to_owned()), after);
    }
    let (src, after) = word(rest);
    record.src = location(src);
    let message = if record.src.is_some() { after } else { rest }.trim_start();
    record.fields = fields::trailing(message);
    record.message = if spans.is_empty() { message.into() } else { format!("{spans} {message}").into() };
    (time.is_some() || record.topic.is_some()).then_some(record)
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
