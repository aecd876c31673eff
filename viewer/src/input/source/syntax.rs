//! Divides Rust and Go source into comments, strings, keywords and so on, for their colors.
//!
//! One lexer serves both languages: a literal that only one of them has cannot appear in valid code of the other. A
//! literal or comment that is never closed runs to the end of the file, so no text is scanned twice.

use logos::{Lexer, Logos};

use crate::data::syntax::Syntax;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Language {
    Rust,
    Go,
}

const RUST_KEYWORDS: &[&str] = &[
    "as", "async", "await", "break", "const", "continue", "crate", "dyn", "else", "enum", "extern", "fn", "for", "if",
    "impl", "in", "let", "loop", "match", "mod", "move", "mut", "pub", "ref", "return", "self", "static", "struct",
    "super", "trait", "type", "unsafe", "use", "where", "while",
];
const RUST_TYPES: &[&str] = &[
    "bool", "char", "f32", "f64", "i8", "i16", "i32", "i64", "i128", "isize", "str", "u8", "u16", "u32", "u64", "u128",
    "usize",
];
#[rustfmt::skip]
const GO_KEYWORDS: &[&str] = &[
    "break", "case", "chan", "const", "continue", "default", "defer", "else", "fallthrough", "for", "func", "go",
    "goto", "if", "import", "interface", "map", "package", "range", "return", "select", "struct", "switch", "type",
    "var",
];
#[rustfmt::skip]
const GO_TYPES: &[&str] = &[
    "any", "bool", "byte", "comparable", "complex64", "complex128", "error", "float32", "float64", "int", "int8",
    "int16", "int32", "int64", "rune", "string", "uint", "uint8", "uint16", "uint32", "uint64", "uintptr",
];

impl Language {
    pub(super) fn of_file(name: &str) -> Option<Language> {
        match name.rsplit_once('.')?.1 {
            "rs" => Some(Language::Rust),
            "go" => Some(Language::Go),
            _ => None,
        }
    }

    /// Returns the syntax of each byte of `text`.
    pub(super) fn classify(self, text: &str) -> Vec<Syntax> {
        let mut all = vec![Syntax::Plain; text.len()];
        let mut lexer = Token::lexer_with_extras(text, self);
        while let Some(token) = lexer.next() {
            let syntax = match token {
                Ok(Token::Comment) => Syntax::Comment,
                Ok(Token::String) => Syntax::String,
                Ok(Token::Number) => Syntax::Constant,
                Ok(Token::Word) => self.word(lexer.slice(), lexer.remainder()),
                // Spaces and punctuation.
                Err(()) => continue,
            };
            all[lexer.span()].fill(syntax);
        }
        all
    }

    /// The syntax of a word that is followed by `rest`.
    fn word(self, word: &str, rest: &str) -> Syntax {
        let (keywords, types, constants): (_, _, &[&str]) = match self {
            Language::Rust => (RUST_KEYWORDS, RUST_TYPES, &["true", "false"]),
            Language::Go => (GO_KEYWORDS, GO_TYPES, &["true", "false", "nil", "iota"]),
        };
        // In Go, a capital letter marks any exported name.
        let is_capitalized = self == Language::Rust && word.starts_with(char::is_uppercase);
        let is_all_capitals = word.len() > 1 && !word.contains(char::is_lowercase);
        let is_macro = rest.starts_with('!') && !rest.starts_with("!=");
        if keywords.contains(&word) {
            Syntax::Keyword
        } else if constants.contains(&word) || is_capitalized && is_all_capitals {
            Syntax::Constant
        } else if types.contains(&word) || is_capitalized {
            Syntax::Type
        } else if rest.starts_with('(') || is_macro {
            Syntax::Function
        } else {
            Syntax::Plain
        }
    }
}

#[derive(Logos)]
#[logos(extras = Language)]
enum Token {
    #[regex(r"//[^\n]*", allow_greedy = true)]
    #[token("/*", block_comment)]
    Comment,
    #[regex(r#"[bc]?"([^"\\]|\\[\x00-\u{10FFFF}])*"?"#)]
    #[regex(r#"[bc]?r#*""#, raw_rust_string)]
    #[regex(r"`[^`]*`?")]
    // A character. A lifetime has no closing quote after its first letter.
    #[regex(r"b?'([^'\\\n]|\\[^\n][0-9a-fA-F{}]*)'")]
    String,
    #[regex(r"[0-9][0-9a-zA-Z_]*(\.[0-9][0-9a-zA-Z_]*)?")]
    Number,
    #[regex(r"[a-zA-Z_\u{80}-\u{10FFFF}][0-9a-zA-Z_\u{80}-\u{10FFFF}]*")]
    Word,
}

/// Extends the token to the end of its comment. Only Rust's comments nest.
fn block_comment(lexer: &mut Lexer<'_, Token>) {
    let rest = lexer.remainder().as_bytes();
    let mut depth = 1;
    let mut length = 0;
    while depth > 0 && length < rest.len() {
        match rest[length..] {
            [b'*', b'/', ..] => {
                depth -= 1;
                length += 2;
            }
            [b'/', b'*', ..] if lexer.extras == Language::Rust => {
                depth += 1;
                length += 2;
            }
            _ => length += 1,
        }
    }
    lexer.bump(length);
}

/// Extends the token to the quote that is followed by as many `#` as the string began with.
fn raw_rust_string(lexer: &mut Lexer<'_, Token>) {
    let end = format!("\"{}", "#".repeat(lexer.slice().matches('#').count()));
    let rest = lexer.remainder();
    lexer.bump(rest.find(&end).map_or(rest.len(), |at| at + end.len()));
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// `text` with each part that is not plain as `Syntax<part>`.
    fn marked(language: Language, text: &str) -> String {
        let mut rest = text;
        let mut marked = String::new();
        for run in language.classify(text).chunk_by(PartialEq::eq) {
            let part;
            (part, rest) = rest.split_at(run.len());
            marked += &if run[0] == Syntax::Plain { part.to_owned() } else { format!("{:?}<{part}>", run[0]) };
        }
        marked
    }

    #[test]
    fn rust() {
        let cases = [
            ("let n: u64 = MAX + 0x1f;", "Keyword<let> n: Type<u64> = Constant<MAX> + Constant<0x1f>;"),
            (
                "Some(a.lock()) != é; info!(1..2.5)",
                "Type<Some>(a.Function<lock>()) != é; Function<info>!(Constant<1>..Constant<2.5>)",
            ),
            ("a /* b /* c */\n\"d */ e // \"f\ng", "a Comment</* b /* c */\n\"d */> e Comment<// \"f>\ng"),
            ("\"a\n// \\\"b\\\\\" c", "String<\"a\n// \\\"b\\\\\"> c"),
            ("r\"\\\" a br##\"\"#\n\"## b", "String<r\"\\\"> a String<br##\"\"#\n\"##> b"),
            (
                r#"'"' a '\'' b'\\' '\u{e9}' 'é'"#,
                r#"String<'"'> a String<'\''> String<b'\\'> String<'\u{e9}'> String<'é'>"#,
            ),
            ("f::<'a,'b>(&'a x, r#a)", "f::<'a,'b>(&'a x, r#a)"),
            ("a \"never closed\nb", "a String<\"never closed\nb>"),
        ];
        for (text, expected) in cases {
            assert_eq!(marked(Language::Rust, text), expected);
        }
    }

    #[test]
    fn go() {
        let cases = [
            ("func (rf *Raft) Kill() error", "Keyword<func> (rf *Raft) Function<Kill>() Type<error>"),
            ("go f(nil); let", "Keyword<go> Function<f>(Constant<nil>); let"),
            ("/* a /* b\n*/ c", "Comment</* a /* b\n*/> c"),
            ("`a\n\"// \\` b '`' c", "String<`a\n\"// \\`> b String<'`'> c"),
        ];
        for (text, expected) in cases {
            assert_eq!(marked(Language::Go, text), expected);
        }
    }

    /// A lexer that recursed or scanned again would overflow its stack, or never finish.
    #[test]
    fn long_repetitions_are_read() {
        for (part, last) in
            [("/*", Syntax::Comment), ("\"\\", Syntax::String), ("r#", Syntax::Plain), ("a", Syntax::Plain)]
        {
            let text = part.repeat(200_000) + " ";
            assert_eq!(Language::Rust.classify(&text).last(), Some(&last), "{part}");
        }
    }

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn a_color_never_changes_inside_a_character(text in "[/*\"'`\\\\#rb1.!( \né\u{1F600}]{0,40}") {
            for language in [Language::Rust, Language::Go] {
                let all = language.classify(&text);
                prop_assert!((1..text.len()).all(|at| all[at] == all[at - 1] || text.is_char_boundary(at)));
            }
        }
    }
}
