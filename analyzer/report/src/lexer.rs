//! Splits Go and Rust source into tokens. It accepts any text, since a trace can name any file.
//!
//! A literal or comment that is never closed runs to the end of the text, so no text is scanned twice.
//! A generated lexer would be no shorter, and logos would add about 5% to the build of the demo.

/// The language of a source file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// Go.
    Go,
    /// Rust.
    Rust,
}

/// The kind of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// White space.
    Space,
    /// A comment. One that ends with its line does not include the line break.
    Comment,
    /// The literal of a string or a character.
    Quoted,
    /// An identifier, a keyword, or the digits and letters of a number.
    Word,
    /// Any other character.
    Punctuation,
}

/// The token with which `text` starts, unless it is empty.
pub fn first(text: &str, language: Language) -> Option<(Kind, &str)> {
    let (kind, length) = match text.chars().next()? {
        '/' if text.starts_with("//") => (Kind::Comment, text.find('\n')),
        '/' if text.starts_with("/*") => (Kind::Comment, block_comment_end(text, language)),
        '`' if language == Language::Go => (Kind::Quoted, end_of("`", text, 1)),
        '"' => (Kind::Quoted, quoted_end(text, 0)),
        // Any other apostrophe starts a lifetime or a label.
        '\'' if text.starts_with("'\\") || text.chars().nth(2) == Some('\'') => (Kind::Quoted, quoted_end(text, 0)),
        first if first.is_whitespace() => (Kind::Space, text.find(|it: char| !it.is_whitespace())),
        first if is_word_character(first) => word_or_prefixed(text, language),
        first => (Kind::Punctuation, Some(first.len_utf8())),
    };
    Some((kind, &text[..length.unwrap_or(text.len())]))
}

pub(crate) fn is_word_character(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// A word, or a literal of Rust that starts like one, such as `b'a'` or `r#"a"#`.
fn word_or_prefixed(text: &str, language: Language) -> (Kind, Option<usize>) {
    let rest = text.trim_start_matches(is_word_character);
    let length = text.len() - rest.len();
    let hashes = rest.len() - rest.trim_start_matches('#').len();
    match (language, &text[..length]) {
        (Language::Rust, "b" | "c") if rest.starts_with(['"', '\'']) => (Kind::Quoted, quoted_end(text, length)),
        (Language::Rust, "r" | "br" | "cr") if rest[hashes..].starts_with('"') => {
            (Kind::Quoted, end_of(&format!("\"{}", &rest[..hashes]), text, length + hashes + 1))
        }
        _ => (Kind::Word, Some(length)),
    }
}

/// The end of the first `delimiter` from `start` on.
fn end_of(delimiter: &str, text: &str, start: usize) -> Option<usize> {
    Some(start + text[start..].find(delimiter)? + delimiter.len())
}

/// The end of the literal whose opening quote is at `start`.
fn quoted_end(text: &str, start: usize) -> Option<usize> {
    let bytes = text.as_bytes();
    let mut at = start + 1;
    while *bytes.get(at)? != bytes[start] {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    Some(at + 1)
}

/// Only Rust's comments nest.
fn block_comment_end(text: &str, language: Language) -> Option<usize> {
    let mut depth = 1;
    let mut at = 2;
    while depth > 0 {
        let change = match text.as_bytes().get(at..at + 2)? {
            b"/*" if language == Language::Rust => 1,
            b"*/" => -1,
            _ => 0,
        };
        depth += change;
        at += if change == 0 { 1 } else { 2 };
    }
    Some(at)
}
