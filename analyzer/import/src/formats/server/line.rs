//! Extracts the time, text and named fields of a server's log line, in text or JSON.

use std::borrow::Cow;

use serde_json::{Map, Value};

use crate::record::Record;
use crate::time::{self, Stamp};
use crate::writers::Writers;
use crate::{prefix, syntax};

pub(super) struct Line<'a> {
    /// The line as it is shown.
    pub(super) record: Record<'a>,
    /// What patterns are searched in. For JSON, it is the message followed by the other fields as `name=value`.
    pub(super) text: Cow<'a, str>,
}

impl<'a> Line<'a> {
    pub(super) fn parse(line: &'a str, writers: &Writers) -> Self {
        let record = syntax::parse(prefix::Line::new(line), writers);
        let text = if record.is_all_fields { record.message.clone() } else { searchable(line) };
        Self { record, text }
    }

    /// The value of `name=value` or `name: value`, up to the first delimiter.
    pub(super) fn field(&self, name: &str) -> Option<&str> {
        self.text.rmatch_indices(name).find_map(|(at, _)| {
            self.text[..at].strip_suffix([' ', '[', '(', '"'])?;
            let value = self.text[at + name.len()..].trim_start_matches('"').strip_prefix(['=', ':'])?;
            value.trim_start_matches([' ', '"']).split([' ', ',', ']', ')', '}', '"']).next()
        })
    }
}

fn searchable(line: &str) -> Cow<'_, str> {
    let Some(mut fields) = object(line) else { return line.trim().into() };
    // Docker and journald wrap the server's own line.
    if let Some(inner) = ["log", "MESSAGE"].iter().find_map(|name| fields.get(*name)?.as_str()) {
        return searchable(inner).into_owned().into();
    }
    let Some(Value::String(mut text)) = ["@message", "message", "msg"].iter().find_map(|name| fields.remove(*name))
    else {
        return line.trim().into();
    };
    text.extend(fields.iter().map(|(name, value)| format!(" {name}={value}")));
    text.into()
}

/// The JSON object that ends the line.
pub(super) fn object(line: &str) -> Option<Map<String, Value>> {
    serde_json::from_str(&line[line.find('{')?..]).ok()
}

/// Removes the timestamp, a date or seconds since the Unix epoch.
pub(super) fn take_time(fields: &mut Map<String, Value>) -> Option<Stamp> {
    match ["ts", "time", "@timestamp"].iter().find_map(|name| fields.remove(*name))? {
        Value::String(text) => Some(Stamp::parse(&text)?.0),
        number => Some(Stamp::counted(time::seconds(&number.to_string())?.0)),
    }
}
