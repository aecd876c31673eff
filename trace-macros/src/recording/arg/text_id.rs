//! An event argument that refers to an interned string.
//!
//! The string is stored once, in the trace's string table. An event stores only its index, which usually takes one or
//! two bytes.

use peerscope_format::varint::{Sink, put_u64};

use super::{Arg, Layout, Sealed};

/// The index of a string in the trace's string table.
#[derive(Clone, Copy, Debug)]
pub struct TextId(pub(crate) u32);

impl Sealed for TextId {}

impl Arg for TextId {
    const LAYOUT: Layout = Layout::TextRef;
    fn max_len(&self) -> usize {
        u32::BITS.div_ceil(7) as usize
    }
    fn put(&self, sink: &mut impl Sink) {
        put_u64(sink, u64::from(self.0));
    }
}
