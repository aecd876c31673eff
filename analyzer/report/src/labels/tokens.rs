//! Splits Rust source into tokens, and pairs its brackets. It accepts any text, since a trace can name any file.

use std::ops::Range;

use crate::lexer::{self, Kind, Language, is_word_character};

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
        while let Some((kind, first)) = lexer::first(&text[start..], Language::Rust) {
            let piece = PAIRS.into_iter().find(|pair| text[start..].starts_with(pair)).unwrap_or(first);
            if !matches!(kind, Kind::Space | Kind::Comment) {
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
