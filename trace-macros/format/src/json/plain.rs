//! A fast path for parsing the most common form of a JSON Lines event: a flat object of unsigned integers, booleans and
//! strings without escapes, with no whitespace.
//!
//! It takes half the time of a full JSON parser. Any other line falls back to the full parser.

use super::scan::Line;
use crate::value::ValueRef;

/// Any number with at most this many digits fits in 64 bits.
const DIGITS: usize = 19;

/// Parses `text` into the empty `line`. Returns `None` if the text is not in the simple form; `line` is then invalid.
pub(super) fn scan(text: &str, line: &mut Line) -> Option<()> {
    let mut rest = text.strip_prefix('{')?;
    loop {
        let (name, after) = quoted(rest)?;
        let key = line.key(name);
        let (value, after) = value(after.strip_prefix(':')?)?;
        line.scalar(key, value);
        match after.strip_prefix(',') {
            Some(next) => rest = next,
            None => return (after == "}").then_some(()),
        }
    }
}

/// Parses the value at the start of `text`, and returns it with the remaining text.
#[inline]
fn value(text: &str) -> Option<(ValueRef<'_>, &str)> {
    match text.as_bytes().first()? {
        b'"' => quoted(text).map(|(value, after)| (ValueRef::Text(value), after)),
        b'0'..=b'9' => number(text).map(|(value, after)| (ValueRef::U64(value), after)),
        b't' => Some((ValueRef::Bool(true), text.strip_prefix("true")?)),
        b'f' => Some((ValueRef::Bool(false), text.strip_prefix("false")?)),
        _ => None,
    }
}

/// Parses the quoted string at the start of `text`, and returns it with the remaining text.
#[inline]
fn quoted(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix('"')?;
    let end = text.bytes().position(|byte| matches!(byte, b'"' | b'\\' | 0..0x20))?;
    (text.as_bytes()[end] == b'"').then(|| (&text[..end], &text[end + 1..]))
}

/// Parses the integer at the start of `text`. A fraction or exponent is left in the remainder, which the caller
/// rejects.
#[inline]
fn number(text: &str) -> Option<(u64, &str)> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    if digits > DIGITS || digits > 1 && text.starts_with('0') {
        return None;
    }
    let (number, after) = text.split_at(digits);
    Some((number.bytes().fold(0, |value, digit| value * 10 + u64::from(digit - b'0')), after))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The parts of a line that end up in the trace.
    fn contents(line: &Line) -> impl PartialEq + std::fmt::Debug {
        let mut context = Vec::new();
        line.context(&mut context);
        let values = (line.values().0.to_vec(), line.values().1.to_vec());
        (line.ts, line.term, line.kind().map(str::to_owned), line.signature().to_vec(), values, context)
    }

    #[test]
    fn plain_lines_are_read_as_the_parser_reads_them() {
        let lines = [
            r#"{"ts":700,"peer":"0","term":0,"task":"1","kind":"peer.start","how":"fresh","src":"raft.rs:1"}"#,
            r#"{"ts":9999999999999999999,"kind":"a","n":0,"flag":true,"other":false,"text":"é","id":"-4","n":"7"}"#,
            r#"{"ts":"x","peer":true,"kind":"","":""}"#,
        ];
        for text in lines {
            let (mut plain, mut parsed) = (Line::default(), Line::default());
            assert_eq!(scan(text, &mut plain), Some(()), "{text}");
            parsed.parse(text).expect("an object");
            assert_eq!(contents(&plain), contents(&parsed), "{text}");
        }
    }

    #[test]
    fn other_lines_fall_back_to_the_parser() {
        let others = [
            "",
            "{}",
            "{",
            r#"{"a":1}x"#,
            r#"{"a":1,}"#,
            r#"{"a":1"#,
            r#"{"a" :1}"#,
            r#"{"a":01}"#,
            r#"{"a":1.5}"#,
            r#"{"a":1e3}"#,
            r#"{"a":-1}"#,
            r#"{"a":10000000000000000000}"#,
            r#"{"a":null}"#,
            r#"{"a":[1]}"#,
            r#"{"a":"\n"}"#,
            "{\"a\":\"\t\"}",
            r#"{"a":truely}"#,
        ];
        for text in others {
            assert_eq!(scan(text, &mut Line::default()), None, "{text}");
        }
    }
}
