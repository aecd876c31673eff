//! Finds the declarations of a source file that belong to tests, and not to the program that is tested.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use peerscope_report::lexer::Language;

use super::source::tokens::{self, Token};
use super::source::{Sources, split};

/// The lines of a file that are test code.
#[derive(Debug, Default)]
pub struct TestCode(pub(super) Vec<RangeInclusive<usize>>);

const WHOLE_FILE: RangeInclusive<usize> = 1..=usize::MAX;

impl TestCode {
    pub fn of(file: &str, sources: Sources<'_>) -> TestCode {
        let is_rust = file.ends_with(".rs");
        let is_named_test = file.split('/').any(|part| matches!(part, "tests" | "tests.rs" | "test.rs"));
        if file.ends_with("_test.go") || is_rust && is_named_test {
            return TestCode(vec![WHOLE_FILE]);
        }
        match sources(file) {
            Some(text) if is_rust => TestCode(rust_items(&tokens::split(&text, Language::Rust))),
            Some(text) if text.contains("testing.") => TestCode(go_helpers(&tokens::split(&text, Language::Go))),
            _ => TestCode::default(),
        }
    }

    pub fn contains(&self, line: usize) -> bool {
        let next = self.0.partition_point(|lines| *lines.end() < line);
        self.0.get(next).is_some_and(|lines| lines.contains(&line))
    }

    pub(super) fn is_whole_file(&self) -> bool {
        self.0 == [WHOLE_FILE]
    }
}

/// Whether "file:line" is test code.
pub fn is_test_code(at: &str, sources: Sources<'_>) -> bool {
    split(at).is_some_and(|(file, line)| TestCode::of(file, sources).contains(line))
}

/// Returns the index of each token from `start` on, without those inside brackets that open there.
fn siblings(tokens: &[Token<'_>], start: usize) -> impl Iterator<Item = usize> {
    std::iter::successors(Some(start), |at| Some(tokens.get(*at)?.end + 1)).take_while(|at| *at < tokens.len())
}

/// Returns the lines of the items that are tests, or are compiled only for them.
fn rust_items(tokens: &[Token<'_>]) -> Vec<RangeInclusive<usize>> {
    let text = |at: usize| tokens.get(at).map_or("", |token| token.text);
    let marks_test = |at: usize| text(at) == "[" && tokens.get(at + 1..tokens[at].end).is_some_and(is_test_attribute);
    if siblings(tokens, 0).any(|at| text(at) == "#" && text(at + 1) == "!" && marks_test(at + 2)) {
        return vec![WHOLE_FILE];
    }
    let mut items = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        if text(at) == "#" && marks_test(at + 1) {
            // A comma ends a field or a variant, but can be part of the generics of an item.
            let mut is_item = false;
            let last = siblings(tokens, at).find(|at| {
                is_item |= matches!(text(*at), "fn" | "impl" | "struct" | "enum" | "trait" | "type" | "static");
                matches!(text(*at), ";" | "{" | "}" | ")") || text(*at) == "," && !is_item
            });
            let end = last.map_or(tokens.len() - 1, |last| tokens[last].end);
            items.push(tokens[at].line..=tokens[end].line);
            at = end;
        }
        at += 1;
    }
    items
}

/// Whether the inside of an attribute is like `tokio::test`, or a `cfg` that is false outside tests.
fn is_test_attribute(tokens: &[Token<'_>]) -> bool {
    let words = || tokens.iter().map(|token| token.text);
    if words().next() != Some("cfg") {
        return words().take_while(|word| !matches!(*word, "(" | "=")).last().is_some_and(|it| it.ends_with("test"));
    }
    let mut skipped_until = 0;
    tokens.windows(2).any(|pair| {
        if matches!(pair[0].text, "not" | "any") {
            skipped_until = skipped_until.max(pair[1].end);
        }
        pair[0].text == "test" && pair[0].end > skipped_until
    })
}

/// Returns the lines of the Go declarations that use a `testing.T`, and of the methods of such types.
fn go_helpers(tokens: &[Token<'_>]) -> Vec<RangeInclusive<usize>> {
    let begins = |at: &usize| {
        matches!(tokens[*at].text, "func" | "type" | "var" | "const")
            && *at > 0
            && tokens[at - 1].line < tokens[*at].line
    };
    let starts = Vec::from_iter(siblings(tokens, 0).filter(begins).chain([tokens.len()]));
    let declarations = || starts.windows(2).map(|pair| &tokens[pair[0]..pair[1]]).filter(|it| it.len() > 1);
    let uses_testing = |declaration: &[Token<'_>]| {
        declaration
            .windows(3)
            .any(|it| matches!([it[0].text, it[1].text, it[2].text], ["testing", ".", "T" | "TB" | "B" | "F"]))
    };
    let types = declarations().filter(|it| it[0].text == "type" && uses_testing(it));
    let types = BTreeSet::from_iter(types.map(|it| it[1].text));
    let is_method = |declaration: &[Token<'_>]| {
        let mut receiver = declaration[2..].iter().take_while(|token| token.text != ")");
        declaration[1].text == "(" && receiver.any(|token| types.contains(token.text))
    };
    declarations().filter(|it| uses_testing(it) || is_method(it)).map(|it| it[0].line..=it[it.len() - 1].line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines that are test code must be those that end with `// T`.
    fn check(file: &str, text: &str) {
        let code = TestCode::of(file, &|_| Some(text.into()));
        for (line, number) in text.lines().zip(1..) {
            assert_eq!(code.contains(number), line.ends_with("// T"), "{line}");
        }
    }

    #[test]
    fn only_the_helpers_of_a_go_file_are_test_code() {
        let text = r#"package a
            import "testing"
            const Env = "testing.T" // testing.T
            func Take() { if testing.Testing() { print(`}`, '{') } }
            type config struct { t *testing.T } // T
            func (cfg *config) one() { // T
                var n int // T
            } // T
            func (s *Stock) one() {}"#;
        check("a.go", text);
    }

    #[test]
    fn a_rust_program_continues_after_its_tests() {
        let text = r##"const TEXT: &str = r#"" #[test] "#; /* /* */ #[test] */
            #[cfg(all(not(loom), test))] // T
            mod checks { fn f<'a>(_: &'a str) -> char { '}' } } // T
            #[cfg(any(test, unix))]
            struct A {
                #[cfg(test)] count: u8, // T
                size: u8,
            }
            #[tokio::test(start_paused = true)] // T
            async fn f() -> Result<(), E> { // T
            } // T
            #[cfg(not(test))]
            fn take() {}"##;
        check("src/a.rs", text);
        check("src/a.rs", "#![cfg(test)] // T\nfn f() {} // T");
    }

    proptest::proptest! {
        #![proptest_config(peerscope_test_support::seeded())]
        #[test]
        fn any_text_gives_ordered_lines(text in r##"(#\[test\]|testing\.T|func |type |cfg|[\[\](){}#!"'`\\/*;,ré\n]){0,60}"##) {
            for file in ["a.rs", "a.go"] {
                let code = TestCode::of(file, &|_| Some(text.clone()));
                assert!(code.0.iter().flat_map(|lines| [lines.start(), lines.end()]).is_sorted());
            }
        }
    }
}
