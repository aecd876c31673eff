//! Texts that stand in the trace's table: an event says which it is, in a byte or two.

use peerscope_format::varint::{Sink, put_u64};

use super::{Arg, Layout, Sealed};

/// A text of the trace's table.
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
