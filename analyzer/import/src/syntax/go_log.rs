//! Parses the header of a line in no particular format, such as that of Go's `log`, klog, log4j or Python's `logging`.
//!
//! A header has a time, a level, or both, among *tags*: what a logger puts before the message, such as `[main]`, `raft:`
//! or a thread's number. The other tags stay in the message, because they often name the peer.

use std::borrow::Cow;

use super::{structured, trailing};
use crate::guess;
use crate::level::{self, level};
use crate::prefix::{self, Line};
use crate::record::Record;
use crate::text::{location, part_of, word};
use crate::time::Stamp;

/// A timestamp further into the line is part of the message, unless only tags precede it.
const MAX_PREFIX: usize = 32;
/// The limits of a header, in bytes and in tags.
const MAX_HEADER: usize = 160;
const MAX_TAGS: usize = 6;

pub(crate) fn parse(line: Line<'_>) -> Option<Record<'_>> {
    // The time that a CI system or `--timestamps` has added may precede a whole header. A time further into the line
    // is that of another program, whose output is quoted.
    let bare = line.bare.trim_start();
    let has_added_time = line.added_time().is_some();
    let has_own_header =
        has_added_time && (klog(bare).is_some() || Stamp::parse(bare.trim_start_matches('[')).is_some());
    if has_own_header
        && let Some(record) = header(bare)
        && record.level.is_some()
    {
        return Some(record);
    }
    header(line.raw)
}

fn header(line: &str) -> Option<Record<'_>> {
    if let Some(record) = klog(line) {
        return Some(record);
    }
    let Some((prefix, time, rest)) = split_at_time(line) else {
        let mut record = Record::of_message(line);
        take_level(&mut record, 0);
        return record.level.is_some().then_some(record);
    };
    let (first, after) = word(rest);
    let src = location(first).map(Cow::from);
    let message = if src.is_some() { after } else { rest }.trim_start();
    if let Some(mut record) = structured::parse(prefix::strip(message)) {
        record.time = record.time.or(Some(time));
        record.src = record.src.or(src);
        record.put_behind(prefix.trim_end());
        return Some(record);
    }
    let prefix = prefix.trim_end();
    let space = if prefix.is_empty() || message.starts_with(']') { "" } else { " " };
    let text: Cow<'_, str> =
        if prefix.is_empty() { message.into() } else { format!("{prefix}{space}{message}").into() };
    let mut record = Record { time: Some(time), src, message: text, ..Record::default() };
    take_level(&mut record, prefix.len() + space.len());
    Some(record)
}

/// Parses `I0102 15:04:05.123456    81 raft.go:12] message`, which glog and klog write.
fn klog(line: &str) -> Option<Record<'_>> {
    let (letter, rest) = line.split_at_checked(1)?;
    let level = level::of_letter(letter)?;
    let (time, rest) = Stamp::parse_compact(rest)?;
    let mut record = Record { time: Some(time), level: Some(level), ..Record::default() };
    let (thread, after_thread) = word(rest);
    let (place, message) = word(after_thread);
    let thread = thread.parse::<u64>().ok();
    record.is_after_thread = thread.is_some();
    if let Some(thread) = thread
        && let Some(place) = place.strip_suffix(']')
    {
        record.src = Some(place.into());
        trailing::read(message.trim_start().into(), &mut record);
        record.put_behind(&format!("[{thread}]"));
    } else {
        trailing::read(rest.trim().into(), &mut record);
    }
    Some(record)
}

/// Splits a line into what precedes its time, the time, and what follows it.
fn split_at_time(line: &str) -> Option<(&str, Stamp, &str)> {
    // At the start, four digits are more often a process id than a date.
    let has_compact_date = word(line).0.len() > 4;
    if has_compact_date
        && let Some((time, rest)) = Stamp::parse_compact(line)
        && rest.starts_with(' ')
    {
        return Some(("", time, rest));
    }
    let starts = line.char_indices().take_while(|&(at, c)| at < MAX_HEADER && c != '"');
    let mut starts = starts.filter(|&(at, c)| c.is_ascii_alphanumeric() && !continues_number(&line[..at]));
    let (prefix, time, rest) = starts.find_map(|(at, _)| {
        let (time, rest) = Stamp::parse(&line[at..])?;
        Some((&line[..at], time, rest))
    })?;
    let rest = [" UTC", " GMT"].iter().find_map(|zone| rest.strip_prefix(zone)).unwrap_or(rest);
    let (prefix, rest) = prefix.strip_suffix('[').zip(rest.strip_prefix(']')).unwrap_or((prefix, rest));
    let rest = rest.trim_start_matches(':');
    let closes_tag = rest.starts_with(']') && prefix.starts_with('[') && !prefix.contains(']');
    let is_set_off = rest.starts_with([' ', '\t', '[', '|']) || closes_tag;
    let is_near = prefix.chars().count() < MAX_PREFIX && !is_prose(prefix);
    (is_set_off && (is_near || has_only_tags(prefix))).then_some((prefix, time, rest))
}

/// Whether what follows `text` is the rest of a number or of an address such as `fe:80:10:00:00`.
fn continues_number(text: &str) -> bool {
    match text.as_bytes() {
        [.., last] if last.is_ascii_digit() => true,
        [.., b':', first, second, b':'] | [first, second, b':'] => {
            first.is_ascii_hexdigit() && second.is_ascii_hexdigit()
        }
        _ => false,
    }
}

/// Whether a time after `text` is part of a sentence, as in `lease ends at` and `Build date:`.
fn is_prose(text: &str) -> bool {
    let mut words = text.trim_end_matches([' ', ':', '=']).rsplit(' ');
    let last = words.next().unwrap_or_default();
    let is_plain = !last.is_empty() && last.chars().all(char::is_lowercase) && !guess::is_peer_label(last);
    let is_in_tag = text.starts_with('[') && !text.contains(']');
    is_plain && !is_in_tag && words.next().is_some()
}

fn has_only_tags(text: &str) -> bool {
    let mut rest = text;
    for _ in 0..MAX_TAGS {
        let Some((_, after)) = tag(rest) else { break };
        rest = after;
    }
    rest.trim().is_empty()
}

/// Splits off the first word or group in brackets, unless it is prose or a field.
pub(super) fn tag(text: &str) -> Option<(&str, &str)> {
    let text = text.trim_start();
    if let Some(end) = end_of_brackets(text) {
        return Some(text.split_at(end));
    }
    let end = text.find([' ', '\t']).unwrap_or(text.len());
    // Python's default format has no spaces: `INFO:root:message`.
    let end = text[..end].find([':', '|']).filter(|&at| level(&text[..at]).is_some()).unwrap_or(end);
    let (name, rest) = text.split_at(end);
    let is_word = name.chars().all(char::is_alphabetic) && name.contains(|c: char| !c.is_ascii_uppercase());
    let is_column = rest.trim_start().starts_with("- ") || rest.trim_start().starts_with("| ");
    let is_tag = !is_word || is_column || guess::is_peer_label(name);
    (is_tag && !name.is_empty() && !name.contains(['=', '"'])).then_some((name, rest))
}

/// Where the brackets end with which `text` begins.
fn end_of_brackets(text: &str) -> Option<usize> {
    let (open, close) = [(b'[', b']'), (b'(', b')'), (b'<', b'>')]
        .into_iter()
        .find(|(open, _)| text.as_bytes().first() == Some(open))?;
    let mut depth = 0;
    let last = text.bytes().take(MAX_HEADER).position(|byte| {
        depth += i32::from(byte == open) - i32::from(byte == close);
        depth == 0
    })?;
    Some(last + 1)
}

/// The level that a tag names. Outside brackets, only capitals tell it from a word of the message.
fn level_of(tag: &str) -> Option<&'static str> {
    match tag.strip_prefix(['[', '<']).and_then(|inner| inner.strip_suffix([']', '>'])) {
        Some(inner) => level(inner.trim()),
        None if tag.contains(char::is_lowercase) => None,
        None => level(tag),
    }
}

/// The level of `W | raft: ...` and `W REPL ...`. Before anything else, a letter may be a word or a role.
fn level_of_letter(tag: &str, rest: &str) -> Option<&'static str> {
    let (next, _) = word(rest);
    let is_component = next.len() > 2 && next.chars().all(|c| c.is_ascii_uppercase() || c == '_');
    if tag != "F" && (next == "|" || next == "-" || is_component) { level::of_letter(tag) } else { None }
}

/// Moves the level out of the tags that begin the message, in which the time was at byte `time_at`.
fn take_level(record: &mut Record<'_>, time_at: usize) {
    let text = &*record.message;
    let mut rest = text;
    for _ in 0..MAX_TAGS {
        let start = text.len() - rest.trim_start().len();
        let Some((name, after)) = tag(rest) else { return };
        rest = after;
        let follows_time = record.time.is_some() && start == time_at;
        let of_letter = || if follows_time { level_of_letter(name, after) } else { None };
        let Some(level) = level_of(name).or_else(of_letter) else { continue };

        let before = text[..start].trim_end_matches([' ', '\t', '-', '|']).trim_start_matches(['-', '|', ' ']);
        let after = after.strip_prefix([':', '|']).unwrap_or(after).trim_start();
        let mut after = ["- ", "| "].iter().find_map(|mark| after.strip_prefix(mark)).unwrap_or(after).trim_start();
        if let Some(src) = location(word(after).0) {
            record.src = Some(src.to_owned().into());
            after = word(after).1.trim_start_matches("> ");
        }
        record.level = Some(level);
        record.is_after_thread = record.time.is_some() && time_at == 0 && before.parse::<u64>().is_ok();
        let message = match before {
            "" => part_of(&record.message, |text| &text[text.len() - after.len()..]),
            _ => format!("{before} {after}").into(),
        };
        record.with_level = Some(std::mem::take(&mut record.message));
        trailing::read(message, record);
        return;
    }
}
