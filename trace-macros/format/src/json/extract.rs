//! The fallback of the JSON Lines reader for a line that is not a plain JSON object.
//!
//! It finds an event that is embedded in other output, such as after a log prefix, or that was printed as a Python or
//! JavaScript literal. It also distinguishes a damaged event from unrelated program output.

use serde::de::IgnoredAny;

use super::scan::{Fields, Line};
use super::spelling::{self, same};
use super::{header, normalize};

/// The number of opening braces tried per line, which keeps the cost linear.
const MAX_ATTEMPTS: usize = 4;

/// What a line turned out to contain.
pub(super) enum Found {
    /// An event or a header, now in the [`Line`].
    Event,
    /// Other output of the program.
    Output,
    /// Part of an event, or several.
    Damage,
}

pub(super) fn find(text: &str, line: &mut Line) -> Found {
    let mut skip = 0;
    for (start, _) in text.match_indices('{').take(MAX_ATTEMPTS) {
        if start < skip {
            continue;
        }
        if has_event_key(&text[skip..start]) {
            return Found::Damage;
        }
        let strict = split_object(&text[start..]);
        let translated = strict.is_none().then(|| from_literal(&text[start..]));
        let Some((object, rest)) = strict.or_else(|| split_object(translated.as_ref()?)) else { continue };
        if line.scan(object).is_err() {
            continue;
        }
        if line.kind().is_some() && line.ts.is_some() || is_ours(&mut line.to_fields()) {
            let prefix = &text[skip..start];
            let follows_torn_event = prefix == "{" || prefix.starts_with("{\"") || prefix.contains('\0');
            let has_other_event = follows_torn_event || has_event_key(rest) || is_tail(rest) || rest.contains('\0');
            return if has_other_event { Found::Damage } else { Found::Event };
        }
        if translated.is_none() && line.ts.is_none() {
            skip = start + object.len();
        }
    }
    let rest = text[skip..].trim_start();
    let is_fragment = skip == 0 && (rest.starts_with("{\"") || is_tail(rest));
    if is_fragment || rest.contains('\0') || has_event_key(rest) { Found::Damage } else { Found::Output }
}

/// Whether the object is a header, or an event of a kind in the vocabulary.
pub(super) fn is_ours(fields: &mut Fields) -> bool {
    header::is_header(fields) || normalize::kind_name(fields).is_some_and(|name| spelling::kind(&name).is_some())
}

/// Whether an object without a kind is other output, such as a structured log line, rather than a broken event.
pub(super) fn is_output(fields: &Fields) -> bool {
    let has = |keys: &[&str]| fields.iter().any(|(name, _)| keys.iter().any(|key| same(key, name)));
    !has(&["kind"]) && (!has(&["ts", "peer", "task", "client"]) || has(&["level"]) && has(&["msg", "message"]))
}

fn has_event_key(text: &str) -> bool {
    ["\"kind\":", "\"Kind\":", "'kind':", "\\\"kind\\\":", " kind: '", "\"ts\":"].iter().any(|key| text.contains(key))
}

/// Whether `text` is the end of an object whose beginning is missing, such as `dex":2}`.
fn is_tail(text: &str) -> bool {
    let closes_more_than_it_opens = text.matches('}').count() > text.matches('{').count();
    text.ends_with('}') && text.contains('"') && closes_more_than_it_opens
}

/// The JSON value at the start of `text`, and the rest.
fn split_object(text: &str) -> Option<(&str, &str)> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<IgnoredAny>();
    values.next()?.ok().map(|_| text.split_at(values.byte_offset()))
}

/// Translates plain data to JSON from the forms that Python's `print` and JavaScript's `console.log` write.
fn from_literal(mut text: &str) -> String {
    const ESCAPES: [(&str, &str); 5] =
        [("\\\\", "\\\\"), ("\\\"", "\\\""), ("\\'", "'"), ("\\x", "\\u00"), ("\"", "\\\"")];
    let (mut json, mut quote) = (String::new(), None);
    while let Some(next) = text.chars().next() {
        let mut token = &text[..next.len_utf8()];
        if quote.map_or(matches!(next, '\'' | '"'), |quote| quote == next) {
            quote = quote.xor(Some(next));
            json.push('"');
        } else if quote.is_some() {
            let (from, to) = ESCAPES.into_iter().find(|(from, _)| text.starts_with(from)).unwrap_or((token, token));
            token = from;
            json.push_str(to);
        } else {
            let word = text.bytes().take_while(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte)).count();
            token = &text[..word.max(token.len())];
            let rest = &text[token.len()..];
            match token {
                _ if word > 0 && rest.starts_with(':') => json.extend(["\"", token, "\""]),
                "NaN" | "Infinity" | "-Infinity" | "nan" | "inf" | "-inf" => json.extend(["\"", token, "\""]),
                "True" | "False" => json.push_str(&token.to_lowercase()),
                "None" | "undefined" => json.push_str("null"),
                "(" => json.push('['),
                ")" => json.push(']'),
                "," if rest.trim_start().starts_with([')', ']', '}']) => {}
                _ => json.push_str(token),
            }
        }
        text = &text[token.len()..];
    }
    json
}
