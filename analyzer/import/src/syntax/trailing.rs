//! Parses the `key=value` pairs that follow the message of a line for a console.

use std::borrow::Cow;
use std::collections::BTreeSet;

use crate::fields::{Fields, role_named};
use crate::key::{Key, Meaning};
use crate::record::Record;
use crate::text::{has_byte, quoted, token};
use crate::value::Value;

/// Enough for most lines, so that their lists do not grow.
const USUAL_WORDS: usize = 16;

/// Gives `record` its `message`, and the pairs that end that as its fields.
pub(super) fn read<'a>(message: Cow<'a, str>, record: &mut Record<'a>) {
    let (prose_end, fields) = match &message {
        Cow::Borrowed(text) => split(text),
        Cow::Owned(text) => {
            let (prose_end, fields) = split(text);
            (prose_end, fields.into_owned())
        }
    };
    record.prose_end = (!fields.is_empty()).then_some(prose_end);
    record.fields = fields;
    record.message = message;
}

/// A field, and the bytes of the line that are its value.
struct Pair<'a> {
    name: Cow<'a, str>,
    /// Where its name starts.
    first: usize,
    start: usize,
    end: usize,
}

/// Returns the length of the text of `line` that the pairs at its end do not repeat, and those pairs.
///
/// `tracing` prints `error = %e` without quotes, so a word that is no pair continues the value before it. After a value
/// that is complete, as in `node=2 is down`, it shows that the pairs so far were part of the message.
pub(crate) fn split(line: &str) -> (usize, Fields<'_>) {
    if !has_byte(line, b'=') {
        return (line.len(), Fields::default());
    }
    let mut pairs: Vec<Pair<'_>> = Vec::with_capacity(USUAL_WORDS);
    // The last of the pairs whose value has spaces.
    let mut spaced: Option<usize> = None;
    let mut names_before_spaced = BTreeSet::new();
    let mut text_end = 0;
    let mut start = 0;
    for end in word_ends(line) {
        let word = &line[start..end];
        // The text of an error may have a pair of the same name as a field.
        let found = pair(word, pairs.is_empty()).filter(|(name, _)| !names_before_spaced.contains(name));
        if let Some((name, value)) = found {
            pairs.push(Pair { name, first: start, start: end - value.len(), end });
        } else if word.starts_with('{') && spaced.is_none() {
            // The body of a struct's `Debug` output.
            text_end = end;
        } else if !word.is_empty() {
            text_end = end;
            if pairs.last().is_some_and(|last| !is_complete(&last.name, &line[last.start..last.end])) {
                let known = spaced.unwrap_or(0);
                names_before_spaced.extend(pairs[known..].iter().map(|pair| pair.name.clone()));
                spaced = Some(pairs.len() - 1);
            }
            pairs.truncate(spaced.map_or(0, |at| at + 1));
            if let Some(last) = pairs.last_mut() {
                last.end = end;
            }
        }
        start = end + 1;
    }
    let fields_start = pairs.first().map_or(line.len(), |pair| pair.first);
    let mut fields = Fields::with_room();
    for Pair { name, first, start, end } in pairs {
        let value = Value::of_printed(&line[start..end]);
        if name == "term" {
            // Either may be the call's own, depending on the logger.
            fields.add(name, value);
        } else if fields.set(name, value).is_some() {
            text_end = text_end.max(first);
        }
    }
    let is_repeated_in_full = text_end > fields_start && line[fields_start..] == fields.after("".into());
    (if is_repeated_in_full { fields_start } else { text_end }, fields)
}

/// Whether no further word can belong to a value: it is in quotes, or is a whole peer, term or role.
fn is_complete(name: &str, value: &str) -> bool {
    const MAX_WORD: usize = 64;
    if value.starts_with('"') && value.ends_with('"') {
        return true;
    }
    let is_one_word = value.len() <= MAX_WORD && !value.contains(' ');
    let is_peer_or_term = Key::of(name).is_some_and(|key| matches!(key.meaning, Meaning::Peer | Meaning::Term));
    let is_id = is_peer_or_term && value.ends_with(|c: char| c.is_ascii_digit());
    is_one_word && (is_id || role_named(value).is_some())
}

/// Parses `name=value`. One that ends with a comma was formatted into the message, unless it follows a field and begins
/// a text.
fn pair(word: &str, is_first: bool) -> Option<(Cow<'_, str>, &str)> {
    let (name, rest) = token(word, |byte| byte == b'=')?;
    let value = rest.strip_prefix('=')?;
    if value.strip_suffix(',').is_some_and(|value| is_first || is_complete(name, value)) {
        return None;
    }
    if name.starts_with('"') {
        return Some((Value::of_printed(name).into_text(), value));
    }
    // slog calls a value without a key `!BADKEY`.
    is_name(name.strip_prefix('!').unwrap_or(name)).then(|| (name.into(), value))
}

pub(super) fn is_name(word: &str) -> bool {
    let is_in_name = |c: char| c.is_alphanumeric() || matches!(c, '_' | '.' | '-');
    let is_usual = word.bytes().all(|byte| byte.is_ascii_lowercase());
    !word.is_empty() && (is_usual || !word.starts_with('-') && word.chars().all(is_in_name))
}

/// Whether a word of `prose` is a pair that is not among the `fields` or in one of their values.
pub(crate) fn has_unread_pair(prose: &str, fields: &Fields<'_>) -> bool {
    let mut start = 0;
    for end in word_ends(prose) {
        if let Some((name, value)) = prose[start..end].split_once('=')
            && is_name(name)
            && !value.starts_with(['=', '>'])
        {
            // All later words are fields, or belong to their values.
            return !fields.contains(name);
        }
        start = end + 1;
    }
    false
}

/// Where the words of `line` end. Quotes and brackets keep a word together, unless they are never closed, as in `:(`.
pub(super) fn word_ends(line: &str) -> Vec<usize> {
    let mut ends = Vec::with_capacity(USUAL_WORDS);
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
            b'"' if has_closing_quote => match quoted(&line[at..]) {
                Some((string, _)) => at += string.len() - 1,
                None => has_closing_quote = false,
            },
            _ => {}
        }
        at += 1;
    }
    ends.push(line.len());
    ends
}
