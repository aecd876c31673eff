//! Parses the words of a filter. A word that has no other meaning is text, as `S0->S1` and `-1` are.

use std::cmp::Ordering::{Equal, Greater, Less};
use std::ops::RangeInclusive;

use super::Word;
use super::condition::{Comparison, Condition, KEYS, Test};
use super::typed::{OPERATORS, split, typed_words, without_negation};
use crate::report::duration;
use crate::words::field::{Scalar, is_name};

pub(super) fn words(text: &str) -> Result<Vec<Word>, String> {
    let mut words = Vec::new();
    for parts in typed_words(text)? {
        let joined = parts.concat();
        if comparison(without_negation(&joined)).is_some() {
            words.push(word(&joined)?);
        } else {
            for part in parts {
                words.push(word(part)?);
            }
        }
    }
    words.sort_by_key(|word| word.condition.cost());
    Ok(words)
}

fn word(source: &str) -> Result<Word, String> {
    let unsigned = without_negation(source);
    Ok(Word { source: source.into(), is_negated: unsigned.len() < source.len(), condition: condition(unsigned)? })
}

fn quoted(text: &str) -> Option<&str> {
    text.strip_prefix('"')?.strip_suffix('"').filter(|inside| !inside.contains('"'))
}

fn list(text: &str) -> impl Iterator<Item = &str> {
    let items = split(text, |it| it == ',').filter(move |item| !item.is_empty() || text.is_empty());
    items.map(|item| quoted(item).unwrap_or(item))
}

fn condition(word: &str) -> Result<Condition, String> {
    let lower = word.to_lowercase();
    if let Some(phrase) = quoted(&lower) {
        return Ok(Condition::Text(phrase.into()));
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
    Ok(comparison(word).map_or(Condition::Text(lower), Condition::Field))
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

fn comparison(word: &str) -> Option<Comparison> {
    let (field, rest) = word.split_at(word.find(['=', '!', '<', '>'])?);
    let operator = OPERATORS.into_iter().find(|it| rest.starts_with(it))?;
    let value = &rest[operator.len()..];
    if !is_name(field) || value.is_empty() {
        return None;
    }
    Some(Comparison { field: field.into(), test: test(operator, value)? })
}

pub(super) fn test(operator: &str, value: &str) -> Option<Test> {
    let values = || list(value).map(|it| Scalar::of_text(it.to_owned())).collect();
    let other_field = is_name(value).then(|| value.to_owned());
    let ordered = |by| match duration::parse(value).map_or_else(|| Scalar::of_text(value.to_owned()), Scalar::Natural) {
        number if number.number().is_some() => Some(Test::Number(by, number)),
        _ => other_field.clone().map(|name| Test::Field(by, name)),
    };
    let test = match operator {
        "<" => ordered([Less, Less])?,
        "<=" => ordered([Less, Equal])?,
        ">" => ordered([Greater, Greater])?,
        ">=" => ordered([Greater, Equal])?,
        "!=" => Test::NoneOf(values(), other_field),
        _ => Test::AnyOf(values(), other_field),
    };
    Some(test)
}
