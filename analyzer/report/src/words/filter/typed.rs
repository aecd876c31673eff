//! Splits the text of a filter into words. Quotes keep a word together, and a comparison may have spaces.

use crate::words::field::is_name;

/// One that begins with another comes first.
pub(super) const OPERATORS: [&str; 7] = ["==", "!=", "<=", ">=", "=", "<", ">"];

/// Returns the parts of each word. Only what looks like a comparison has several, such as `ok == false`.
pub(crate) fn typed_words(text: &str) -> Result<Vec<Vec<&str>>, String> {
    let mut rest = &Vec::from_iter(split_words(text))[..];
    let mut words = Vec::new();
    while !rest.is_empty() {
        let parts;
        (parts, rest) = rest.split_at(length_of_first(rest)?);
        words.push(parts.to_vec());
    }
    Ok(words)
}

/// Returns how many of the typed words form the first one. A comparison may have spaces around its operator.
fn length_of_first(words: &[&str]) -> Result<usize, String> {
    let [first, second, rest @ ..] = words else { return Ok(1) };
    if OPERATORS.contains(second) {
        return Ok(if rest.is_empty() { 2 } else { 3 });
    }
    // `term=` is a useful text, but `ok==` is not.
    if let Some((left, operator, "")) = split_at_operator(first)
        && is_name(without_negation(left))
        && operator != "="
    {
        return Ok(2);
    }
    match split_at_operator(second) {
        Some(("", _, _)) if !is_name(without_negation(first)) => Ok(1),
        Some(("", "<" | ">", number)) if number.parse::<f64>().is_ok() => Err(format!(
            "ambiguous words `{first} {second}`: write `{first}{second}` to compare a field, or `{second}ns` for a time"
        )),
        // A time, such as `>5ms`.
        Some(("", "<" | ">", _)) => Ok(1),
        Some(("", _, right)) if !right.starts_with(['=', '>']) => Ok(2),
        _ => Ok(1),
    }
}

pub(super) fn split_words(text: &str) -> impl Iterator<Item = &str> {
    split(text, char::is_whitespace).filter(|word| !word.is_empty())
}

/// Splits at the separators that are not between a pair of double quotes.
pub(super) fn split(text: &str, is_separator: fn(char) -> bool) -> impl Iterator<Item = &str> {
    let mut quotes_left = text.matches('"').count() / 2 * 2;
    text.split(move |it| {
        quotes_left = quotes_left.saturating_sub(usize::from(it == '"'));
        is_separator(it) && quotes_left.is_multiple_of(2)
    })
}

/// Removes a leading `-`, unless that is a part of a text such as `-1` or `->`.
pub(crate) fn without_negation(word: &str) -> &str {
    match word.strip_prefix('-') {
        Some(rest) if rest.starts_with(|it: char| it.is_alphabetic() || it == '"') => rest,
        _ => word,
    }
}

/// Splits at the first operator outside double quotes.
pub(crate) fn split_at_operator(word: &str) -> Option<(&str, &'static str, &str)> {
    let mut is_quoted = false;
    for (at, letter) in word.char_indices() {
        is_quoted ^= letter == '"';
        let operator = OPERATORS.into_iter().find(|operator| word[at..].starts_with(operator));
        if let Some(operator) = operator
            && !is_quoted
        {
            return Some((&word[..at], operator, &word[at + operator.len()..]));
        }
    }
    None
}
