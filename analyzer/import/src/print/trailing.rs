//! Parses the `key=value` pairs that follow the message of a line for a console.

use super::Fields;
use super::fields::text;
use super::structured::token;
use crate::rules::scalar;

/// The pairs that end `line`.
pub(super) fn fields(line: &str) -> Fields {
    split(line).1
}

/// Splits `line` into the pairs that end it, and the text that they do not repeat.
pub(super) fn split(line: &str) -> (&str, Fields) {
    let mut fields = Fields::new();
    let mut text_end = 0;
    let mut start = 0;
    for end in word_ends(line) {
        let word = &line[start..end];
        match pair(word) {
            Some((name, value)) => {
                let hides_earlier_value = fields.insert(name, scalar(value)).is_some();
                if hides_earlier_value {
                    text_end = start;
                }
            }
            // The body of a struct's `Debug` output.
            None if word.starts_with('{') => text_end = end,
            None => {
                fields.clear();
                text_end = end;
            }
        }
        start = end + 1;
    }
    (line[..text_end].trim_end(), fields)
}

fn pair(word: &str) -> Option<(String, &str)> {
    let (name, rest) = token(word, |c| c == '=')?;
    // A comma shows that the pair was formatted into the message.
    let value = rest.strip_prefix('=').filter(|value| !value.ends_with(','))?;
    if name.starts_with('"') {
        return Some((text(&scalar(name)), value));
    }
    // slog calls a value without a key `!BADKEY`.
    let bare = name.strip_prefix('!').unwrap_or(name);
    let is_name =
        !bare.is_empty() && !bare.starts_with('-') && bare.chars().all(|c| c.is_alphanumeric() || "_.-".contains(c));
    is_name.then(|| (name.to_owned(), value))
}

/// Where the words of `line` end. Quotes and brackets keep a word together, unless they are never closed, as in `:(`.
fn word_ends(line: &str) -> Vec<usize> {
    let mut ends = Vec::new();
    // For each open bracket, how many words ended before it.
    let mut open = Vec::new();
    let mut has_closing_quote = true;
    let mut at = 0;
    while let Some(byte) = line.as_bytes().get(at) {
        match byte {
            b' ' => ends.push(at),
            b'(' | b'[' | b'{' => open.push(ends.len()),
            b')' | b']' | b'}' => ends.truncate(open.pop().unwrap_or(ends.len())),
            // The mark for inches, as in `5" disk`.
            b'"' if line[..at].ends_with(|c: char| c.is_ascii_digit()) => {}
            b'"' if has_closing_quote => match token(&line[at..], |_| true) {
                Some((quoted, _)) => at += quoted.len() - 1,
                None => has_closing_quote = false,
            },
            _ => {}
        }
        at += 1;
    }
    ends.push(line.len());
    ends
}
