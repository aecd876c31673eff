//! Splits EDN text, the Clojure data format of Jepsen histories, into its outermost maps, and converts them to JSON
//! values.

use clojure_reader::edn::{self, Edn};
use serde_json::Value;

use crate::reader::MAX_LINE;

const MAX_DEPTH: usize = 32;

/// Why a text is not an operation.
pub(super) const INVALID: &str = "invalid operation: expected an EDN map with `:process`, `:type` and `:f`";
const TOO_DEEP: &str = "invalid operation: nested more than 32 levels deep";

pub(super) type Parsed = Result<Value, &'static str>;

/// Finds maps regardless of line breaks, and of a vector or list around them.
#[derive(Default)]
pub(super) struct Splitter {
    text: String,
    first_line: u64,
    depth: usize,
    in_string: bool,
    /// Whether `#_` precedes the map.
    is_discarded: bool,
}

impl Splitter {
    /// Passes each map that ends in this line to `found`, with its first line.
    pub(super) fn line(&mut self, line: &str, number: u64, mut found: impl FnMut(Parsed, u64)) {
        let mut is_escaped = false;
        for (at, c) in line.char_indices() {
            match c {
                _ if is_escaped => is_escaped = false,
                '\\' => is_escaped = true,
                '"' if self.depth > 0 => self.in_string = !self.in_string,
                _ if self.in_string => {}
                ';' => break,
                '#' if self.depth == 0 && line[at..].starts_with("#_") => self.is_discarded = true,
                '{' if self.depth == 0 => (self.depth, self.first_line) = (1, number),
                '{' => self.depth += 1,
                '}' if self.depth == 0 => found(Err(INVALID), number),
                '}' if self.depth == 1 => {
                    self.push(c);
                    if !std::mem::take(&mut self.is_discarded) {
                        found(parse(&self.text), self.first_line);
                    }
                    self.text.clear();
                    self.depth = 0;
                }
                '}' => self.depth -= 1,
                _ => {}
            }
            self.push(c);
        }
        self.push('\n');
    }

    /// The first line of a map that has not ended.
    pub(super) fn unclosed(&self) -> Option<u64> {
        (self.depth > 0).then_some(self.first_line)
    }

    /// An oversized map loses its end, which makes it invalid.
    fn push(&mut self, c: char) {
        if self.depth > 0 && self.text.len() < MAX_LINE {
            self.text.push(c);
        }
    }
}

/// Parses the first value in `text`. Keywords become strings without the colon, and tags are dropped.
pub(super) fn parse(text: &str) -> Parsed {
    // The parser's time grows faster than the depth.
    if is_too_deep(text) {
        return Err(TOO_DEEP);
    }
    to_json(&edn::read_string(text).map_err(|_| INVALID)?, MAX_DEPTH).ok_or(TOO_DEEP)
}

/// Whether the first value has too many levels. A tag or a `#_` is a level, like a collection.
fn is_too_deep(text: &str) -> bool {
    let is_separator = |c: &char| c.is_whitespace() || "()[]{}\",;".contains(*c);
    let (mut chars, mut levels) = (text.chars().peekable(), Vec::new());
    while let Some(c) = chars.next() {
        let mut ends_value = false;
        match c {
            '(' | '[' | '{' => levels.push('('),
            ')' | ']' | '}' => ends_value = levels.pop().is_some(),
            ';' => _ = chars.find(|c| *c == '\n'),
            '"' => {
                while let Some(c) = chars.next().filter(|c| *c != '"') {
                    chars.next_if(|_| c == '\\');
                }
                ends_value = true;
            }
            '#' if chars.peek() == Some(&'{') => {}
            '#' if chars.next_if_eq(&'_').is_some() => levels.push('_'),
            _ if is_separator(&c) => {}
            _ => {
                ends_value = c != '#' || chars.peek() == Some(&'#');
                levels.extend((!ends_value).then_some('#'));
                chars.next_if(|_| c == '\\');
                while chars.next_if(|c| !is_separator(c)).is_some() {}
            }
        }
        if ends_value {
            while levels.pop_if(|level| *level == '#').is_some() {}
            if levels.pop_if(|level| *level == '_').is_none() && levels.is_empty() {
                return false;
            }
        } else if levels.len() > MAX_DEPTH {
            return true;
        }
    }
    false
}

fn to_json(value: &Edn<'_>, depth: usize) -> Option<Value> {
    let inner = |value| to_json(value, depth.checked_sub(1)?);
    Some(match value {
        Edn::Nil => Value::Null,
        Edn::Bool(value) => (*value).into(),
        Edn::Int(value) => (*value).into(),
        Edn::Key(text) | Edn::Symbol(text) | Edn::Str(text) => text.as_ref().into(),
        Edn::Vector(items) | Edn::List(items) => items.iter().map(inner).collect::<Option<_>>()?,
        Edn::Set(items) => items.iter().map(inner).collect::<Option<_>>()?,
        Edn::Map(entries) => {
            let name = |key| Some(inner(key)?.as_str().map_or_else(|| key.to_string(), str::to_owned));
            entries.iter().map(|(key, value)| Some((name(key)?, inner(value)?))).collect::<Option<_>>()?
        }
        Edn::Tagged(_, value) => inner(value)?,
        other => other.to_string().into(),
    })
}
