//! Reads the JSON object in which a collector such as Docker or journald has wrapped a line.

use std::borrow::Cow;

use crate::fields::Fields;
use crate::key::Meaning;
use crate::time::Stamp;
use crate::value::Value;

pub(crate) struct Wrapped<'a> {
    /// What the program has printed.
    pub(crate) text: Cow<'a, str>,
    /// When that was collected.
    pub(crate) time: Option<Stamp>,
    /// The host and the unit, which a journal has.
    pub(crate) source: Option<(Cow<'a, str>, Cow<'a, str>)>,
}

impl<'a> Wrapped<'a> {
    pub(crate) fn parse(line: &'a str) -> Option<Self> {
        Wrapped::of(&Fields::of_json(line)?)
    }

    pub(crate) fn of(fields: &Fields<'a>) -> Option<Self> {
        if fields.contains("kind") || fields.has(Meaning::Level) || fields.has(Meaning::Message) {
            return None;
        }
        let text_of = |names: &[&str]| {
            names
                .iter()
                .find_map(|name| if let Value::Text(text) = fields.get(name)? { Some(text.clone()) } else { None })
        };
        let time_of = |name| Stamp::of_field(&fields.get(name)?.text());
        Some(Wrapped {
            text: text_of(&["log", "MESSAGE"])?,
            time: time_of("time").or_else(|| time_of("__REALTIME_TIMESTAMP")),
            source: text_of(&["_HOSTNAME"]).zip(text_of(&["SYSLOG_IDENTIFIER", "_COMM", "_SYSTEMD_UNIT"])),
        })
    }
}
