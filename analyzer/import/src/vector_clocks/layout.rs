//! Chooses the regular expression that describes the entries of a log, and finds its matches.
//!
//! It is the one on the first line, which is how a file tells ShiViz. Without one, it is GoVector's pair of lines.

use std::sync::LazyLock;

use regex::{Captures, Regex, RegexBuilder};

const MAX_PATTERN_SIZE: usize = 1 << 20;
/// An entry may have this many lines. Without a limit, a pattern could scan the rest of the log for each match.
const MAX_LINES: usize = 64;
/// The text of a host's first entry in GoVector.
const FIRST_TEXT: &str = "Initialization Complete";

const CLOCK_LINE: &str = r"(?:(?<timestamp>[0-9]+) )?(?<host>[^ \n]+) (?<clock>\{.*\}) *";
pub(super) static CLOCK_FIRST: LazyLock<Regex> =
    LazyLock::new(|| built_in(&format!(r"(?m)^{CLOCK_LINE}\n(?<event>.*)")));
static TEXT_FIRST: LazyLock<Regex> = LazyLock::new(|| built_in(&format!(r"(?m)^(?<event>.*)\n{CLOCK_LINE}$")));

fn built_in(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

pub(super) fn is_header(line: &str) -> bool {
    line.contains("(?<host>") && line.contains("(?<clock>")
}

/// The layout of a log that has these `lines`.
pub(super) fn choose(lines: &[&str], is_clock_line: fn(&str) -> bool, problems: &mut Vec<String>) -> Regex {
    let mut lines = lines;
    if let Some((header, rest)) = lines.split_first().filter(|(first, _)| is_header(first)) {
        match RegexBuilder::new(&from_javascript(header.trim())).multi_line(true).size_limit(MAX_PATTERN_SIZE).build() {
            Ok(pattern) => return pattern,
            Err(_) => problems.push("the regular expression on the first line is not supported; it is ignored".into()),
        }
        lines = rest;
    }
    let first_clock = lines.iter().position(|line| is_clock_line(line)).unwrap_or(0);
    // Whatever precedes GoVector's first entry is other output.
    let is_govector = lines.get(first_clock + 1).is_some_and(|line| line.trim() == FIRST_TEXT);
    if first_clock == 0 || is_govector { CLOCK_FIRST.clone() } else { TEXT_FIRST.clone() }
}

/// Escapes the braces that JavaScript takes literally, which are those that do not count repetitions.
fn from_javascript(pattern: &str) -> String {
    static BRACES: LazyLock<Regex> = LazyLock::new(|| built_in(r"\\.|\{[0-9]+(?:,[0-9]*)?\}|([{}])"));
    let escape = |found: &Captures<'_>| format!("{}{}", if found.get(1).is_some() { "\\" } else { "" }, &found[0]);
    BRACES.replace_all(pattern, escape).into_owned()
}

/// The matches of `pattern` in `text`, each with the number of its first line.
pub(super) fn matches<'a>(pattern: &Regex, text: &'a str) -> impl Iterator<Item = (usize, Captures<'a>)> {
    let line_ends: Vec<usize> = text.match_indices('\n').map(|(at, _)| at + 1).collect();
    let mut position = 0;
    std::iter::from_fn(move || {
        let line_at = |position| line_ends.partition_point(|&end| end <= position);
        let end_of = |line| line_ends.get(line).copied().unwrap_or(text.len());
        while position < text.len() {
            let line = line_at(position);
            // A match that starts in the second half of the window may go on beyond it.
            let middle = end_of(line + MAX_LINES);
            let window = &text[..end_of(line + 2 * MAX_LINES)];
            let Some(found) = pattern.captures_at(window, position).filter(|found| found.get_match().start() < middle)
            else {
                position = middle;
                continue;
            };
            let whole = found.get_match();
            position = if whole.is_empty() { end_of(line_at(whole.end())) } else { whole.end() };
            return Some((line_at(whole.start()) + 1, found));
        }
        None
    })
}
