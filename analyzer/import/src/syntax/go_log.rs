//! Parses the header of a line in no particular format, such as that of Go's `log`, klog, log4j or Python's `logging`.
//!
//! A header has a time, a level, or both, among *tags*: what a logger puts before the message, such as `[main]`, `raft:`
//! or a thread's number. The other tags stay in the message, because they often name the peer.

use std::borrow::Cow;

use peerscope_format::escape::any_byte;

use super::{structured, trailing};
use crate::guess;
use crate::level::{self, level};
use crate::prefix::{self, Line};
use crate::record::Record;
use crate::text::{leading, location, part_of, trim_end, trim_start, word};
use crate::time::{Stamp, Start};

/// A timestamp further into the line is part of the message, unless only tags precede it.
const MAX_PREFIX: usize = 32;
/// The limits of a header, in bytes and in tags.
const MAX_HEADER: usize = 160;
const MAX_TAGS: usize = 6;

pub(crate) fn parse(line: Line<'_>) -> Option<Record<'_>> {
    parse_after(line, Stamp::parse(line.raw))
}

/// Parses a line whose `start` has been read.
pub(super) fn parse_after<'a>(line: Line<'a>, start: Start<'a>) -> Option<Record<'a>> {
    // The time that a CI system or `--timestamps` has added may precede a whole header. A time further into the line
    // is that of another program, whose output is quoted.
    let bare = trim_start(line.bare);
    let has_added_time = line.added_time().is_some();
    let has_own_header =
        has_added_time && (klog(bare).is_some() || Stamp::parse(bare.trim_start_matches('[')).is_some());
    if has_own_header
        && let Some(record) = header(bare, Stamp::parse(bare))
        && record.level.is_some()
    {
        return Some(record);
    }
    header(line.raw, start)
}

fn header<'a>(line: &'a str, start: Start<'a>) -> Option<Record<'a>> {
    if let Some(record) = klog(line) {
        return Some(record);
    }
    let Some((prefix, time, rest)) = split_at_time(line, start) else {
        let mut record = Record::of_message(line);
        take_level(&mut record, 0);
        return record.level.is_some().then_some(record);
    };
    let (first, after) = word(rest);
    let src = location(first).map(Cow::from);
    let message = trim_start(if src.is_some() { after } else { rest });
    let may_have_fields = any_byte(message, |byte| (byte == b'{') | (byte == b'='));
    if may_have_fields && let Some(mut record) = structured::parse(prefix::strip(message)) {
        record.time = record.time.or(Some(time));
        record.src = record.src.or(src);
        record.put_behind(prefix.trim_end());
        return Some(record);
    }
    let prefix = trim_end(prefix);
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
fn split_at_time<'a>(line: &'a str, start: Start<'a>) -> Option<(&'a str, Stamp, &'a str)> {
    // At the start, four digits are more often a process id than a date.
    let has_compact_date = leading(line, |byte| byte.is_ascii_digit()) > 4;
    if has_compact_date
        && let Some((time, rest)) = Stamp::parse_compact(line)
        && rest.starts_with(' ')
    {
        return Some(("", time, rest));
    }
    let (prefix, time, rest) = match start {
        Some((time, rest)) => ("", time, rest),
        None => later_time(line)?,
    };
    let rest = [" UTC", " GMT"].iter().find_map(|zone| rest.strip_prefix(zone)).unwrap_or(rest);
    let (prefix, rest) = prefix.strip_suffix('[').zip(rest.strip_prefix(']')).unwrap_or((prefix, rest));
    let rest = &rest[leading(rest, |byte| byte == b':')..];
    let closes_tag = rest.starts_with(']') && prefix.starts_with('[') && !prefix.contains(']');
    let is_set_off = rest.starts_with([' ', '\t', '[', '|']) || closes_tag;
    let is_near = prefix.is_empty() || prefix.chars().count() < MAX_PREFIX && !is_prose(prefix);
    (is_set_off && (is_near || has_only_tags(prefix))).then_some((prefix, time, rest))
}

/// Finds a time after the start of a line, with the text before and after it.
fn later_time(line: &str) -> Option<(&str, Stamp, &str)> {
    // A program that prints a number without a line end puts it before the year of its next line.
    if let Some(stray @ 1..) = leading(line, |byte| byte.is_ascii_digit()).checked_sub("2026".len())
        && let Some((time, rest)) = Stamp::parse(&line[stray..])
    {
        return Some((&line[..stray], time, rest));
    }
    let starts = line.char_indices().take_while(|&(at, c)| at < MAX_HEADER && c != '"').skip(1);
    let mut starts = starts.filter(|&(at, c)| c.is_ascii_alphanumeric() && !continues_number(&line[..at]));
    starts.find_map(|(at, _)| Stamp::parse(&line[at..]).map(|(time, rest)| (&line[..at], time, rest)))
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
    let text = trim_start(text);
    if let Some(end) = end_of_brackets(text) {
        return Some(text.split_at(end));
    }
    let mut end = text.len();
    for (at, byte) in text.bytes().enumerate() {
        // Python's default format has no spaces: `INFO:root:message`.
        let ends_level = || matches!(byte, b':' | b'|') && level(&text[..at]).is_some();
        if byte == b' ' || byte == b'\t' || ends_level() {
            end = at;
            break;
        }
        if byte == b'=' || byte == b'"' {
            return None;
        }
    }
    let (name, rest) = text.split_at(end);
    // Most tags end with a digit or a sign.
    let ends_with_letter = name.bytes().next_back().is_some_and(|last| last.is_ascii_alphabetic() || !last.is_ascii());
    let is_word = ends_with_letter
        && name.chars().all(char::is_alphabetic)
        && name.bytes().any(|byte| !byte.is_ascii_uppercase());
    let is_column = || matches!(rest.trim_ascii_start().as_bytes(), [b'-' | b'|', b' ', ..]);
    let is_tag = !is_word || is_column() || guess::is_peer_label(name);
    (is_tag && !name.is_empty()).then_some((name, rest))
}

/// Where the brackets end with which `text` begins.
fn end_of_brackets(text: &str) -> Option<usize> {
    let open = *text.as_bytes().first()?;
    let close = match open {
        b'[' => b']',
        b'(' => b')',
        b'<' => b'>',
        _ => return None,
    };
    let mut depth = 0;
    let last = text.bytes().take(MAX_HEADER).position(|byte| {
        depth += i32::from(byte == open) - i32::from(byte == close);
        depth == 0
    })?;
    Some(last + 1)
}

/// The level that a tag names. Outside brackets, only capitals tell it from a word of the message.
fn level_of(tag: &str) -> Option<&'static str> {
    match tag.as_bytes() {
        [b'[' | b'<', inner @ .., b']' | b'>'] => level(tag[1..=inner.len()].trim()),
        bytes if bytes.iter().any(u8::is_ascii_lowercase) => None,
        _ => level(tag),
    }
}

/// The level of `W | raft: ...` and `W REPL ...`. Before anything else, a letter may be a word or a role.
fn level_of_letter(tag: &str, rest: &str) -> Option<&'static str> {
    let level = level::of_letter(tag).filter(|level| *level != level::FATAL)?;
    let (next, _) = word(rest);
    let is_component = next.len() > 2 && next.chars().all(|c| c.is_ascii_uppercase() || c == '_');
    (next == "|" || next == "-" || is_component).then_some(level)
}

/// Moves the level out of the tags that begin the message, in which the time was at byte `time_at`.
fn take_level(record: &mut Record<'_>, time_at: usize) {
    let text = &*record.message;
    let mut rest = text;
    for _ in 0..MAX_TAGS {
        rest = rest.trim_ascii_start();
        let start = text.len() - rest.len();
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
