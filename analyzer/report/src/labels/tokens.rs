//! Splits Rust source into tokens, and pairs its brackets. It accepts any text, since a trace can name any file.

use std::ops::Range;

/// The operators that must not be taken for their first or last character.
const PAIRS: [&str; 17] =
    ["::", "||", "==", "!=", "<=", ">=", "=>", "->", "..", "+=", "-=", "*=", "/=", "%=", "|=", "&=", "^="];

/// The tokens of a file, without its comments. Each is known by its index.
pub(super) struct Tokens {
    text: String,
    all: Vec<Token>,
}

struct Token {
    bytes: Range<usize>,
    line: usize,
    /// For a bracket, the one that it opens or closes.
    partner: Option<usize>,
    /// The opening bracket around it.
    parent: Option<usize>,
}

impl Tokens {
    pub(super) fn new(text: String) -> Tokens {
        let mut all: Vec<Token> = Vec::new();
        let mut open: Vec<usize> = Vec::new();
        let mut start = 0;
        let mut line = 1;
        while start < text.len() {
            let rest = &text[start..];
            let skipped = blank_length(rest);
            let piece = &rest[..skipped.unwrap_or_else(|| token_length(rest))];
            if skipped.is_none() {
                let index = all.len();
                let partner = if matches!(piece, ")" | "]" | "}") { open.pop() } else { None };
                if let Some(opening) = partner {
                    all[opening].partner = Some(index);
                }
                all.push(Token { bytes: start..start + piece.len(), line, partner, parent: open.last().copied() });
                if matches!(piece, "(" | "[" | "{") {
                    open.push(index);
                }
            }
            line += piece.bytes().filter(|byte| *byte == b'\n').count();
            start += piece.len();
        }
        Tokens { text, all }
    }

    /// The text of a token. It is empty past the end.
    pub(super) fn at(&self, index: usize) -> &str {
        self.all.get(index).map_or("", |token| &self.text[token.bytes.clone()])
    }

    /// The text of the token that is `distance` before `index`. It is empty before the start.
    pub(super) fn before(&self, index: usize, distance: usize) -> &str {
        index.checked_sub(distance).map_or("", |index| self.at(index))
    }

    /// The bracket that matches the one at `index`.
    pub(super) fn partner(&self, index: usize) -> Option<usize> {
        self.all.get(index)?.partner
    }

    /// The opening bracket around `index`.
    pub(super) fn parent(&self, index: usize) -> Option<usize> {
        self.all.get(index)?.parent
    }

    /// The tokens that start on a line, which counts from 1.
    pub(super) fn of_line(&self, line: usize) -> Range<usize> {
        self.all.partition_point(|token| token.line < line)..self.all.partition_point(|token| token.line <= line)
    }
}

/// Whether a token is an identifier or a keyword.
pub(super) fn is_word(token: &str) -> bool {
    token.starts_with(|first: char| first.is_alphabetic() || first == '_') && token.chars().all(is_word_character)
}

fn is_word_character(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// The length of the white space or the comment that `text` starts with.
fn blank_length(text: &str) -> Option<usize> {
    if text.starts_with("//") {
        return Some(text.find('\n').unwrap_or(text.len()));
    }
    if text.starts_with("/*") {
        return Some(block_comment_length(text.as_bytes()));
    }
    let spaces = text.len() - text.trim_start().len();
    (spaces > 0).then_some(spaces)
}

/// Block comments nest.
fn block_comment_length(text: &[u8]) -> usize {
    let mut depth = 0_usize;
    let mut at = 0;
    while at < text.len() {
        match text[at..] {
            [b'/', b'*', ..] => depth += 1,
            [b'*', b'/', ..] if depth == 1 => return at + 2,
            [b'*', b'/', ..] => depth -= 1,
            _ => {
                at += 1;
                continue;
            }
        }
        at += 2;
    }
    text.len()
}

/// The length of the token that `text` starts with.
fn token_length(text: &str) -> usize {
    let word = text.find(|character| !is_word_character(character)).unwrap_or(text.len());
    if matches!(&text[..word], "r" | "br" | "cr")
        && let Some(length) = raw_string_length(&text[word..])
    {
        return word + length;
    }
    let mut characters = text.chars();
    match (characters.next(), characters.next(), characters.next()) {
        _ if word > 0 => word,
        (Some('"'), ..) => quoted_length(text.as_bytes()),
        // Any other apostrophe starts a lifetime or a label.
        (Some('\''), Some('\\'), _) | (Some('\''), _, Some('\'')) => quoted_length(text.as_bytes()),
        _ if PAIRS.iter().any(|pair| text.starts_with(pair)) => 2,
        (first, ..) => first.map_or(0, char::len_utf8),
    }
}

/// The length of a literal that ends with the quote with which it starts.
fn quoted_length(text: &[u8]) -> usize {
    let mut at = 1;
    while at < text.len() {
        if text[at] == text[0] {
            return at + 1;
        }
        at += if text[at] == b'\\' { 2 } else { 1 };
    }
    text.len()
}

/// The length of `#"..."#`, with any number of hashes.
fn raw_string_length(text: &str) -> Option<usize> {
    let hashes = text.len() - text.trim_start_matches('#').len();
    let content = text[hashes..].strip_prefix('"')?;
    let end = format!("\"{}", &text[..hashes]);
    Some(content.find(&end).map_or(text.len(), |length| hashes + 1 + length + end.len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn on_line(text: &str, line: usize) -> Vec<String> {
        let tokens = Tokens::new(text.into());
        tokens.of_line(line).map(|index| tokens.at(index).to_owned()).collect()
    }

    #[test]
    fn comments_and_literals_hide_their_brackets() {
        let text = "a /* ( /* \n */ ) */ r#\"\" (\"# '(' '\\'' \"\\\" (\" &'x é::b // )\nnext";
        assert_eq!(on_line(text, 1), ["a"]);
        assert_eq!(on_line(text, 2), ["r#\"\" (\"#", "'('", "'\\''", "\"\\\" (\"", "&", "'", "x", "é", "::", "b"]);
        assert_eq!(on_line(text, 3), ["next"]);
    }

    #[test]
    fn brackets_know_their_partners_and_parents() {
        let tokens = Tokens::new("{ ( a ) } )".into());
        assert_eq!([0, 1, 2, 3, 5].map(|index| tokens.partner(index)), [Some(4), Some(3), None, Some(1), None]);
        assert_eq!([0, 1, 2, 3].map(|index| tokens.parent(index)), [None, Some(0), Some(1), Some(0)]);
    }
}
