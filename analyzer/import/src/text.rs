//! Splits and cleans the text of a line.

use std::borrow::Cow;

use memchr::{memchr, memchr2};
use peerscope_format::escape::any_byte;

/// Like `text.contains`, which is several times slower for one character.
#[inline(always)]
pub(crate) fn has_byte(text: &str, byte: u8) -> bool {
    any_byte(text, |other| other == byte)
}

/// The same for `text.split_once`. The byte is ASCII.
pub(crate) fn split_at_byte(text: &str, byte: u8) -> Option<(&str, &str)> {
    memchr(byte, text.as_bytes()).map(|at| (&text[..at], &text[at + 1..]))
}

pub(crate) fn has_no_break_space(text: &str) -> bool {
    has_byte(text, 0xa0) && text.contains('\u{a0}')
}

/// Like `text.trim_start`, which decodes a character even where there is nothing to remove.
#[inline]
pub(crate) fn trim_start(text: &str) -> &str {
    if text.as_bytes().first().is_some_and(u8::is_ascii_graphic) { text } else { text.trim_start() }
}

/// The same for `text.trim_end`.
#[inline]
pub(crate) fn trim_end(text: &str) -> &str {
    if text.as_bytes().last().is_some_and(u8::is_ascii_graphic) { text } else { text.trim_end() }
}

/// The same for `text.trim`.
#[inline]
pub(crate) fn trim(text: &str) -> &str {
    trim_end(trim_start(text))
}

/// How many bytes at the start of `text` pass `test`.
#[inline]
pub(crate) fn leading(text: &str, test: impl Fn(u8) -> bool) -> usize {
    text.bytes().position(|byte| !test(byte)).unwrap_or(text.len())
}

/// Removes the bytes at the end of `text` that pass `test`, which only ASCII may pass.
#[inline]
pub(crate) fn without_last(text: &str, test: impl Fn(u8) -> bool) -> &str {
    &text[..text.bytes().rposition(|byte| !test(byte)).map_or(0, |last| last + 1)]
}

/// Splits off the first word.
#[inline]
pub(crate) fn word(text: &str) -> (&str, &str) {
    let text = trim_start(text);
    match memchr2(b' ', b'\t', text.as_bytes()) {
        Some(end) => (&text[..end], &text[end + 1..]),
        None => (text, ""),
    }
}

/// Parses `raft.go:12` or `src/raft.rs:12:`.
pub(crate) fn location(word: &str) -> Option<&str> {
    let word = without_last(word, |byte| byte == b':');
    let file = without_last(word, |byte| byte.is_ascii_digit());
    let is_source = file.ends_with(".go:") || file.ends_with(".rs:");
    (is_source && word[file.len()..].parse::<u32>().is_ok()).then_some(word)
}

/// Splits off a quoted string with its quotes, or else the text up to an ASCII character that `ends` it.
#[inline]
pub(crate) fn token(text: &str, ends: impl Fn(u8) -> bool) -> Option<(&str, &str)> {
    if text.starts_with('"') { quoted(text) } else { Some(text.split_at(leading(text, |byte| !ends(byte)))) }
}

/// Splits off the string in quotes with which `text` begins.
pub(crate) fn quoted(text: &str) -> Option<(&str, &str)> {
    let mut at = 1;
    loop {
        at += memchr2(b'"', b'\\', text.as_bytes().get(at..)?)?;
        if text.as_bytes()[at] == b'"' {
            return Some(text.split_at(at + 1));
        }
        at += 2;
    }
}

/// A short word in small letters, which a `match` can compare with many others at once.
pub(crate) struct Lowercase([u8; 16]);

impl Lowercase {
    /// Of a word that is too long, it keeps 16 bytes, which is longer than any known word.
    #[inline(always)]
    pub(crate) fn of(word: impl DoubleEndedIterator<Item = u8>) -> Self {
        Lowercase(word.rfold(0_u128, |bits, byte| bits << 8 | u128::from(byte.to_ascii_lowercase())).to_le_bytes())
    }

    #[inline(always)]
    pub(crate) fn as_bytes(&self) -> &[u8] {
        let unused = u128::from_le_bytes(self.0).leading_zeros() as usize / 8;
        &self.0[..self.0.len() - unused]
    }
}

/// The bytes of `name` without the signs that join its words.
#[inline]
pub(crate) fn letters(name: &str) -> impl DoubleEndedIterator<Item = u8> {
    name.bytes().filter(|byte| !matches!(byte, b'_' | b'-' | b'.'))
}

/// Whether `name` spells `plain`, which has only small letters. `node_id`, `nodeID` and `node.id` all spell `nodeid`.
pub(crate) fn is_named(name: &str, plain: &str) -> bool {
    name.len() >= plain.len() && letters(name).map(|byte| byte.to_ascii_lowercase()).eq(plain.bytes())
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
        let (piece, after) = token(rest, |byte| byte == b'"').unwrap_or((rest, ""));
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
    if memchr(0x1b, text.as_bytes()).is_none() {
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
