//! Foreign events that have only numbers. For those no code of the user's is run, so that they need not be collected first: they go
//! straight to their places in the record.

use std::cell::Cell;
use std::fmt;

use peerscope_format::varint::{self, Sink, put_u64, zigzag};
use tracing::field::{Field, Visit};
use tracing::{Event, Metadata};

use super::values::{Values, signed};
use crate::recording::arg::Layout;
use crate::recording::recorder::Reserved;

/// What the last event of a call site had: numbers and nothing else. The next one probably has the same.
#[derive(Clone, Copy)]
pub(super) struct Numbers {
    /// The address of its metadata.
    site: usize,
    signature: u64,
    pub(super) shape: u32,
    count: u32,
}

/// Call sites that a thread remembers.
const SITES: usize = 64;

thread_local! {
    // No destructor.
    static USUAL: [Cell<Numbers>; SITES] =
        const { [const { Cell::new(Numbers { site: 0, signature: 0, shape: 0, count: 0 }) }; SITES] };
}

impl Numbers {
    /// What the call site of this metadata usually has, if that is only numbers.
    #[inline(always)]
    pub(super) fn usual_at(metadata: &Metadata<'_>) -> Option<Numbers> {
        let site = std::ptr::from_ref(metadata) as usize;
        let known = USUAL.with(|sites| sites[(site >> 4) % SITES].get());
        (known.site == site).then_some(known)
    }

    /// From now on these numbers are expected there, in records of this shape.
    pub(super) fn are_usual_at(metadata: &Metadata<'_>, values: &Values, shape: u32) {
        let site = std::ptr::from_ref(metadata) as usize;
        let numbers = Numbers { site, signature: values.signature, shape, count: values.len() as u32 };
        USUAL.with(|sites| sites[(site >> 4) % SITES].set(numbers));
    }

    /// The most bytes that [`Numbers::put`] will write.
    #[inline(always)]
    pub(super) fn max_len(&self) -> usize {
        1 + self.count as usize * varint::MAX_LEN
    }

    /// Writes what [`Values::put`] would; whether the event has what was expected.
    #[inline(always)]
    pub(super) fn put(&self, event: &Event<'_>, out: &mut Reserved) -> bool {
        // No message.
        out.put(0);
        let mut writer = Writer { out, signature: 0, left: self.count, failed: false };
        event.record(&mut writer);
        !writer.failed && writer.signature == self.signature
    }
}

struct Writer<'o> {
    out: &'o mut Reserved,
    signature: u64,
    /// There is room for so many more.
    left: u32,
    /// Something came that was not expected.
    failed: bool,
}

impl Writer<'_> {
    #[inline(always)]
    fn number(&mut self, field: &Field, layout: Layout, put: impl FnOnce(&mut Reserved)) {
        if self.left == 0 {
            self.failed = true;
            return;
        }
        self.left -= 1;
        self.signature = signed(self.signature, field, layout);
        self.out.put_at_once(put);
    }
}

impl Visit for Writer<'_> {
    #[inline]
    fn record_f64(&mut self, field: &Field, value: f64) {
        self.number(field, Layout::F64, |out| out.put_slice(&value.to_bits().to_le_bytes()));
    }
    #[inline]
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.number(field, Layout::I64, |out| put_u64(out, zigzag(value)));
    }
    #[inline]
    fn record_u64(&mut self, field: &Field, value: u64) {
        self.number(field, Layout::U64, |out| put_u64(out, value));
    }
    #[inline]
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.number(field, Layout::Bool, |out| put_u64(out, u64::from(value)));
    }
    fn record_str(&mut self, _: &Field, _: &str) {
        self.failed = true;
    }
    /// Not formatted here: that is the user's code, which may itself log.
    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {
        self.failed = true;
    }
}
