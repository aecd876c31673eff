//! Splits Go and Rust source into tokens, and matches its brackets. Source that does not compile gives some result too.

/// A word, a literal, or one character of punctuation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Token<'s> {
    pub(crate) text: &'s str,
    /// The line on which it ends, from 1.
    pub(crate) line: usize,
    /// The index of the matching bracket if it opens one, and otherwise its own.
    pub(crate) end: usize,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Language {
    Go,
    Rust,
}

/// Returns the tokens of `source`, without comments.
pub(crate) fn split(source: &str, language: Language) -> Vec<Token<'_>> {
    let mut tokens = Vec::<Token<'_>>::new();
    let mut open = Vec::new();
    let mut line = 1;
    let mut rest = source;
    while let Some(first) = rest.chars().next() {
        let text;
        (text, rest) = rest.split_at(length(rest, first, language).unwrap_or(rest.len()));
        line += text.bytes().filter(|byte| *byte == b'\n').count();
        if first.is_whitespace() || text.starts_with("//") || text.starts_with("/*") {
            continue;
        }
        let index = tokens.len();
        tokens.push(Token { text, line, end: index });
        if matches!(first, '(' | '[' | '{') {
            open.push(index);
        } else if matches!(first, ')' | ']' | '}')
            && let Some(start) = open.pop()
        {
            tokens[start].end = index;
        }
    }
    tokens
}

/// Returns the length of the token or comment at the start of `text`, or `None` if it does not end.
fn length(text: &str, first: char, language: Language) -> Option<usize> {
    let is_word = |c: char| c.is_alphanumeric() || c == '_';
    let through = |start: usize, end: &str| Some(start + text[start..].find(end)? + end.len());
    match first {
        '/' if text.starts_with("//") => text.find('\n'),
        '/' if text.starts_with("/*") && language == Language::Rust => nested_comment(text),
        '/' if text.starts_with("/*") => through(2, "*/"),
        '`' => through(1, "`"),
        '"' => quoted(text, first),
        // Otherwise it begins a lifetime.
        '\'' if text.starts_with("'\\") || text.chars().nth(2) == Some('\'') => quoted(text, first),
        _ if is_word(first) => {
            let word = text.find(|c| !is_word(c))?;
            let quote = word + text[word..].find(|c| c != '#')?;
            let is_raw = language == Language::Rust && matches!(&text[..word], "r" | "br" | "cr");
            if is_raw && text[quote..].starts_with('"') {
                through(quote + 1, &format!("\"{}", &text[word..quote]))
            } else {
                Some(word)
            }
        }
        _ => Some(first.len_utf8()),
    }
}

fn quoted(text: &str, quote: char) -> Option<usize> {
    let mut characters = text.char_indices().skip(1);
    loop {
        match characters.next()? {
            (_, '\\') => _ = characters.next(),
            (at, character) if character == quote => return Some(at + 1),
            _ => {}
        }
    }
}

fn nested_comment(text: &str) -> Option<usize> {
    let mut depth = 1;
    let mut at = 2;
    while depth > 0 {
        let change = match text.as_bytes().get(at..at + 2)? {
            b"/*" => 1,
            b"*/" => -1,
            _ => 0,
        };
        depth += change;
        at += if change == 0 { 1 } else { 2 };
    }
    Some(at)
}
