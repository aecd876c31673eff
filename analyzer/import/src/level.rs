//! The names that loggers give their levels.

use crate::text::{Lowercase, leading};

/// The level of a line after which the program ends. Its event has the level `error`.
pub(crate) const FATAL: &str = "fatal";

/// The standard name of a level. slog writes those in between as `INFO+2`.
#[inline]
pub(crate) fn level(word: &str) -> Option<&'static str> {
    /// That of `information+255`.
    const LONGEST: usize = 15;
    if !(3..=LONGEST).contains(&word.len()) {
        return None;
    }
    let (name, offset) = word.split_at(leading(word, |byte| byte.is_ascii_alphabetic()));
    let is_offset = || offset.strip_prefix(['+', '-']).is_some_and(|number| number.parse::<u8>().is_ok());
    if !offset.is_empty() && !is_offset() {
        return None;
    }
    match Lowercase::of(name.bytes()).as_bytes() {
        b"fatal" | b"fata" | b"ftl" | b"panic" | b"pani" | b"pnc" => Some(FATAL),
        // Outside development, zap continues after `dpanic`.
        b"error" | b"erro" | b"err" | b"severe" | b"critical" | b"crit" | b"dpanic" => Some("error"),
        b"warn" | b"warning" | b"wrn" => Some("warn"),
        b"info" | b"information" | b"inf" | b"notice" | b"note" => Some("info"),
        b"debug" | b"debu" | b"dbg" | b"debg" => Some("debug"),
        b"trace" | b"trac" | b"trc" | b"trce" => Some("trace"),
        _ => None,
    }
}

/// The level that a capital letter stands for, where a format has nothing else in that place.
pub(crate) fn of_letter(letter: &str) -> Option<&'static str> {
    match letter {
        "F" => Some(FATAL),
        "E" => Some("error"),
        "W" => Some("warn"),
        "I" | "N" => Some("info"),
        "D" => Some("debug"),
        _ => None,
    }
}
