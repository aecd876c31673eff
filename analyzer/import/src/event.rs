//! An event that an importer is putting together, and the marks for what in it is only a guess.

use std::borrow::Cow;

use peerscope_format::json::Builder;
use peerscope_format::value::{ValueRef, put_text};
use peerscope_format::varint::Cursor;
use peerscope_format::wire::Strings;

use crate::fields::Fields;
use crate::level::FATAL;
use crate::value::{Pairs, Value, encode_map};

/// The field that marks a line of level `fatal` or `panic`.
pub const IS_FATAL: &str = "fatal";

/// The field that marks a line which continues a record of level `error`.
pub const IS_CONTINUED: &str = "continued";

/// Declares the fields that most events have. They need no search and no allocation.
macro_rules! usual_fields {
    ($($name:ident),*) => {
        #[derive(Clone, Debug, Default, PartialEq)]
        struct Usual<'a> {
            $($name: Option<Value<'a>>,)*
        }

        impl<'a> Usual<'a> {
            #[inline(always)]
            fn place(&self, name: &str) -> Option<&Option<Value<'a>>> {
                match name {
                    $(stringify!($name) => Some(&self.$name),)*
                    _ => None,
                }
            }

            #[inline(always)]
            fn place_mut(&mut self, name: &str) -> Option<&mut Option<Value<'a>>> {
                match name {
                    $(stringify!($name) => Some(&mut self.$name),)*
                    _ => None,
                }
            }

            fn iter(&self) -> impl Iterator<Item = (&str, &Value<'a>)> {
                let places = [$((stringify!($name), &self.$name)),*];
                places.into_iter().filter_map(|(name, value)| Some((name, value.as_ref()?)))
            }

            /// With a constant for each name, this is much faster than a loop.
            fn write_to(&self, trace: &mut Builder) {
                $(if let Some(value) = &self.$name {
                    write_field(stringify!($name), value, trace);
                })*
            }
        }
    };
}

usual_fields!(kind, peer, cluster, inc, test, term, msg, guessed_term, level, topic, src, line, time_of_day);

#[inline(always)]
fn write_field(name: &str, value: &Value<'_>, trace: &mut Builder) {
    match value {
        Value::Text(text) => trace.scalar(name, ValueRef::Text(text)),
        Value::U64(number) => trace.scalar(name, ValueRef::U64(*number)),
        rare => write_rare_field(name, rare, trace),
    }
}

#[inline(never)]
fn write_rare_field(name: &str, value: &Value<'_>, trace: &mut Builder) {
    match value.as_scalar() {
        Some(scalar) => trace.scalar(name, scalar),
        None => trace.nested(name, |out| value.encode(out)),
    }
}

/// The fields of an event, with the names that a JSON Lines trace has for them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Event<'a> {
    usual: Usual<'a>,
    others: Pairs<'a>,
    /// The field `args`, which is not copied from the line.
    args: Option<&'a Fields<'a>>,
}

impl<'a> Event<'a> {
    #[inline]
    pub(crate) fn new(kind: &'static str) -> Self {
        Event { usual: Usual { kind: Some(kind.into()), ..Usual::default() }, ..Event::default() }
    }

    #[inline]
    pub(crate) fn is(&self, kind: &str) -> bool {
        self.get("kind").and_then(Value::as_str) == Some(kind)
    }

    #[inline(always)]
    pub(crate) fn get(&self, name: &str) -> Option<&Value<'a>> {
        match self.usual.place(name) {
            Some(place) => place.as_ref(),
            None => self.others.iter().find(|(other, _)| other == name).map(|(_, value)| value),
        }
    }

    #[inline(always)]
    pub(crate) fn has(&self, name: &str) -> bool {
        self.get(name).is_some()
    }

    #[inline(always)]
    pub(crate) fn set(&mut self, name: &'a str, value: impl Into<Value<'a>>) {
        match self.usual.place_mut(name) {
            Some(place) => *place = Some(value.into()),
            None => self.set_other(name, value.into()),
        }
    }

    fn set_other(&mut self, name: &'a str, value: Value<'a>) {
        match self.others.iter_mut().find(|(other, _)| other == name) {
            Some((_, known)) => *known = value,
            None => self.others.push((name.into(), value)),
        }
    }

    #[must_use]
    pub(crate) fn with(mut self, name: &'a str, value: impl Into<Value<'a>>) -> Self {
        self.set(name, value);
        self
    }

    /// Sets a field that the event does not have yet.
    #[inline(always)]
    pub(crate) fn set_default(&mut self, name: &'static str, value: Option<impl Into<Value<'a>>>) {
        if let Some(value) = value
            && !self.has(name)
        {
            self.set(name, value);
        }
    }

    /// Gives a `log` event the fields of its line, unless there are none or it has its own.
    pub(crate) fn set_default_args(&mut self, fields: &'a Fields<'a>) {
        if !fields.is_empty() && !self.has("args") {
            self.args = Some(fields);
        }
    }

    /// Gives the event the level of its line, unless it has its own.
    #[inline]
    pub(crate) fn set_default_level(&mut self, level: Option<&'static str>) {
        if level == Some(FATAL) {
            self.set_default("level", Some("error"));
            self.set(IS_FATAL, Value::Bool(true));
        } else {
            self.set_default("level", level);
        }
    }

    /// Removes a field `ts` of the program's own, which would be taken for the time of the event.
    pub(crate) fn remove_time(&mut self) {
        self.others.retain(|(name, _)| name != "ts");
    }

    /// Its fields but `args`.
    fn iter(&self) -> impl Iterator<Item = (&str, &Value<'a>)> {
        self.others.iter().map(|(name, value)| (&**name, value)).chain(self.usual.iter())
    }

    /// A copy of those.
    pub(crate) fn to_pairs(&self) -> Pairs<'static> {
        self.iter().map(|(name, value)| (name.to_owned().into(), value.clone().into_owned())).collect()
    }

    /// Hands its fields to the builder of a trace.
    pub(crate) fn write_to(&self, trace: &mut Builder) {
        self.others.iter().for_each(|(name, value)| write_rare_field(name, value, trace));
        self.usual.write_to(trace);
        if let Some(args) = self.args {
            trace.nested("args", |out| encode_map(args.iter(), out));
        }
    }

    /// The event as an object, with one `more` field.
    #[cfg(test)]
    pub(crate) fn to_json(&self, more: Option<(&'a str, u64)>) -> serde_json::Value {
        let mut pairs: Pairs<'_> = self.to_pairs();
        pairs.extend(self.args.map(|args| ("args".into(), Value::Map(args.clone().into_pairs()))));
        pairs.extend(more.map(|(name, number)| (name.into(), number.into())));
        serde_json::json!(Value::Map(pairs))
    }

    /// Appends the event in a compact form.
    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        for (name, value) in self.iter() {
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
        std::iter::from_fn(pair).collect()
    }
}

impl<'a> FromIterator<(Cow<'a, str>, Value<'a>)> for Event<'a> {
    fn from_iter<I: IntoIterator<Item = (Cow<'a, str>, Value<'a>)>>(pairs: I) -> Self {
        let mut event = Event::default();
        for (name, value) in pairs {
            match event.usual.place_mut(&name) {
                Some(place) => *place = Some(value),
                None => event.others.push((name, value)),
            }
        }
        event
    }
}

impl<'a> From<Pairs<'a>> for Event<'a> {
    fn from(pairs: Pairs<'a>) -> Self {
        pairs.into_iter().collect()
    }
}

impl From<serde_json::Map<String, serde_json::Value>> for Event<'_> {
    fn from(object: serde_json::Map<String, serde_json::Value>) -> Self {
        object.into_iter().map(|(name, value)| (Cow::Owned(name), value.into())).collect()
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
