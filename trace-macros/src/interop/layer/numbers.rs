//! A fast path in the `tracing` layer for events whose fields are all numbers or booleans.
//!
//! Other fields are buffered first, because formatting them runs user code. Numbers need no user code, so they are
//! written straight into the trace record. A call site takes this path if an earlier event of it had only such fields.

use std::cell::Cell;
use std::fmt;

use peerscope_format::varint::{self, Sink, put_u64, zigzag};
use tracing::field::{Field, Visit};
use tracing::{Event, Metadata};

use super::values::{Values, signed};
use crate::recording::arg::Layout;
use crate::recording::recorder::Reserved;

/// A prediction that a call site's next event has the same numeric fields as an earlier one.
#[derive(Clone, Copy)]
pub(super) struct Numbers {
    /// The address of its metadata.
    site: usize,
    signature: u64,
    pub(super) shape: u32,
    count: u32,
}

/// The size of a thread's cache of call sites.
const SITES: usize = 64;

thread_local! {
    // The cached predictions. They have no destructor, so they stay usable while the thread is being torn down.
    static USUAL: [Cell<Numbers>; SITES] =
        const { [const { Cell::new(Numbers { site: 0, signature: 0, shape: 0, count: 0 }) }; SITES] };
}

impl Numbers {
    /// Returns the prediction for this call site, if there is one.
    #[inline(always)]
    pub(super) fn usual_at(metadata: &Metadata<'_>) -> Option<Numbers> {
        let site = std::ptr::from_ref(metadata) as usize;
        let known = USUAL.with(|sites| sites[(site >> 4) % SITES].get());
        (known.site == site).then_some(known)
    }

    /// Predicts that this call site's events have numeric fields like `values`, in records of this shape.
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

    /// Writes what [`Values::put`] would. Returns whether the event matched the prediction.
    #[inline(always)]
    pub(super) fn put(&self, event: &Event<'_>, out: &mut Reserved) -> bool {
        // Write an empty message.
        out.put(0);
        let mut writer = Writer { out, signature: 0, left: self.count, failed: false };
        event.record(&mut writer);
        !writer.failed && writer.signature == self.signature
    }
}

struct Writer<'o> {
    out: &'o mut Reserved,
    signature: u64,
    /// The number of values for which reserved space remains.
    left: u32,
    /// Whether a field did not match the prediction.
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
    /// Do not format the value here, because that runs user code, which may itself log.
    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {
        self.failed = true;
    }
}
