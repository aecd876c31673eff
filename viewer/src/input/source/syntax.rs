//! Divides Rust and Go source into comments, strings, keywords and so on, for their colors.

use peerscope_report::lexer::{self, Kind, Language};

use crate::data::syntax::Syntax;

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

pub(super) fn language_of(file: &str) -> Option<Language> {
    match file.rsplit_once('.')?.1 {
        "rs" => Some(Language::Rust),
        "go" => Some(Language::Go),
        _ => None,
    }
}

/// Returns the syntax of each byte of `text`.
pub(super) fn classify(language: Language, text: &str) -> Vec<Syntax> {
    let is_number = |text: &str| text.starts_with(|first: char| first.is_ascii_digit());
    let mut all = Vec::with_capacity(text.len());
    let mut previous = "";
    while let Some((kind, token)) = lexer::first(&text[all.len()..], language) {
        let end = all.len() + token.len();
        let is_decimal_point = token == "." && is_number(previous) && is_number(&text[end..]);
        let syntax = match kind {
            Kind::Comment => Syntax::Comment,
            Kind::Quoted => Syntax::String,
            _ if is_number(token) || is_decimal_point => Syntax::Constant,
            Kind::Word => word(language, token, &text[end..]),
            Kind::Space | Kind::Punctuation => Syntax::Plain,
        };
        all.resize(end, syntax);
        previous = token;
    }
    all
}

/// The syntax of a word that is followed by `rest`.
fn word(language: Language, word: &str, rest: &str) -> Syntax {
    let (keywords, types, constants): (_, _, &[&str]) = match language {
        Language::Rust => (RUST_KEYWORDS, RUST_TYPES, &["true", "false"]),
        Language::Go => (GO_KEYWORDS, GO_TYPES, &["true", "false", "nil", "iota"]),
    };
    // In Go, a capital letter marks any exported name.
    let is_capitalized = language == Language::Rust && word.starts_with(char::is_uppercase);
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// `text` with each part that is not plain as `Syntax<part>`.
    fn marked(language: Language, text: &str) -> String {
        let mut rest = text;
        let mut marked = String::new();
        for run in classify(language, text).chunk_by(PartialEq::eq) {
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
            assert_eq!(classify(Language::Rust, &text).last(), Some(&last), "{part}");
        }
    }

    proptest! {
        #![proptest_config(crate::test_support::seeded())]

        #[test]
        fn a_color_never_changes_inside_a_character(text in "[/*\"'`\\\\#rb1.!( \né\u{1F600}]{0,40}") {
            for language in [Language::Rust, Language::Go] {
                let all = classify(language, &text);
                prop_assert!((1..text.len()).all(|at| all[at] == all[at - 1] || text.is_char_boundary(at)));
            }
        }
    }
}
