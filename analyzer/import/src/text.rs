//! Splits and cleans the text of a line.

use std::borrow::Cow;

use memchr::{memchr, memchr2};

/// Like `text.contains`, which is several times slower for one character.
pub(crate) fn has_byte(text: &str, byte: u8) -> bool {
    memchr(byte, text.as_bytes()).is_some()
}

pub(crate) fn has_no_break_space(text: &str) -> bool {
    has_byte(text, 0xa0) && text.contains('\u{a0}')
}

/// Splits off the first word.
pub(crate) fn word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    match memchr2(b' ', b'\t', text.as_bytes()) {
        Some(end) => (&text[..end], &text[end + 1..]),
        None => (text, ""),
    }
}

/// Parses `raft.go:12` or `src/raft.rs:12:`.
pub(crate) fn location(word: &str) -> Option<&str> {
    let word = word.trim_end_matches(':');
    let file = word.trim_end_matches(|c: char| c.is_ascii_digit());
    let is_source = file.ends_with(".go:") || file.ends_with(".rs:");
    (is_source && word[file.len()..].parse::<u32>().is_ok()).then_some(word)
}

/// Splits off a quoted string with its quotes, or else the text up to a character that `ends` it.
pub(crate) fn token(text: &str, ends: impl Fn(char) -> bool) -> Option<(&str, &str)> {
    if !text.starts_with('"') {
        return Some(text.split_at(text.find(ends).unwrap_or(text.len())));
    }
    let mut bytes = text.bytes().enumerate().skip(1);
    loop {
        match bytes.next()? {
            (_, b'\\') => _ = bytes.next(),
            (at, b'"') => return Some(text.split_at(at + 1)),
            _ => {}
        }
    }
}

/// Whether `name` spells `plain`, which has only small letters. `node_id`, `nodeID` and `node.id` all spell `nodeid`.
pub(crate) fn is_named(name: &str, plain: &str) -> bool {
    let letters = name.bytes().filter(|byte| !matches!(byte, b'_' | b'-' | b'.'));
    name.len() >= plain.len() && letters.map(|byte| byte.to_ascii_lowercase()).eq(plain.bytes())
}

/// Replaces the no-break spaces that text copied from a web page has. Those in a quoted value are the program's.
pub(crate) fn with_plain_spaces(line: &str) -> Cow<'_, str> {
    const NO_BREAK: char = '\u{a0}';
    if !has_no_break_space(line) {
        return line.into();
    }
    let mut plain = String::new();
    let mut rest = line;
    while !rest.is_empty() {
        let (piece, after) = token(rest, |c| c == '"').unwrap_or((rest, ""));
        let is_quoted = piece.starts_with('"') && piece.ends_with('"');
        plain += &if is_quoted { piece.to_owned() } else { piece.replace(NO_BREAK, " ") };
        rest = after;
    }
    plain.into()
}

/// Decodes the start of a file to lines that end with line feeds, and have no colors or no-break spaces.
pub(crate) fn lines_of(head: &[u8]) -> String {
    let head = String::from_utf8_lossy(head).replace('\u{a0}', " ");
    let head = strip_escapes(head.trim_start_matches('\u{feff}'));
    if head.contains('\n') { head.into_owned() } else { head.replace('\r', "\n") }
}

/// Removes ANSI control sequences, such as colors.
pub fn strip_escapes(text: &str) -> Cow<'_, str> {
    if !has_byte(text, 0x1b) {
        return text.into();
    }
    let mut parts = text.split("\x1b[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let part = part.trim_start_matches(|c| matches!(c, '0'..='?'));
        plain += part.strip_prefix(|c| matches!(c, '@'..='~')).unwrap_or(part);
    }
    plain.into()
}

/// Applies `part` to `text`, and still borrows what `text` has borrowed.
pub(crate) fn part_of<'a>(text: &Cow<'a, str>, part: impl Fn(&str) -> &str) -> Cow<'a, str> {
    match text {
        Cow::Borrowed(text) => part(text).into(),
        Cow::Owned(text) => part(text).to_owned().into(),
    }
}

/// Copies `text` if it is borrowed.
pub(crate) fn owned(text: Cow<'_, str>) -> Cow<'static, str> {
    text.into_owned().into()
}

/// A regular expression that is compiled on first use.
macro_rules! pattern {
    ($($part:literal)+) => {{
        static REGEX: std::sync::LazyLock<regex::Regex> =
            std::sync::LazyLock::new(|| regex::Regex::new(concat!($($part),+)).expect("the pattern is valid"));
        &*REGEX
    }};
}
pub(crate) use pattern;
