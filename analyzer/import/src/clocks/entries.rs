//! Finds the host, the vector clock and the text of each entry of a log.
//!
//! The layout is that of the regular expression on the first line, which is how a file tells ShiViz. Without one, it is
//! GoVector's pair of lines, or one JSON object for each entry.

use std::collections::{BTreeMap, HashMap};
use std::sync::LazyLock;

use regex::{Captures, Regex, RegexBuilder};
use serde_json::{Map, Value};

use crate::print::fields;
use crate::rules::scalar;
use crate::time;

/// Finding the senders of an entry takes time in the square of this.
const MAX_HOSTS: usize = 256;
const MAX_PATTERN_SIZE: usize = 1 << 20;

const CLOCK_LINE: &str = r"(?:(?<timestamp>[0-9]+) )?(?<host>[^ \n]+) (?<clock>\{.*\}) *";
static CLOCK_FIRST: LazyLock<Regex> = LazyLock::new(|| layout(&format!(r"(?m)^{CLOCK_LINE}\n(?<event>.*)")));
static TEXT_FIRST: LazyLock<Regex> = LazyLock::new(|| layout(&format!(r"(?m)^(?<event>.*)\n{CLOCK_LINE}$")));

fn layout(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

pub(super) struct Entry {
    pub(super) host: String,
    pub(super) clock: BTreeMap<String, u64>,
    pub(super) text: String,
    pub(super) fields: Map<String, Value>,
    pub(super) time: Option<u64>,
    pub(super) line: usize,
    /// Counts the runs that were appended to the log, from 1.
    pub(super) execution: u64,
}

impl Entry {
    /// Returns `None` unless `clock` maps names to numbers, and has one for `host`.
    fn new(host: &str, clock: &Value, line: usize) -> Option<Self> {
        let ticks = clock.as_object().filter(|ticks| ticks.contains_key(host) && ticks.len() <= MAX_HOSTS)?;
        let clock = ticks.iter().map(|(host, tick)| Some((host.clone(), tick.as_u64()?))).collect::<Option<_>>()?;
        Some(Self { host: host.into(), clock, text: String::new(), fields: Map::new(), time: None, line, execution: 1 })
    }

    pub(super) fn tick_of(&self, host: &str) -> u64 {
        self.clock.get(host).copied().unwrap_or(0)
    }

    /// A number that is greater than that of every entry that happened before.
    pub(super) fn depth(&self) -> u128 {
        self.clock.values().map(|&tick| u128::from(tick)).sum()
    }
}

fn is_header(line: &str) -> bool {
    line.contains("(?<host>") && line.contains("(?<clock>")
}

/// GoVector writes `=== Execution #DATE ===` between runs.
fn is_filler(line: &str) -> bool {
    line.trim().is_empty() || line.trim_start().starts_with("===")
}

fn is_clock_line(line: &str) -> bool {
    line.trim_end().ends_with('}')
        && CLOCK_FIRST.captures(&format!("{line}\n")).is_some_and(|found| matched(&CLOCK_FIRST, &found, 0).is_some())
}

pub(super) fn recognizes(head: &str) -> bool {
    let lines = || head.lines().filter(|line| !is_filler(line));
    let with_clock = lines().filter(|line| is_clock_line(line) || json_entry(line, 0).is_some()).count();
    lines().next().is_some_and(is_header) || with_clock > 0 && 3 * with_clock >= lines().count()
}

/// Returns the entries of `text` in the order of the file, and what could not be read.
pub(super) fn parse(text: &str) -> (Vec<Entry>, Vec<String>) {
    let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n");
    let mut problems = Vec::new();
    let mut unread = Vec::new();
    let mut entries = Vec::new();
    let lines = || text.lines().zip(1..).filter(|(line, _)| !is_filler(line));
    if lines().take(2).any(|(line, _)| json_entry(line, 0).is_some()) {
        for (line, number) in lines() {
            match json_entry(line, number) {
                Some(entry) => entries.push(entry),
                None => unread.push(number),
            }
        }
    } else {
        let pattern = pattern(&text, &mut problems);
        let mut is_read = vec![false; text.lines().count() + 2];
        let mut line = 1;
        let mut position = 0;
        for found in pattern.captures_iter(&text) {
            let whole = found.get_match();
            line += text[position..whole.start()].matches('\n').count();
            position = whole.start();
            if let Some(entry) = matched(&pattern, &found, line) {
                entries.push(entry);
                is_read[line..=line + whole.as_str().matches('\n').count()].fill(true);
            }
        }
        unread.extend(lines().filter(|&(line, number)| !is_read[number] && !is_header(line)).map(|(_, number)| number));
    }
    if let Some(first) = unread.first() {
        let more = if unread.len() > 1 { format!(" and {} more", unread.len() - 1) } else { String::new() };
        problems
            .push(format!("line {first}{more}: not part of an entry with a host and a valid vector clock; skipped"));
    }
    number_executions(&mut entries);
    (entries, problems)
}

/// The layout of the entries of `text`.
fn pattern(text: &str, problems: &mut Vec<String>) -> Regex {
    let lines = || text.lines().filter(|line| !is_filler(line));
    if let Some(header) = lines().next().filter(|line| is_header(line)) {
        match RegexBuilder::new(&from_javascript(header.trim())).multi_line(true).size_limit(MAX_PATTERN_SIZE).build() {
            Ok(pattern) => return pattern,
            Err(_) => problems.push("the regular expression on the first line is not supported; it is ignored".into()),
        }
    }
    let starts_with_clock = lines().find(|line| !is_header(line)).is_some_and(is_clock_line);
    let ends_with_clock = lines().next_back().is_some_and(is_clock_line);
    if ends_with_clock && !starts_with_clock { TEXT_FIRST.clone() } else { CLOCK_FIRST.clone() }
}

/// Escapes the braces that JavaScript takes literally, which are those that do not count repetitions.
fn from_javascript(pattern: &str) -> String {
    static BRACES: LazyLock<Regex> = LazyLock::new(|| layout(r"\\.|\{[0-9]+(?:,[0-9]*)?\}|([{}])"));
    let escape = |found: &Captures<'_>| format!("{}{}", if found.get(1).is_some() { "\\" } else { "" }, &found[0]);
    BRACES.replace_all(pattern, escape).into_owned()
}

fn matched(pattern: &Regex, found: &Captures<'_>, line: usize) -> Option<Entry> {
    let group = |name: &str| found.name(name).map(|group| group.as_str().trim());
    // Some loggers print the clock inside a quoted string.
    let clock = serde_json::from_str(&group("clock")?.replace("\\\"", "\"")).ok()?;
    let mut entry = Entry::new(group("host")?, &clock, line)?;
    entry.text = group("event").unwrap_or_default().to_owned();
    entry.time = group("timestamp").and_then(time::number);
    for name in pattern.capture_names().flatten().filter(|name| !["host", "clock", "event", "timestamp"].contains(name))
    {
        entry.fields.extend(group(name).map(|value| (name.to_owned(), scalar(value))));
    }
    Some(entry)
}

fn json_entry(line: &str, number: usize) -> Option<Entry> {
    let line = line.trim();
    let mut object: Map<String, Value> = line.starts_with('{').then(|| serde_json::from_str(line).ok())??;
    let mut take = |names: &[&str]| {
        let name = object.keys().find(|name| names.iter().any(|known| fields::is_named(name, known)))?.clone();
        object.remove(&name)
    };
    let clock = take(&["vectorclock", "vclock", "clock", "vc"])?;
    let host = take(&["traceridentity", "host", "node", "nodeid", "process", "pid"])?;
    let mut entry = Entry::new(&fields::text(&host), &clock, number)?;
    let message = take(&["tag", "event", "msg", "message"]).map(|message| fields::text(&message));
    if let Some(Value::Object(body)) = object.get("Body").cloned() {
        object.remove("Body");
        object.extend(body);
    }
    entry.text = fields::after_message(&message.unwrap_or_default(), &object);
    entry.fields = object;
    Some(entry)
}

/// A host's clock starts again in each run.
fn number_executions(entries: &mut [Entry]) {
    let mut starts: HashMap<String, u64> = HashMap::new();
    for entry in entries {
        let count = starts.entry(entry.host.clone()).or_default();
        *count += u64::from(entry.tick_of(&entry.host) == 1);
        entry.execution = (*count).max(1);
    }
}
