//! Parses the words of a filter. A word that has no other meaning is text, as `S0->S1` and `-1` are.

use std::cmp::Ordering::{Equal, Greater, Less};
use std::ops::RangeInclusive;

use super::Word;
use super::condition::{Comparison, Condition, KEYS, Test};
use crate::report::duration;
use crate::words::field::{Scalar, is_name};

/// One that begins with another comes first.
pub(super) const OPERATORS: [&str; 7] = ["==", "!=", "<=", ">=", "=", "<", ">"];

/// With `is_strict`, comparisons do not also match as text.
pub(super) fn words(text: &str, is_strict: bool) -> Result<Vec<Word>, String> {
    let mut words = Vec::new();
    for source in split_words(text) {
        let negated =
            source.strip_prefix('-').filter(|rest| rest.starts_with(|it: char| it.is_alphabetic() || it == '"'));
        let condition = condition(negated.unwrap_or(source), is_strict)?;
        words.push(Word { source: source.into(), is_negated: negated.is_some(), condition });
    }
    words.sort_by_key(|word| word.condition.cost());
    Ok(words)
}

pub(crate) fn split_words(text: &str) -> impl Iterator<Item = &str> {
    split(text, char::is_whitespace).filter(|word| !word.is_empty())
}

/// Splits at the separators that are not between a pair of double quotes.
fn split(text: &str, is_separator: fn(char) -> bool) -> impl Iterator<Item = &str> {
    let mut quotes_left = text.matches('"').count() / 2 * 2;
    text.split(move |it| {
        quotes_left = quotes_left.saturating_sub(usize::from(it == '"'));
        is_separator(it) && quotes_left.is_multiple_of(2)
    })
}

fn quoted(text: &str) -> Option<&str> {
    text.strip_prefix('"')?.strip_suffix('"').filter(|inside| !inside.contains('"'))
}

fn list(text: &str) -> impl Iterator<Item = &str> {
    let items = split(text, |it| it == ',').filter(move |item| !item.is_empty() || text.is_empty());
    items.map(|item| quoted(item).unwrap_or(item))
}

fn condition(word: &str, is_strict: bool) -> Result<Condition, String> {
    let lower = word.to_lowercase();
    if let Some(phrase) = quoted(&lower) {
        return Ok(Condition::Text(phrase.into(), None));
    }
    if let Some(time) = word.strip_prefix(['>', '<']) {
        let ns = time.parse().ok().or_else(|| duration::parse(time));
        let ns = ns.ok_or_else(|| format!("invalid time filter `{word}`: expected a time, as in >5ms or <300us"))?;
        return Ok(Condition::Lasts(if word.starts_with('>') { Greater } else { Less }, ns));
    }
    if let Some(terms) = lower.strip_prefix("term:") {
        return list(terms).map(range).collect::<Option<_>>().map(Condition::Term).ok_or_else(|| {
            format!("invalid term filter `{word}`: expected a number or a rising range, as in term:3 or term:3..5")
        });
    }
    if let Some((name, values)) = lower.split_once(':')
        && let Some((_, key)) = KEYS.iter().find(|(known, _)| *known == name)
    {
        return Ok(Condition::Key(*key, list(values).map(str::to_owned).collect()));
    }
    Ok(match comparison(word) {
        Some((_, comparison)) if is_strict => Condition::Field(comparison, None),
        Some(("=", comparison)) => Condition::Text(lower, Some(comparison)),
        Some((_, comparison)) => Condition::Field(comparison, Some(lower)),
        None => Condition::Text(lower, None),
    })
}

/// Parses `3`, `3..5`, `3-5`, `3..` or `..5`. Both ends are included.
fn range(text: &str) -> Option<RangeInclusive<u64>> {
    let bound = |text: &str, default| if text.is_empty() { Some(default) } else { text.parse().ok() };
    let range = match text.split_once("..=").or_else(|| text.split_once("..")) {
        Some((first, last)) => bound(first, 0)?..=bound(last, u64::MAX)?,
        None => {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            first.parse().ok()?..=last.parse().ok()?
        }
    };
    (!range.is_empty()).then_some(range)
}

/// Also returns the operator.
fn comparison(word: &str) -> Option<(&'static str, Comparison)> {
    let (field, rest) = word.split_at(word.find(['=', '!', '<', '>'])?);
    let operator = OPERATORS.into_iter().find(|it| rest.starts_with(it))?;
    let value = &rest[operator.len()..];
    if !is_name(field) || value.is_empty() {
        return None;
    }
    Some((operator, Comparison { field: field.into(), test: test(operator, value)? }))
}

pub(super) fn test(operator: &str, value: &str) -> Option<Test> {
    let values = || list(value).map(|it| Scalar::of_text(it.to_owned())).collect();
    let ordered = |by| match duration::parse(value).map_or_else(|| Scalar::of_text(value.to_owned()), Scalar::Natural) {
        number if number.number().is_some() => Some(Test::Number(by, number)),
        _ => is_name(value).then(|| Test::Field(by, value.into())),
    };
    let test = match operator {
        "<" => ordered([Less, Less])?,
        "<=" => ordered([Less, Equal])?,
        ">" => ordered([Greater, Greater])?,
        ">=" => ordered([Greater, Equal])?,
        "!=" => Test::NoneOf(values()),
        _ => Test::AnyOf(values()),
    };
    Some(test)
}
