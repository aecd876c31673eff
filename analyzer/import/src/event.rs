//! An event that an importer is putting together, and the marks for what in it is only a guess.

use std::borrow::Cow;

use peerscope_format::json::Builder;
use peerscope_format::value::{ValueRef, put_text};
use peerscope_format::varint::Cursor;
use peerscope_format::wire::Strings;

use crate::fields::Fields;
use crate::value::{Pairs, Value, encode_map, owned_pairs};

/// The fields of an event, with the names that a JSON Lines trace has for them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Event<'a> {
    pairs: Pairs<'a>,
    /// The field `args`, which is not copied from the line.
    args: Option<&'a Fields<'a>>,
}

impl<'a> Event<'a> {
    pub(crate) fn new(kind: &'static str) -> Self {
        /// Enough for a log line, so that its list does not grow.
        const USUAL: usize = 12;
        let mut pairs = Vec::with_capacity(USUAL);
        pairs.push(("kind".into(), kind.into()));
        Event { pairs, args: None }
    }

    pub(crate) fn is(&self, kind: &str) -> bool {
        self.get("kind").and_then(Value::as_str) == Some(kind)
    }

    #[inline]
    pub(crate) fn get(&self, name: &str) -> Option<&Value<'a>> {
        self.pairs.iter().find(|(other, _)| other == name).map(|(_, value)| value)
    }

    #[inline]
    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    pub(crate) fn set(&mut self, name: &'a str, value: impl Into<Value<'a>>) {
        match self.pairs.iter_mut().find(|(other, _)| other == name) {
            Some((_, known)) => *known = value.into(),
            None => self.pairs.push((name.into(), value.into())),
        }
    }

    #[must_use]
    pub(crate) fn with(mut self, name: &'a str, value: impl Into<Value<'a>>) -> Self {
        self.set(name, value);
        self
    }

    /// Sets a field that the event does not have yet.
    #[inline]
    pub(crate) fn set_default(&mut self, name: &'static str, value: Option<impl Into<Value<'a>>>) {
        if let Some(value) = value
            && !self.has(name)
        {
            self.pairs.push((name.into(), value.into()));
        }
    }

    /// Gives a `log` event the fields of its line, unless there are none or it has its own.
    pub(crate) fn set_default_args(&mut self, fields: &'a Fields<'a>) {
        if !fields.is_empty() && !self.has("args") {
            self.args = Some(fields);
        }
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.pairs.retain(|(other, _)| other != name);
    }

    /// A copy of its fields but `args`.
    pub(crate) fn to_pairs(&self) -> Pairs<'static> {
        owned_pairs(self.pairs.clone())
    }

    /// Hands its fields to the builder of a trace.
    pub(crate) fn write_to(&self, trace: &mut Builder) {
        for (name, value) in &self.pairs {
            match value.as_scalar() {
                Some(scalar) => trace.scalar(name, scalar),
                None => trace.nested(name, |out| value.encode(out)),
            }
        }
        if let Some(args) = self.args {
            trace.nested("args", |out| encode_map(args.iter(), out));
        }
    }

    /// The event as an object, with one `more` field.
    #[cfg(test)]
    pub(crate) fn to_json(&self, more: Option<(&'a str, u64)>) -> serde_json::Value {
        let mut pairs = self.pairs.clone();
        pairs.extend(self.args.map(|args| ("args".into(), Value::Map(args.clone().into_pairs()))));
        pairs.extend(more.map(|(name, number)| (name.into(), number.into())));
        serde_json::json!(Value::Map(pairs))
    }

    /// Appends the event in a compact form.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for (name, value) in &self.pairs {
            put_text(out, name);
            value.encode(out);
        }
        if let Some(args) = self.args {
            put_text(out, "args");
            encode_map(args.iter(), out);
        }
    }

    /// Reads what [`Self::encode`] has written. That refers to none of `strings`.
    pub(crate) fn decode(bytes: &'a [u8], strings: &'a Strings) -> Self {
        let mut cursor = Cursor::new(bytes);
        let pair = || Some((cursor.text().ok()?.into(), ValueRef::decode(&mut cursor, strings).ok()?.into()));
        Event { pairs: std::iter::from_fn(pair).collect(), args: None }
    }
}

impl<'a> From<Pairs<'a>> for Event<'a> {
    fn from(pairs: Pairs<'a>) -> Self {
        Event { pairs, args: None }
    }
}

impl From<serde_json::Map<String, serde_json::Value>> for Event<'_> {
    fn from(object: serde_json::Map<String, serde_json::Value>) -> Self {
        Pairs::from_iter(object.into_iter().map(|(name, value)| (Cow::Owned(name), value.into()))).into()
    }
}

impl From<serde_json::Value> for Event<'_> {
    fn from(json: serde_json::Value) -> Self {
        if let serde_json::Value::Object(object) = json { object.into() } else { Event::default() }
    }
}

/// A field of an imported event that the log does not state for certain. A finding that rests on one is no error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guess {
    /// The term may be that of a message.
    Term,
    /// Another test may have printed the line. On a `process.end`, this applies to all lines that have no test.
    Test,
}

impl Guess {
    /// The field of an event that has the [name](Guess::name) of its guess.
    pub const FIELD: &str = "guessed";

    /// The name of the field that is guessed.
    pub fn name(self) -> &'static str {
        match self {
            Guess::Term => "term",
            Guess::Test => "test",
        }
    }

    pub(crate) fn mark(self, event: &mut Event<'_>) {
        event.set(Guess::FIELD, self.name());
    }
}
