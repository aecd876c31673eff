//! Splits Go and Rust source into tokens, and matches its brackets. Source that does not compile gives some result too.

use peerscope_report::lexer::{self, Kind, Language};

/// A word, a literal, or one character of punctuation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Token<'s> {
    pub(crate) text: &'s str,
    /// The line on which it ends, from 1.
    pub(crate) line: usize,
    /// The index of the matching bracket if it opens one, and otherwise its own.
    pub(crate) end: usize,
}

/// Returns the tokens of `source`, without comments.
pub(crate) fn split(source: &str, language: Language) -> Vec<Token<'_>> {
    let mut tokens = Vec::<Token<'_>>::new();
    let mut open = Vec::new();
    let mut line = 1;
    let mut rest = source;
    while let Some((kind, text)) = lexer::first(rest, language) {
        rest = &rest[text.len()..];
        line += text.bytes().filter(|byte| *byte == b'\n').count();
        if matches!(kind, Kind::Space | Kind::Comment) {
            continue;
        }
        let index = tokens.len();
        tokens.push(Token { text, line, end: index });
        if matches!(text, "(" | "[" | "{") {
            open.push(index);
        } else if matches!(text, ")" | "]" | "}")
            && let Some(start) = open.pop()
        {
            tokens[start].end = index;
        }
    }
    tokens
}
