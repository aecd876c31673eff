//! Collects and encodes the fields of `tracing` events and spans for the trace.
//!
//! This happens in a buffer, before the record begins, because a field's `Debug` implementation is user code and may
//! itself log.

use std::borrow::Cow;
use std::cell::Cell;
use std::fmt;
use std::fmt::Write as _;

use peerscope_format::print::template_of;
use peerscope_format::shape::{Encoding, Field as ShapeField};
use peerscope_format::value::put_text;
use peerscope_format::varint::{self, Sink, put_u64, zigzag};
use tracing::Event;
use tracing::field::{Field, Visit};

use crate::recording::arg::shorten::{Digest, KEPT};
use crate::recording::arg::{Arg, Layout, MAX_TEXT};

/// Values beyond this many bytes would not fit in a chunk, and are replaced by a marker.
pub(super) const MAX_VALUES: usize = 16 << 10;

/// The values of one event or span.
#[derive(Default)]
pub(super) struct Values {
    /// The message, as a template.
    pub(super) message: String,
    /// One value for each field of the event, in field order.
    values: Vec<Value>,
    /// The encoded values that are not numbers. For a span, all values, with their names.
    pub(super) encoded: Vec<u8>,
    pub(super) count: u64,
    /// A number that differs for different fields and layouts.
    pub(super) signature: u64,
    /// A buffer for fields that must be formatted.
    text: String,
}

/// A value of an event.
///
/// A number is encoded only when the record is written, directly into it. Storing bytes one by one and then copying
/// them at once would stall the processor.
#[derive(Clone, Copy)]
struct Value {
    layout: Layout,
    /// A number's bits in its layout. For any other value, its length in [`Values::encoded`].
    bits: u64,
}

thread_local! {
    static VALUES: Cell<Option<Box<Values>>> = const { Cell::new(None) };
}

/// Runs `run` with the thread's buffers, or with new ones while those are in use further up the stack.
#[inline]
pub(super) fn with_values(run: impl FnOnce(&mut Values)) {
    let mut values = VALUES.try_with(Cell::take).ok().flatten().unwrap_or_default();
    values.message.clear();
    values.values.clear();
    values.encoded.clear();
    values.count = 0;
    values.signature = 0;
    run(&mut values);
    let _ = VALUES.try_with(|place| place.set(Some(values)));
}

/// Updates `signature` with one more field.
#[inline(always)]
pub(super) fn signed(signature: u64, field: &Field, layout: Layout) -> u64 {
    // The name identifies the field: `Field::index` needs a recent `tracing`.
    let name = field.name();
    let place = (name.as_ptr() as u64 ^ (name.len() as u64) << 48) << 8 | (layout as u64 + 1);
    (signature ^ place).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// The replacement for a string that does not fit.
const CUT: &str = "[cut: the event is too large]";

impl Values {
    #[inline(always)]
    fn value(&mut self, field: &Field, layout: Layout, bits: u64) {
        if self.values.len() == self.values.capacity() {
            return self.value_with_room(field, layout, bits);
        }
        self.values.push(Value { layout, bits });
        self.signature = signed(self.signature, field, layout);
    }

    /// The slow path is a separate function, so that the fast path does not have to save registers around a call.
    #[cold]
    #[inline(never)]
    fn value_with_room(&mut self, field: &Field, layout: Layout, bits: u64) {
        self.values.reserve(16);
        self.value(field, layout, bits);
    }

    fn text(&mut self, field: &Field, text: &str) {
        let before = self.encoded.len();
        let text = if before + text.max_len() > MAX_VALUES { CUT } else { text };
        text.put(&mut self.encoded);
        self.value(field, Layout::Text, (self.encoded.len() - before) as u64);
    }

    /// Whether all values are numbers.
    #[inline(always)]
    pub(super) fn are_numbers(&self) -> bool {
        self.message.is_empty() && self.encoded.is_empty()
    }

    /// Returns the number of values, excluding the message.
    pub(super) fn len(&self) -> usize {
        self.values.len()
    }

    /// The most bytes that [`Values::put`] will write.
    #[inline(always)]
    pub(super) fn max_len(&self) -> usize {
        self.message.max_len() + self.values.len() * varint::MAX_LEN + self.encoded.len()
    }

    /// Writes the message and all values: names and layouts are in the shape.
    #[inline(always)]
    pub(super) fn put(&self, out: &mut impl Sink) {
        self.message.put(out);
        let mut encoded = &self.encoded[..];
        for Value { layout, bits } in &self.values {
            match layout {
                Layout::U64 | Layout::I64 | Layout::Bool => put_u64(out, *bits),
                Layout::F64 => out.put_slice(&bits.to_le_bytes()),
                Layout::Text | Layout::Formatted | Layout::Any | Layout::TextRef => {
                    let (own, rest) = encoded.split_at(*bits as usize);
                    out.put_slice(own);
                    encoded = rest;
                }
            }
        }
    }
}

/// Collects an event's values, without their names.
impl Visit for Values {
    #[inline]
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.value(field, Layout::F64, value.to_bits());
    }
    #[inline]
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.value(field, Layout::I64, zigzag(value));
    }
    #[inline]
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.value(field, Layout::U64, value);
    }
    #[inline]
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.value(field, Layout::Bool, u64::from(value));
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        if field.name() == "message" { self.message.push_str(&template_of(value)) } else { self.text(field, value) }
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if field.name() == "message" {
            let start = self.message.len();
            write_shortened(&mut self.message, value);
            // Shortening may have cut into an earlier `message` of the same event.
            if let Some(Cow::Owned(template)) = self.message.get(start..).map(template_of) {
                self.message.replace_range(start.., &template);
            }
            return;
        }
        self.with_text(value, |values, text| values.text(field, text));
    }
}

/// Collects an event whose values the printer has formatted already.
struct Reusing<'v> {
    values: &'v mut Values,
    texts: std::slice::Iter<'v, String>,
}

impl Visit for Reusing<'_> {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.values.record_f64(field, value);
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.values.record_i64(field, value);
    }
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.values.record_u64(field, value);
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.values.record_bool(field, value);
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.values.record_str(field, value);
    }
    fn record_debug(&mut self, field: &Field, _: &dyn fmt::Debug) {
        self.values.record_str(field, self.texts.next().map_or("", String::as_str));
    }
}

impl Values {
    /// Collects the values of `event`. `texts` is empty, or has the text of each value that needs formatting.
    #[inline(always)]
    pub(super) fn collect(&mut self, event: &Event<'_>, texts: &[String]) {
        if texts.is_empty() {
            event.record(self);
        } else {
            event.record(&mut Reusing { values: self, texts: texts.iter() });
        }
    }

    /// Formats `value` into a reused buffer, and passes the text to `run`.
    fn with_text(&mut self, value: &dyn fmt::Debug, run: impl FnOnce(&mut Values, &str)) {
        let mut text = std::mem::take(&mut self.text);
        text.clear();
        write_shortened(&mut text, value);
        run(self, &text);
        self.text = text;
    }
}

/// Collects a span's values with their names, because they are stored until the span is entered.
pub(super) struct Named<'v>(pub(super) &'v mut Values);

impl Named<'_> {
    fn arg<A: Arg + ?Sized>(&mut self, field: &Field, value: &A) {
        let encoded = &mut self.0.encoded;
        put_text(encoded, field.name());
        if encoded.len() + value.max_len() > MAX_VALUES {
            CUT.put_any(encoded);
        } else {
            value.put_any(encoded);
        }
        self.0.count += 1;
    }
}

impl Visit for Named<'_> {
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.arg(field, &value);
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.arg(field, &value);
    }
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.arg(field, &value);
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.arg(field, &value);
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.arg(field, value);
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.0.with_text(value, |values, text| Named(values).arg(field, text));
    }
}

/// Collects the names and encodings of an event's fields.
pub(super) struct Described(pub(super) Vec<ShapeField>);

impl Described {
    fn field(&mut self, field: &Field, encoding: Encoding) {
        if field.name() != "message" {
            self.0.push(ShapeField { name: field.name().into(), encoding });
        }
    }
}

impl Visit for Described {
    fn record_f64(&mut self, field: &Field, _: f64) {
        self.field(field, Encoding::F64);
    }
    fn record_i64(&mut self, field: &Field, _: i64) {
        self.field(field, Encoding::I64);
    }
    fn record_u64(&mut self, field: &Field, _: u64) {
        self.field(field, Encoding::U64);
    }
    fn record_bool(&mut self, field: &Field, _: bool) {
        self.field(field, Encoding::Bool);
    }
    fn record_debug(&mut self, field: &Field, _: &dyn fmt::Debug) {
        self.field(field, Encoding::Text);
    }
}

/// Appends `value`. If `text` gets too long, it is shortened as the recorder would, but is never held whole.
fn write_shortened(text: &mut String, value: &dyn fmt::Debug) {
    let mut limited = Limited { text, digest: None };
    let _ = write!(limited, "{value:?}");
    if let Some(digest) = limited.digest {
        text.truncate(text.floor_char_boundary(KEPT));
        text.push_str(digest.mark().as_str());
    }
}

struct Limited<'a> {
    text: &'a mut String,
    /// That of the whole text, once it is too long.
    digest: Option<Digest>,
}

impl fmt::Write for Limited<'_> {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        if let Some(digest) = &mut self.digest {
            digest.add(piece.as_bytes());
            return Ok(());
        }
        let room = MAX_TEXT.saturating_sub(self.text.len());
        if piece.len() > room {
            self.digest.insert(Digest::of(self.text.as_bytes())).add(piece.as_bytes());
        }
        self.text.push_str(&piece[..piece.floor_char_boundary(room)]);
        Ok(())
    }
}
