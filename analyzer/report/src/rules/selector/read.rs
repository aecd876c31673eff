//! Reads the filter of a rule: finds its comparisons, and refuses what only looks like a comparison.

use super::{Comparison, Operator, Selector};
use crate::words::field::is_name;
use crate::words::filter::{Query, split_at_operator, typed_words, without_negation};

impl Selector {
    /// The error names the word and a remedy.
    pub(in crate::rules) fn parse(text: &str) -> Result<Selector, String> {
        let mut plain = Vec::new();
        let mut comparisons = Vec::new();
        for parts in typed_words(text)? {
            match comparison(&parts)? {
                Some(comparison) => comparisons.push(comparison),
                None => plain.extend(parts),
            }
        }
        let connective = plain.iter().find(|word: &&&str| matches!(**word, "&&" | "||"));
        if let Some(word) = connective
            && !comparisons.is_empty()
        {
            return Err(format!("invalid word `{word}`: {CONNECTIVES}"));
        }
        Ok(Selector { all: Query::parse(text)?, plain: Query::parse(&plain.join(" "))?, comparisons })
    }
}

const CONNECTIVES: &str = "an event must match all words, so separate comparisons with a space; for alternatives, \
                           write `method==Put,Get` or one rule for each";

/// Returns `None` for a word with another meaning.
fn comparison(parts: &[&str]) -> Result<Option<Comparison>, String> {
    let typed = parts.join(" ");
    let joined = parts.concat();
    let word = without_negation(&joined);
    let is_spaced = parts.len() > 1;
    let Some((left, operator, right)) = split_at_operator(word) else {
        return if is_spaced { Err(refusal(&typed)) } else { Ok(None) };
    };
    let query = Query::parse(word)?;
    if query.has_text() || !is_name(left) {
        let is_misleading = is_spaced || query.has_text() && looks_like_comparison(left, operator, right);
        return if is_misleading { Err(refusal(&typed)) } else { Ok(None) };
    }
    let is_quoted = right.starts_with('"') && right.ends_with('"');
    if !is_quoted && has_second_comparison(right) {
        return Err(format!("invalid comparison `{typed}`: {CONNECTIVES}"));
    }
    // `x===1` and `x=<1`, but not `err==<nil>`.
    let is_bracketed = right.starts_with('<') && right.ends_with('>');
    if right.starts_with(['=', '<', '>']) && !is_bracketed {
        return Err(refusal(&typed));
    }
    let has_hyphen = left.contains('-') || operator.starts_with(['<', '>']) && is_name(right) && right.contains('-');
    let as_text = if is_spaced || has_hyphen {
        let quoted = |part: &&str| format!("\"{}\" ", without_negation(part).trim_matches('"'));
        Some(Query::parse(&String::from_iter(parts.iter().map(quoted)))?)
    } else {
        None
    };
    Ok(Some(Comparison {
        query,
        is_negated: word.len() < joined.len(),
        field: left.to_owned(),
        operator: match operator {
            "=" | "==" => Operator::Equal,
            "!=" => Operator::Unequal,
            _ => Operator::Order,
        },
        other_field: is_name(right).then(|| right.to_owned()),
        as_text,
    }))
}

fn refusal(typed: &str) -> String {
    format!(
        "invalid comparison `{typed}`: expected a field, an operator and a value, as in `ok==false`, `index>7` or \
         `msg_term<term`; to match it as text, put it in double quotes"
    )
}

/// Whether the author of a word that is text has probably meant a comparison.
fn looks_like_comparison(left: &str, operator: &str, right: &str) -> bool {
    if left.is_empty() {
        // A banner such as `===` is text, but a lone operator has lost an operand.
        return right.is_empty();
    }
    let is_arrow = operator == ">" && left.ends_with('-') || operator == "<" && right.starts_with('-');
    let is_generic = operator == "<" && right.find('>').is_some_and(|at| at > 0);
    if is_arrow || is_generic {
        return false;
    }
    if operator == "=" {
        // `log[3]=x` is one, but `term=`, `[term=3]` and `/get?key=x` are parts of a message.
        let is_expression = left.starts_with(char::is_alphanumeric)
            && left.chars().all(|it| it.is_alphanumeric() || "_.-+*[]()".contains(it));
        return is_expression && !right.is_empty();
    }
    operator.len() == 2 || !right.is_empty()
}

/// Whether the value of a comparison continues with another, as in `a==1&&b==2` or `a==1,b==2`.
fn has_second_comparison(value: &str) -> bool {
    // The `==` at the end of Base64 has nothing after it.
    let is_comparison =
        |item| split_at_operator(item).is_some_and(|it| is_name(it.0) && it.1 == "==" && !it.2.is_empty());
    value.contains("&&") || value.contains("||") || value.split(',').any(is_comparison)
}
