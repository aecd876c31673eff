//! Reduces source to the code that edits without an effect on behavior leave alone.
//!
//! A print can share a line with other code, or bring lines such as `}` with it. Moving a function changes which
//! declarations follow it. Both would change the text of a line, or the number of its namesakes.

use std::collections::BTreeMap;

use peerscope_report::lexer::Language;

use crate::source::tokens::{self, Token};

/// How the name of a function or macro that logs begins, unless it has "print" in it.
const LOGGING: [&str; 6] = ["log", "debug", "dbg", "trace", "info", "warn"];

pub(super) fn language_of(source: &str) -> Language {
    if source.lines().any(|line| line.starts_with("package ")) { Language::Go } else { Language::Rust }
}

/// By the number of a line, its code within functions, without prints, comments and spaces.
pub(super) fn lines(source: &str, language: Language) -> BTreeMap<usize, String> {
    let tokens = tokens::split(source, language);
    let is_printing = printing(&tokens);
    let is_in_function = in_functions(&tokens);
    let mut lines = BTreeMap::<usize, String>::new();
    for (index, token) in tokens.iter().enumerate() {
        if is_in_function[index] && !is_printing[index] {
            *lines.entry(token.line).or_default() += token.text;
        }
    }
    lines
}

/// The same for one line of a function.
pub(super) fn line(text: &str, language: Language) -> String {
    let tokens = tokens::split(text, language);
    let kept = tokens.iter().zip(printing(&tokens)).filter(|(_, is_printing)| !is_printing);
    kept.map(|(token, _)| token.text).collect()
}

fn text_at<'s>(tokens: &[Token<'s>], index: usize) -> &'s str {
    tokens.get(index).map_or("", |token| token.text)
}

/// For each token, whether it belongs to a function.
fn in_functions(tokens: &[Token<'_>]) -> Vec<bool> {
    let mut is_inside = vec![false; tokens.len()];
    for (start, token) in tokens.iter().enumerate() {
        if matches!(token.text, "fn" | "func")
            && !is_inside[start]
            && let Some(body) = block_after(tokens, start)
        {
            is_inside[start..=tokens[body].end].fill(true);
        }
    }
    is_inside
}

/// The brace that opens the block of the function, `if` or `for` at `keyword`.
fn block_after(tokens: &[Token<'_>], keyword: usize) -> Option<usize> {
    // It bounds the time for source that never opens a block.
    const MAX_TOKENS: usize = 200;
    let mut index = keyword + 1;
    for _ in 0..MAX_TOKENS {
        let token = tokens.get(index)?;
        let is_type = matches!(tokens[index - 1].text, "interface" | "struct");
        match token.text {
            "{" if !is_type => return Some(index),
            "}" | ")" => return None,
            // The declaration of a trait's method. The head of Go's `if` and `for` can have a semicolon.
            ";" if tokens[keyword].text == "fn" => return None,
            _ => index = token.end + 1,
        }
    }
    None
}

/// For each token, whether it belongs to a statement that only prints.
fn printing(tokens: &[Token<'_>]) -> Vec<bool> {
    let mut is_printing = vec![false; tokens.len()];
    // From the end, so that the statements of a block are known before the block itself.
    for start in (0..tokens.len()).rev().filter(|start| begins_statement(tokens, *start)) {
        let end = match tokens[start].text {
            "if" | "for" => end_of_printing_block(tokens, start, &is_printing),
            _ => end_of_print(tokens, start),
        };
        if let Some(end) = end {
            let has_semicolon = text_at(tokens, end + 1) == ";";
            is_printing[start..=end + usize::from(has_semicolon)].fill(true);
        }
    }
    is_printing
}

fn begins_statement(tokens: &[Token<'_>], index: usize) -> bool {
    let Some(previous) = index.checked_sub(1).map(|index| tokens[index]) else { return true };
    previous.line < tokens[index].line || matches!(previous.text, ";" | "{" | "}")
}

fn end_of_printing_block(tokens: &[Token<'_>], keyword: usize, is_printing: &[bool]) -> Option<usize> {
    let open = block_after(tokens, keyword)?;
    let close = tokens[open].end;
    let only_prints = close > open + 1 && !is_printing[open + 1..close].contains(&false);
    (only_prints && text_at(tokens, close + 1) != "else").then_some(close)
}

/// The closing parenthesis, if a call such as `log.Printf(…)` or `log::info!(…)` begins at `start`.
fn end_of_print(tokens: &[Token<'_>], start: usize) -> Option<usize> {
    let mut name = start;
    loop {
        match [1, 2].map(|ahead| text_at(tokens, name + ahead)) {
            [".", _] => name += 2,
            [":", ":"] => name += 3,
            _ => break,
        }
    }
    let is_macro = text_at(tokens, name + 1) == "!";
    let open = name + 1 + usize::from(is_macro);
    let name = text_at(tokens, name).to_lowercase();
    let prints = name.contains("print") && !name.starts_with("sprint");
    // Go's `t.Error` fails the test.
    let logs = LOGGING.iter().any(|start| name.starts_with(start)) || is_macro && name == "error";
    let close = tokens.get(open).filter(|token| token.text == "(")?.end;
    (close > open && (prints || logs)).then_some(close)
}
