//! Finds the host, the vector clock and the text of each entry of a log.
//!
//! An entry is a match of the log's [layout](super::layout), or one JSON object.

use std::collections::{BTreeMap, HashMap};

use regex::{Captures, Regex};

use super::layout::{self, CLOCK_FIRST, is_header};
use crate::fields::Fields;
use crate::syntax::structured;
use crate::text::is_named;
use crate::time;
use crate::value::Value;

/// Finding the senders of an entry takes time in the square of this.
const MAX_HOSTS: usize = 256;

const CLOCK: &[&str] = &["vectorclock", "vclock", "clock", "vc"];
const HOST: &[&str] = &["traceridentity", "host", "node", "nodeid", "process", "pid"];
const MESSAGE: &[&str] = &["tag", "event", "msg", "message"];

#[derive(Debug, Default)]
pub(crate) struct Entry {
    /// It is empty for a line that has no clock and names no host.
    pub(crate) host: String,
    pub(crate) clock: BTreeMap<String, u64>,
    /// Otherwise, `clock` is that of the host's previous entry.
    pub(crate) has_clock: bool,
    pub(crate) text: String,
    pub(crate) fields: Fields<'static>,
    pub(crate) time: Option<u64>,
    pub(crate) level: Option<&'static str>,
    pub(crate) line: usize,
    /// It is the first of its file, or the first after a delimiter.
    pub(crate) starts_section: bool,
    /// Counts the runs that were appended to the log, from 1.
    pub(crate) execution: u64,
    /// Counts the starts of the host in this execution, from 1.
    pub(crate) life: u64,
}

impl Entry {
    fn without_clock(line: usize) -> Self {
        Self { line, execution: 1, life: 1, ..Self::default() }
    }

    /// Returns `None` unless `clock` maps names to numbers, and has one for `host`.
    fn new(host: &str, clock: &Value<'_>, line: usize) -> Option<Self> {
        let Value::Map(ticks) = clock else { return None };
        if clock.get(host).is_none() || ticks.len() > MAX_HOSTS {
            return None;
        }
        let clock = ticks.iter().map(|(host, tick)| Some((host.to_string(), tick.as_u64()?))).collect::<Option<_>>()?;
        Some(Self { host: host.into(), clock, has_clock: true, ..Self::without_clock(line) })
    }

    pub(crate) fn tick_of(&self, host: &str) -> u64 {
        self.clock.get(host).copied().unwrap_or(0)
    }

    /// Whether its host's clock starts here.
    pub(crate) fn is_start(&self) -> bool {
        self.has_clock && self.tick_of(&self.host) == 1
    }

    /// Whether no part of its clock is behind that of `other`.
    pub(crate) fn knows_all_of(&self, other: &Entry) -> bool {
        other.clock.iter().all(|(host, &tick)| self.tick_of(host) >= tick)
    }

    /// A number that is greater than that of every entry that happened before, unless a host has restarted.
    pub(crate) fn depth(&self) -> u128 {
        self.clock.values().map(|&tick| u128::from(tick)).sum()
    }
}

/// Such as GoVector's `=== Execution #DATE ===` between runs.
fn is_delimiter(line: &str) -> bool {
    line.trim_start().starts_with("===")
}

/// The lines that may be part of an entry, with their numbers.
fn content(text: &str) -> Vec<(&str, usize)> {
    let lines: Vec<&str> = text.lines().collect();
    let is_content = |&(line, number): &(&str, usize)| {
        let precedes_delimiter = lines.get(number).is_some_and(|next| is_delimiter(next));
        // GoVector logs its delimiter like an entry that has only a timestamp.
        let is_time_of_delimiter = precedes_delimiter && line.trim().parse().is_ok_and(time::is_date);
        !(line.trim().is_empty() || is_delimiter(line) || is_time_of_delimiter)
    };
    lines.iter().copied().zip(1..).filter(is_content).collect()
}

fn is_clock_line(line: &str) -> bool {
    line.trim_end().ends_with('}')
        && CLOCK_FIRST.captures(&format!("{line}\n")).is_some_and(|found| matched(&CLOCK_FIRST, &found, 0).is_some())
}

fn is_json_with_clock(line: &str) -> bool {
    json_entry(line, 0).is_some_and(|entry| entry.has_clock)
}

pub(crate) fn recognizes(head: &str) -> bool {
    let lines = content(head);
    let with_clock = lines.iter().filter(|(line, _)| is_clock_line(line) || is_json_with_clock(line)).count();
    lines.first().is_some_and(|(line, _)| is_header(line)) || with_clock > 0 && 3 * with_clock >= lines.len()
}

/// Returns the entries of `text` in the order of the file, and what could not be read.
pub(crate) fn parse(text: &str) -> (Vec<Entry>, Vec<String>) {
    // A pattern that ends a line with the clock would not match spaces after it.
    let text = String::from_iter(text.lines().flat_map(|line| [line.trim_end(), "\n"]));
    let lines = content(&text);
    let mut problems = Vec::new();
    let mut is_read = vec![false; text.lines().count() + 2];
    let has_layout = |line: &str| is_header(line) || is_clock_line(line);
    let first_clock = lines.iter().find(|(line, _)| has_layout(line) || is_json_with_clock(line));
    let mut entries = if first_clock.is_some_and(|(line, _)| is_json_with_clock(line)) {
        json_entries(&lines, &mut is_read)
    } else {
        let texts: Vec<&str> = lines.iter().map(|&(line, _)| line).collect();
        matched_entries(&layout::choose(&texts, is_clock_line, &mut problems), &text, &mut is_read)
    };

    let unread: Vec<_> = lines.iter().filter(|&&(line, number)| !is_read[number] && !is_header(line)).collect();
    if let Some((_, first)) = unread.first() {
        let more = if unread.len() > 1 { format!(" and {} more", unread.len() - 1) } else { String::new() };
        problems
            .push(format!("line {first}{more}: not part of an entry with a host and a valid vector clock; skipped"));
    }
    // The text of an entry may look like a delimiter.
    let delimiters = text.lines().zip(1..).filter(|&(line, number)| is_delimiter(line) && !is_read[number]);
    for number in delimiters.map(|(_, number)| number).chain([0]) {
        let next = entries.partition_point(|entry| entry.line < number);
        if let Some(entry) = entries.get_mut(next) {
            entry.starts_section = true;
        }
    }
    (entries, problems)
}

/// The entries that `pattern` finds. Marks their lines in `is_read`.
fn matched_entries(pattern: &Regex, text: &str, is_read: &mut [bool]) -> Vec<Entry> {
    let mut entries = Vec::new();
    for (line, found) in layout::matches(pattern, text) {
        if let Some(entry) = matched(pattern, &found, line) {
            entries.push(entry);
            is_read[line..=line + found.get_match().as_str().matches('\n').count()].fill(true);
        }
    }
    entries
}

fn matched(pattern: &Regex, found: &Captures<'_>, line: usize) -> Option<Entry> {
    let group = |name: &str| found.name(name).map(|group| group.as_str().trim());
    // Some loggers print the clock inside a quoted string.
    let clock = group("clock")?.replace("\\\"", "\"");
    let mut entry = Entry::new(group("host")?, &Value::parse(&clock)?, line)?;
    entry.text = group("event").unwrap_or_default().to_owned();
    entry.time = group("timestamp").and_then(time::number);
    for name in pattern.capture_names().flatten().filter(|name| !["host", "clock", "event", "timestamp"].contains(name))
    {
        if let Some(value) = group(name) {
            entry.fields.set(name.to_owned().into(), Value::of_printed(value).into_owned());
        }
    }
    Some(entry)
}

/// An entry for each of `lines`, unless its clock is invalid. Marks their lines in `is_read`.
fn json_entries(lines: &[(&str, usize)], is_read: &mut [bool]) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    let mut latest: HashMap<String, usize> = HashMap::new();
    for mut entry in lines.iter().filter_map(|&(line, number)| json_entry(line, number)) {
        let previous = latest.insert(entry.host.clone(), entries.len());
        if let Some(previous) = previous.filter(|_| !entry.has_clock) {
            entry.clock = entries[previous].clock.clone();
        }
        is_read[entry.line] = true;
        entries.push(entry);
    }
    // Lines before the first time would otherwise be shown in 1970.
    let first_time = entries.iter().find_map(|entry| entry.time);
    for entry in entries.iter_mut().filter(|entry| !entry.has_clock) {
        entry.time = entry.time.or(first_time);
    }
    entries
}

/// Parses a line of a JSON log. Returns `None` if it has a clock that is invalid.
fn json_entry(line: &str, number: usize) -> Option<Entry> {
    let line = line.trim();
    let Some(mut object) = Fields::of_json(line) else {
        return Some(Entry { text: line.to_owned(), ..Entry::without_clock(number) });
    };
    let mut take = |names: &[&str]| {
        let spelled = |known: &&str| object.iter().find(|(name, _)| is_named(name, known));
        let name = names.iter().find_map(spelled)?.0.to_owned();
        object.remove(&name)
    };
    let host = take(HOST).map(|host| host.text().into_owned());
    let mut entry = match take(CLOCK) {
        Some(clock) => Entry::new(&host?, &clock, number)?,
        None => Entry { host: host.unwrap_or_default(), ..Entry::without_clock(number) },
    };
    let message = take(MESSAGE).map(Value::into_text);
    entry.time = structured::take_date(&mut object);
    entry.level = structured::take_level(&mut object);
    if let Some(Value::Map(body)) = object.get("Body").cloned() {
        object.remove("Body");
        body.into_iter().for_each(|(name, value)| _ = object.set(name, value));
    }
    entry.text = object.after(message.unwrap_or_default()).into_owned();
    entry.fields = object.into_owned();
    Some(entry)
}
