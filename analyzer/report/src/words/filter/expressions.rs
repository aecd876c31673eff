//! Parses a filter that is written like a condition of the program, such as `len(rf.log) > 4 && args.Term != rf.term`.
//!
//! The events have a field for each expression. Any other word means what it does in every filter.

use std::collections::BTreeMap;

use super::condition::{Comparison, Condition, Test};
use super::{Word, parse, typed};
use crate::words::field::is_name;

/// The name of the field that holds each expression, by the text of that expression.
pub type Fields = BTreeMap<String, String>;

pub(super) fn words(text: &str, fields: &Fields) -> Result<Vec<Word>, String> {
    let mut words = Vec::new();
    let mut rest = text.trim_start();
    while let Some(first) = typed::split_words(rest).next() {
        let length = if let Some(word) = comparison(rest, fields) {
            let length = word.source.len();
            words.push(word);
            length
        } else if first == "||" {
            return Err("--where has no `||`; separate the values of one field with commas".into());
        } else if first == "&&" {
            first.len()
        } else {
            words.extend(parse::words(first)?);
            first.len()
        };
        rest = rest[length..].trim_start();
    }
    words.sort_by_key(|word| word.condition.cost());
    Ok(words)
}

/// Parses the comparison at the start of `text`.
fn comparison(text: &str, fields: &Fields) -> Option<Word> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let is_negated = unsigned.len() < text.len();
    let (field, rest) = left_side(unsigned, fields)?;
    let (operator, rest) = operator(rest)?;

    let ends_word = |rest: &str| rest.is_empty() || rest.starts_with(char::is_whitespace);
    let (test, rest) = match expression(rest, fields, ends_word) {
        Some((other, rest)) => (test_of_fields(operator, other)?, rest),
        None => {
            let value = typed::split_words(rest).next()?;
            (parse::test(operator, value)?, &rest[value.len()..])
        }
    };
    let source = text[..text.len() - rest.len()].to_owned();
    let condition = Condition::Field(Comparison { field: field.to_owned(), test });
    Some(Word { source, is_negated, condition })
}

/// Returns the field at the start of `text`, and what follows it.
fn left_side<'a>(text: &'a str, fields: &'a Fields) -> Option<(&'a str, &'a str)> {
    if let Some(found) = expression(text, fields, |rest| operator(rest).is_some()) {
        return Some(found);
    }
    // A field that every event may have, such as `term`.
    let end = text.find(|it: char| it.is_whitespace() || "=!<>".contains(it))?;
    let (name, rest) = text.split_at(end);
    is_name(name).then_some((name, rest))
}

/// Returns the field of the longest expression at the start of `text`, and what follows it.
fn expression<'a>(text: &'a str, fields: &'a Fields, may_follow: fn(&str) -> bool) -> Option<(&'a str, &'a str)> {
    let found = fields.iter().filter_map(|(expression, field)| Some((field.as_str(), text.strip_prefix(expression)?)));
    found.filter(|(_, rest)| may_follow(rest)).min_by_key(|(_, rest)| rest.len())
}

/// Returns the operator at the start of `text`, and what follows it, without the spaces around it.
fn operator(text: &str) -> Option<(&'static str, &str)> {
    let trimmed = text.trim_start();
    let operator = typed::OPERATORS.into_iter().find(|it| trimmed.starts_with(it))?;
    Some((operator, trimmed[operator.len()..].trim_start()))
}

/// In other filters, the right side of `==` may also be a text.
fn test_of_fields(operator: &str, other: &str) -> Option<Test> {
    match operator {
        "==" | "=" => Some(Test::SameAs(other.to_owned())),
        "!=" => Some(Test::OtherThan(other.to_owned())),
        _ => parse::test(operator, other),
    }
}

#[cfg(test)]
mod tests {
    use peerscope_detect::facts::Facts;
    use peerscope_trace::testing::trace_from_jsonl;
    use proptest::prelude::*;

    use super::*;
    use crate::words::filter::Query;

    const TRACE: &str = r#"
        {"ts":0,"peer":0,"term":1,"kind":"log","msg":"a==b","args":{"a":1,"b":1,"len_a_":4,"a___1":2,"key":"ab"}}
        {"ts":1,"peer":1,"term":2,"kind":"log","msg":"x","args":{"a":10,"b":2,"len_a_":5,"a___1":11,"key":"a b"}}
        {"ts":2,"peer":1,"term":3,"kind":"log","msg":"x","args":{"a":1}}
    "#;

    fn fields() -> Fields {
        let pairs = [("a", "a"), ("b", "b"), ("len(a)", "len_a_"), ("a + 1", "a___1"), ("key", "key")];
        pairs.map(|(expression, field)| (expression.to_owned(), field.to_owned())).into()
    }

    #[test]
    fn both_sides_of_a_comparison_can_be_expressions() {
        let trace = trace_from_jsonl(TRACE);
        let facts = Facts::new(&trace, &[]);
        for (filter, expected) in [
            ("a==b", &[0][..]),
            ("a != b", &[1]),
            ("-a==b", &[1, 2]),
            ("a=1", &[0, 2]),
            ("len(a) > 4 && peer:1", &[1]),
            ("a<len(a)", &[0]),
            ("a + 1 == 11", &[1]),
            ("b < a + 1 term >= 2", &[1]),
            // These values only begin like an expression.
            ("key==ab", &[0]),
            ("key == \"a b\"", &[1]),
            ("\"a==b\"", &[0]),
        ] {
            let query = Query::parse_with_expressions(filter, &fields()).unwrap();
            let matching = trace.events().filter(|event| query.matches(&facts, event.id()));
            assert_eq!(Vec::from_iter(matching.map(|event| event.id().0)), expected, "{filter}");
        }
        assert!(words("a==1 || b==1", &fields()).unwrap_err().contains("commas"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn no_word_of_a_filter_is_lost(text in r#"(a|len\(a\)|a \+ 1|é|==|!=|<|-|"| |1){0,12}"#) {
            if let Ok(words) = words(&text, &fields()) {
                let letters = |text: &str| text.chars().filter(|it| !it.is_whitespace()).count();
                prop_assert_eq!(words.iter().map(|word| letters(&word.source)).sum::<usize>(), letters(&text));
            }
        }
    }
}
