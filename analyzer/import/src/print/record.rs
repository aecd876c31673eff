//! Splits a line of a log into its parts, in whichever format it is.

use std::borrow::Cow;

use peerscope_format::print::template_of;
use serde_json::Value;

use super::{Fields, authors, console, dslogs, env_logger, fields, go_log, groups, guess, location};
use super::{set_default, structured, trailing, word};
use crate::prefix::{self, Writers};
use crate::time::Stamp;

/// How many tags, such as the location that `t.Log` adds, may precede the record of a logger.
const MAX_LEADING_TAGS: usize = 3;

/// The parts of a log line.
#[derive(Default)]
pub(crate) struct Record<'a> {
    /// The container, unit or pod that its prefix names.
    pub(crate) writer: Option<String>,
    pub(crate) time: Option<Stamp>,
    pub(crate) level: Option<&'static str>,
    pub(super) topic: Option<String>,
    pub(super) src: Option<String>,
    pub(crate) message: Cow<'a, str>,
    /// The message before its level was taken out. A user's rule may match that too.
    pub(super) with_level: Option<Cow<'a, str>>,
    pub(super) fields: Fields,
    /// The fields of the enclosing spans.
    pub(super) context: Fields,
    /// Where the fields begin, if they are not `key=value`.
    pub(super) prose_end: Option<usize>,
    /// The white space before it, after any prefix.
    pub(super) indent: &'a str,
    /// Whether a logger has begun it, with a time or a level. A collector adds its time to any line.
    pub(super) has_header: bool,
    /// Whether the line has nothing but fields, which the message repeats.
    pub(crate) is_all_fields: bool,
    /// Whether the message begins with the number of a thread.
    pub(super) is_after_thread: bool,
}

impl<'a> Record<'a> {
    /// Parses a line of a file that has these `writers`.
    pub(crate) fn parse(line: &'a str, writers: &Writers) -> Self {
        let unwrapped = writers.unwrap(line);
        let bare = prefix::strip(unwrapped.rest);
        let text = unwrapped.rest.trim();
        let mut record = Self::of_text(text);
        let has_added_time = bare.len() < unwrapped.rest.len();
        record.has_header = record.level.is_some() || record.time.is_some() && !has_added_time;
        record.indent = &bare[..bare.len() - bare.trim_start().len()];
        record.writer = unwrapped.writer;
        record.time = match (record.time, unwrapped.time) {
            (Some(own), Some(collected)) => Some(own.in_zone_of(collected)),
            (own, collected) => own.or(collected),
        };
        if record.topic.is_none() {
            record.topic = record.fields.get("topic").and_then(Value::as_str).map(str::to_owned);
        }
        groups::lift(&mut record.fields);
        record
    }

    fn of_text(text: &'a str) -> Self {
        if let Some((inner, time)) = structured::wrapped(text) {
            let record = Record::of_printed(inner.trim()).into_owned();
            return Record { time: record.time.or(time), ..record };
        }
        Self::of_printed(text)
    }

    fn of_printed(text: &'a str) -> Self {
        Self::of_logger(text)
            .or_else(|| dslogs::parse(text))
            .or_else(|| Self::behind_tags(text))
            .or_else(|| go_log::parse(text))
            .unwrap_or_else(|| Record { message: text.into(), ..Record::default() })
    }

    fn of_logger(text: &'a str) -> Option<Self> {
        [structured::parse, env_logger::parse, console::parse].iter().find_map(|parse| parse(text))
    }

    /// Parses the record of a logger after a prefix such as `[n1]`, or the `raft_test.go:12:` of `t.Log`.
    fn behind_tags(text: &'a str) -> Option<Self> {
        let (first, after_first) = word(text);
        if let Some(src) = location(first) {
            let inner = after_first.trim_start();
            let has_level = |record: &Record<'_>| record.level.is_some();
            let logged = || go_log::parse(inner).filter(has_level);
            let record = Self::of_logger(inner).or_else(|| Self::behind_names(inner)).or_else(logged)?;
            return Some(Record { src: record.src.clone().or(Some(src)), ..record });
        }
        Self::behind_names(text)
    }

    fn behind_names(text: &'a str) -> Option<Self> {
        let mut rest = text;
        for _ in 0..MAX_LEADING_TAGS {
            let (tag, after) = go_log::tag(rest)?;
            // Part of a time or a level would be lost as a mere name.
            let name = tag.trim_matches(['[', ']', ' ']);
            let stamp = Stamp::parse(rest.trim_start_matches('[')).or_else(|| Stamp::parse_compact(rest));
            let has_time = stamp.is_some() || tag.matches(':').count() > 1;
            if has_time || crate::level::level(name).is_some() {
                return None;
            }
            rest = after.trim_start();
            if let Some(record) = Self::of_logger(rest) {
                return Some(record.behind(text[..text.len() - rest.len()].trim_end()));
            }
        }
        None
    }

    /// Puts `tags` before the message.
    pub(super) fn behind(mut self, tags: &str) -> Self {
        if !tags.is_empty() {
            self.message = format!("{tags} {}", self.message).into();
        }
        self
    }

    fn into_owned(self) -> Record<'static> {
        Record {
            message: self.message.into_owned().into(),
            with_level: self.with_level.map(|text| text.into_owned().into()),
            indent: "",
            ..self
        }
    }

    /// Whether the program printed nothing.
    pub(crate) fn is_blank(&self) -> bool {
        self.message.is_empty() && !self.has_header
    }

    /// The message without the fields that are printed after it.
    pub(super) fn prose(&self) -> &str {
        if let Some(end) = self.prose_end {
            return &self.message[..end];
        }
        if self.fields.is_empty() {
            return &self.message;
        }
        match self.message.strip_suffix(&fields::after_message("", &self.fields)) {
            Some(prose) => prose.trim_end(),
            // The logger has printed them itself, in its own order.
            None => trailing::split(&self.message).0,
        }
    }

    /// The term in its fields or its text. With `has_short_terms`, `T2` is one too.
    pub(super) fn guessed_term(&self, has_short_terms: bool) -> Option<u64> {
        fields::term(self).or_else(|| guess::term_of(self, has_short_terms))
    }

    /// Adds the fields of a span inside those so far. They replace the outer ones, except for the peer: in
    /// `node{id=1}:rpc{id=2}`, node 1 logs.
    pub(super) fn enter_span(&mut self, fields: Fields) {
        for (name, value) in fields {
            let has_outer_peer = authors::is_key(&name) && self.context.contains_key(&name);
            if !has_outer_peer {
                self.context.insert(name, value);
            }
        }
    }

    /// Makes `event` a `log` event with the text and the fields of the line, unless it has its own.
    pub(crate) fn add_text(&self, event: &mut Fields) {
        event.insert("kind".into(), "log".into());
        // A tab only sets off columns, and would be shown as `\t`.
        set_default(event, "msg", Some(template_of(&self.message).replace('\t', " ")));
        set_default(event, "args", (!self.fields.is_empty()).then(|| self.fields.clone()));
    }

    /// Gives `event` the level, the topic and the location of the line, unless it has its own.
    pub(crate) fn add_header(&self, event: &mut Fields) {
        set_default(event, "level", self.level);
        set_default(event, "topic", self.own_topic());
        set_default(event, "src", self.src.as_deref());
    }

    /// The topic, unless it is `panic`, which the analyzer would report as a panic.
    pub(super) fn own_topic(&self) -> Option<&str> {
        self.topic.as_deref().filter(|&topic| topic != "panic")
    }
}
