//! Splits a line of a log into its parts. Each submodule knows one way of writing a line.

pub(crate) mod console;
pub(crate) mod dslogs;
pub(crate) mod env_logger;
pub(crate) mod go_log;
mod groups;
pub(crate) mod pretty;
pub(crate) mod structured;
pub(crate) mod trailing;

use crate::fields::Fields;
use crate::level::level;
use crate::prefix::Line;
use crate::record::Record;
use crate::text::{location, trim_start, word};
use crate::time::Stamp;
use crate::value::Value;
use crate::writers::wrapped::Wrapped;
use crate::writers::{Unwrapped, Writers};

/// How many tags, such as the location that `t.Log` adds, may precede the record of a logger.
const MAX_LEADING_TAGS: usize = 3;

/// Parses a line of a file that has these `writers`.
pub(crate) fn parse<'a>(line: Line<'a>, writers: &Writers) -> Record<'a> {
    let Unwrapped { writer, time, rest } = writers.unwrap(line);
    let text = rest.trim();
    let mut record = of_text(text, writers);
    record.has_header = record.level.is_some() || record.time.is_some() && !rest.has_prefix();
    record.indent = &rest.bare[..rest.bare.len() - trim_start(rest.bare).len()];
    if writer.is_some() {
        // With `--timestamps`, the collector's time follows the name of the container.
        record.time = Stamp::collected(record.time, time.or_else(|| text.added_time()));
        record.writer = writer;
    }
    if record.topic.is_none()
        && let Some(Value::Text(topic)) = record.fields.get("topic")
    {
        record.topic = Some(topic.clone());
    }
    groups::lift(&mut record.fields);
    record
}

fn of_text<'a>(line: Line<'a>, writers: &Writers) -> Record<'a> {
    let Some(object) = Fields::of_json(line.raw) else { return of_printed(line) };
    match Wrapped::of(&object) {
        Some(wrapped) => of_wrapped(&wrapped, writers),
        None => structured::of_object(object).unwrap_or_else(|| of_printed(line)),
    }
}

fn of_wrapped(wrapped: &Wrapped<'_>, writers: &Writers) -> Record<'static> {
    let mut record = of_printed(Line::new(wrapped.text.trim()));
    record.time = Stamp::collected(record.time, wrapped.time);
    record.writer = writers.name_of(wrapped);
    record.into_owned()
}

fn of_printed(line: Line<'_>) -> Record<'_> {
    if let Some(record) = of_library(line) {
        return record;
    }
    let start = Stamp::parse(line.raw);
    let tagged = || if start.is_some() { None } else { dslogs::parse(line.raw).or_else(|| behind_tags(line.raw)) };
    console::parse_after(line, start)
        .or_else(tagged)
        .or_else(|| go_log::parse_after(line, start))
        .unwrap_or_else(|| Record::of_message(line.raw))
}

/// Parses the formats that do not begin with a time.
fn of_library(line: Line<'_>) -> Option<Record<'_>> {
    structured::parse(line.bare).or_else(|| env_logger::parse(line.bare))
}

fn of_logger(line: Line<'_>) -> Option<Record<'_>> {
    of_library(line).or_else(|| console::parse(line))
}

/// Parses the record of a logger after a prefix such as `[n1]`, or the `raft_test.go:12:` of `t.Log`.
fn behind_tags(text: &str) -> Option<Record<'_>> {
    let (first, after_first) = word(text);
    let Some(src) = location(first) else { return behind_names(text) };
    let inner = Line::new(after_first.trim_start());
    let logged = || go_log::parse(inner).filter(|record| record.level.is_some());
    let mut record = of_logger(inner).or_else(|| behind_names(inner.raw)).or_else(logged)?;
    record.src.get_or_insert(src.into());
    Some(record)
}

fn behind_names(text: &str) -> Option<Record<'_>> {
    let mut rest = text;
    for _ in 0..MAX_LEADING_TAGS {
        // Part of a time or a level would be lost as a mere name.
        if Stamp::parse(rest.trim_start_matches('[')).or_else(|| Stamp::parse_compact(rest)).is_some() {
            return None;
        }
        let (tag, after) = go_log::tag(rest)?;
        let may_be_time = tag.matches(':').count() > 1;
        if may_be_time || level(tag.trim_matches(['[', ']', ' '])).is_some() {
            return None;
        }
        rest = after.trim_start();
        if let Some(mut record) = of_logger(Line::new(rest)) {
            record.put_behind(text[..text.len() - rest.len()].trim_end());
            return Some(record);
        }
    }
    None
}
