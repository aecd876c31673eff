//! Makes strings from a trace safe to print on a terminal.
//!
//! A trace is untrusted input. It may contain escape sequences that repaint the screen, retitle the window or inject
//! input, and Unicode direction marks that disguise text. All such strings therefore pass through one function, which
//! shows these characters as their codes.

use std::borrow::Cow;
use std::fmt::{self, Write};
use std::path::{Path, is_separator};

pub use peerscope_format::escape::{escape, is_unsafe, without_colors};

/// Shows anything with [`escape`] applied.
pub struct Escaped<T>(pub T);

impl<T: fmt::Display> fmt::Display for Escaped<T> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        struct Escaping<'f, 'o>(&'f mut fmt::Formatter<'o>);
        impl fmt::Write for Escaping<'_, '_> {
            fn write_str(&mut self, text: &str) -> fmt::Result {
                self.0.write_str(&escape(text))
            }
        }
        write!(Escaping(out), "{}", self.0)
    }
}

/// Escapes `text` for an element or a double-quoted attribute of XML or HTML. The caller deals with control characters.
pub fn markup(text: &str) -> String {
    // XML cannot represent these two.
    html_escape::encode_double_quoted_attribute(text).replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
}

/// Formats a path as one shell word, for a suggested command.
pub fn quoted(path: impl AsRef<Path>) -> String {
    let mut text = Escaped(path.as_ref().display()).to_string();
    if text.len() > 1 && text.starts_with('-') {
        text.insert_str(0, "./");
    }
    match text.chars().all(|c| c.is_alphanumeric() || is_separator(c) || "._-+:".contains(c)) {
        true => text,
        false if cfg!(windows) => format!("\"{text}\""),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

/// At most `limit` characters of `text`; a text that was cut ends in `…`.
pub fn clip(text: &str, limit: usize) -> Cow<'_, str> {
    if text.len() <= limit {
        return Cow::Borrowed(text);
    }
    match text.char_indices().nth(limit) {
        None => Cow::Borrowed(text),
        Some(_) => {
            let end = text.char_indices().nth(limit.saturating_sub(1)).map_or(0, |(place, _)| place);
            Cow::Owned(format!("{}…", &text[..end]))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_escaped() {
        assert_eq!(escape("\x1b[31mred\x07"), "\\u{1b}[31mred\\u{7}");
        assert_eq!(escape("a\u{9b}2Jb\u{7f}"), "a\\u{9b}2Jb\\u{7f}");
        assert_eq!(escape("user\u{202e}nimda"), "user\\u{202e}nimda");
        assert_eq!(escape("one\ntwo\tthree\r"), "one\\ntwo\\tthree\\r");
        assert_eq!(Escaped("\x1b]0;owned\x07").to_string(), "\\u{1b}]0;owned\\u{7}");
    }

    #[test]
    fn only_color_codes_are_removed() {
        assert_eq!(without_colors("a \x1b[1;31mred\x1b[m \x1b[2Jm\x1b[".into()), "a red \x1b[2Jm\x1b[");
    }

    #[test]
    fn ordinary_text_is_unchanged() {
        for text in ["", "RequestVote", "Wähler → Führer ✓", "日本語", "a\\b", "👩‍👩‍👧"] {
            assert!(matches!(escape(text), Cow::Borrowed(same) if same == text), "{text:?}");
        }
    }

    #[test]
    fn clipped_text_ends_in_an_ellipsis() {
        assert_eq!(clip("abc", 3), "abc");
        assert_eq!(clip("abcd", 3), "ab…");
        assert_eq!(clip("äöüß", 2), "ä…");
    }
}
