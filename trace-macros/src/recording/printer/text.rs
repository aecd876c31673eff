//! The text of a printed line: its message, followed by its fields as `name=value`.

use std::fmt::{self, Write};

use peerscope_format::escape::without_colors;
use peerscope_format::print::{TERM_FIELD, term_of, without_line_end};
use peerscope_format::value::ValueRef;

use crate::recording::span_fields::SpanFields;

/// A line's text, and the term that the line itself states.
pub(crate) struct Text {
    text: String,
    term: Option<u64>,
}

// Writing to a `String` fails only if the user's `Display` does. The partial text is then kept.
impl Text {
    pub(crate) fn new(message: fmt::Arguments<'_>) -> Text {
        let mut text = Text { text: String::with_capacity(128), term: None };
        text.message(message);
        text
    }

    /// Sets the message, which goes before the fields.
    pub(crate) fn message(&mut self, message: fmt::Arguments<'_>) {
        let fields = self.text.clone();
        self.text.clear();
        let _ = self.text.write_fmt(message);
        // A recorded line is shown without colors of its own, too.
        self.text = without_colors(std::mem::take(&mut self.text));
        self.text.truncate(without_line_end(&self.text).len());
        if !fields.is_empty() {
            self.text.extend([" ", &fields]);
        }
    }

    /// Sets the term that the line states, which a field `term` then does not change.
    pub(super) fn with_term(self, term: Option<u64>) -> Text {
        Text { term, ..self }
    }

    /// Appends a field. The line's `term` goes to the column for terms instead.
    pub(crate) fn field(&mut self, name: &str, value: ValueRef<'_>) {
        if name == TERM_FIELD
            && let Some(term) = term_of(value)
            && *self.term.get_or_insert(term) == term
        {
            return;
        }
        let separator = if self.text.is_empty() { "" } else { " " };
        let needs_quotes = matches!(value, ValueRef::Text(text) if text.is_empty() || text.contains(' '));
        let quote = if needs_quotes { "\"" } else { "" };
        self.text.extend([separator, name, "=", quote]);
        let _ = match value {
            ValueRef::Text(text) if text.contains('\x1b') => self.text.write_str(&without_colors(text.to_owned())),
            _ => write!(self.text, "{value}"),
        };
        self.text.push_str(quote);
    }

    /// Appends the fields of the line's spans, except those whose name `is_own`.
    pub(crate) fn span_fields(&mut self, spans: &SpanFields, is_own: impl Fn(&str) -> bool) {
        spans.each(is_own, |name, value| self.field(name, value));
    }

    pub(super) fn as_str(&self) -> &str {
        &self.text
    }

    pub(super) fn term(&self) -> Option<u64> {
        self.term
    }
}
