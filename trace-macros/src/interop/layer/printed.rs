//! Prints the `tracing` events that the layer takes in.

use std::fmt;

use peerscope_format::value::ValueRef;
use tracing::Event;
use tracing::field::{Field, Visit};

use super::{is_from_log, level};
use crate::recording::arg::newtype;
use crate::recording::context::scope::Scope;
use crate::recording::printer::{Printer, Text};
use crate::recording::span_fields::SpanFields;

/// An event whose values have been formatted.
pub(super) struct Printed {
    text: Text,
    /// Whether `tracing-log` has converted it. The target and the source line are then in fields.
    is_from_log: bool,
    log_target: Option<String>,
    /// The text of each value that needed formatting, so that the trace does not format it again.
    pub(super) texts: Vec<String>,
}

impl Printed {
    pub(super) fn of(event: &Event<'_>, spans: Option<&SpanFields>) -> Printed {
        let text = Text::new(format_args!(""));
        let mut printed =
            Printed { text, is_from_log: is_from_log(event.metadata()), log_target: None, texts: Vec::new() };
        event.record(&mut printed);
        if let Some(spans) = spans {
            printed.text.span_fields(spans, |name| event.metadata().fields().field(name).is_some());
        }
        printed
    }

    pub(super) fn print(&self, printer: &Printer, scope: &Scope, event: &Event<'_>) {
        let topic = self.log_target.as_deref().unwrap_or(event.metadata().target());
        printer.line(scope, topic, level(event.metadata().level()), &self.text);
    }

    fn value(&mut self, field: &Field, value: ValueRef<'_>) {
        match field.name() {
            "message" => self.text.message(format_args!("{value}")),
            "log.target" if self.is_from_log => self.log_target = Some(value.to_string()),
            _ if self.is_from_log => {}
            name => self.text.field(name, value),
        }
    }
}

impl Visit for Printed {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.value(field, ValueRef::F64(value));
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.value(field, u64::try_from(value).map_or(ValueRef::I64(value), ValueRef::U64));
    }
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.value(field, ValueRef::U64(value));
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.value(field, ValueRef::Bool(value));
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.value(field, ValueRef::Text(value));
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let text = newtype::text(format_args!("{value:?}"));
        self.value(field, ValueRef::Text(&text));
        self.texts.push(text);
    }
}
