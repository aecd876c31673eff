//! The parts of a line of a log, in whichever format it is.

use std::borrow::Cow;

use peerscope_format::print::template_of;

use crate::event::Event;
use crate::fields::Fields;
use crate::guess;
use crate::key::{Meaning, means};
use crate::text::{owned, trim_end};
use crate::time::Stamp;
use crate::value::Value;

/// The parts of a log line.
#[derive(Default)]
pub(crate) struct Record<'a> {
    /// The container, unit or pod that its prefix names.
    pub(crate) writer: Option<Cow<'a, str>>,
    pub(crate) time: Option<Stamp>,
    pub(crate) level: Option<&'static str>,
    pub(crate) topic: Option<Cow<'a, str>>,
    pub(crate) src: Option<Cow<'a, str>>,
    pub(crate) message: Cow<'a, str>,
    /// The message before its level was taken out. A user's rule may match that too.
    pub(crate) with_level: Option<Cow<'a, str>>,
    pub(crate) fields: Fields<'a>,
    /// The fields of the enclosing spans.
    pub(crate) context: Fields<'a>,
    /// Where the fields begin in the message, if it has any.
    pub(crate) prose_end: Option<usize>,
    /// The white space before it, after any prefix.
    pub(crate) indent: &'a str,
    /// Whether a logger has begun it, with a time or a level. A collector adds its time to any line.
    pub(crate) has_header: bool,
    /// Whether the line has nothing but fields, which the message repeats.
    pub(crate) is_all_fields: bool,
    /// Whether the message begins with the number of a thread.
    pub(crate) is_after_thread: bool,
}

impl<'a> Record<'a> {
    pub(crate) fn of_message(message: impl Into<Cow<'a, str>>) -> Self {
        Record { message: message.into(), ..Record::default() }
    }

    /// Sets the fields, and a message that shows them after `prose`.
    pub(crate) fn show(&mut self, prose: Cow<'a, str>, fields: Fields<'a>) {
        self.prose_end = Some(prose.len());
        self.message = fields.after(prose);
        self.fields = fields;
    }

    /// Puts `tags` before the message.
    pub(crate) fn put_behind(&mut self, tags: &str) {
        if !tags.is_empty() {
            self.message = [tags, " ", &self.message].concat().into();
            self.prose_end = self.prose_end.map(|end| tags.len() + 1 + end);
        }
    }

    pub(crate) fn into_owned(self) -> Record<'static> {
        Record {
            writer: self.writer.map(owned),
            topic: self.topic.map(owned),
            src: self.src.map(owned),
            message: owned(self.message),
            with_level: self.with_level.map(owned),
            fields: self.fields.into_owned(),
            context: self.context.into_owned(),
            indent: "",
            ..self
        }
    }

    /// Whether the program printed nothing.
    pub(crate) fn is_blank(&self) -> bool {
        self.message.is_empty() && !self.has_header
    }

    /// The message without the fields that are printed after it.
    pub(crate) fn prose(&self) -> &str {
        self.prose_end.map_or(&self.message, |end| trim_end(&self.message[..end]))
    }

    /// The term in its own fields. Of two, the lower is outdated: it was bound to the logger or to a span.
    pub(crate) fn own_term(&self) -> Option<u64> {
        let (key, first) = self.fields.find(Meaning::Term)?;
        let second = if key.name() == "term" { self.fields.get(SECOND_TERM) } else { None };
        Some(term_number(first)?.max(second.and_then(term_number).unwrap_or(0)))
    }

    /// The term in its fields, its spans or its text. With `has_short_terms`, `T2` is one too.
    pub(crate) fn guessed_term(&self, has_short_terms: bool) -> Option<u64> {
        let stated = match self.fields.find(Meaning::Term) {
            Some(_) => self.own_term(),
            None => self.context.find(Meaning::Term).and_then(|(_, term)| term_number(term)),
        };
        let in_field = || self.fields.find(Meaning::ShownTerm)?.1.as_u64();
        stated.or_else(|| guess::term(self.prose(), has_short_terms)).or_else(in_field)
    }

    /// Adds the fields of a span inside those so far. They replace the outer ones, except for the peer: in
    /// `node{id=1}:rpc{id=2}`, node 1 logs.
    pub(crate) fn enter_span(&mut self, fields: impl IntoIterator<Item = (Cow<'a, str>, Value<'a>)>) {
        for (name, value) in fields {
            let has_outer_peer = self.context.contains(&name) && means(&name, Meaning::Peer);
            if !has_outer_peer {
                self.context.set(name, value);
            }
        }
    }

    /// Gives a `log` event the text and the fields of the line, unless it has its own.
    pub(crate) fn add_text<'e>(&'e self, event: &mut Event<'e>) {
        // A tab only sets off columns, and would be shown as `\t`.
        let is_template = memchr::memchr3(b'{', b'}', b'\t', self.message.as_bytes()).is_none();
        let template: Cow<'_, str> =
            if is_template { (*self.message).into() } else { template_of(&self.message).replace('\t', " ").into() };
        event.set_default("msg", Some(template));
        event.set_default_args(&self.fields);
    }

    /// Gives `event` the level, the topic and the location of the line, unless it has its own.
    pub(crate) fn add_header<'e>(&'e self, event: &mut Event<'e>) {
        event.set_default_level(self.level);
        event.set_default("topic", self.own_topic());
        event.set_default("src", self.src.as_deref());
    }

    /// The topic, unless it is `panic`, which the analyzer would report as a panic.
    pub(crate) fn own_topic(&self) -> Option<&str> {
        self.topic.as_deref().filter(|&topic| topic != "panic")
    }
}

/// The name of the second of two different fields `term`.
pub(crate) const SECOND_TERM: &str = "term_2";

/// The number of a term that is printed as `2`, `T2` or `Term(2)`.
fn term_number(value: &Value<'_>) -> Option<u64> {
    let Some(text) = value.as_str() else { return value.as_u64() };
    let in_newtype = text.strip_prefix("Term(").and_then(|rest| rest.strip_suffix(')'));
    in_newtype.or(text.strip_prefix(['T', 't'])).unwrap_or(text).parse().ok()
}
