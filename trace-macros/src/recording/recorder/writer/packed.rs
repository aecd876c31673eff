//! Encodes the values of a lock event (lock id, sequence number and source line) into one 64-bit word.
//!
//! The acquire record, its copy in the task's slot and the release record all have the same values. So the values are
//! encoded once, and each of the three is written with a single store.

use std::num::NonZeroU64;

/// In little-endian order: a length byte, then that many bytes of varints.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Packed(pub(in crate::recording::recorder) NonZeroU64);

impl Packed {
    /// Returns `None` if a value needs more than four bytes, or all need more than seven.
    #[inline(always)]
    pub(super) fn new(lock: u64, seq: u64, line: u32) -> Option<Self> {
        let (word, len) = prepend(lock, prepend(seq, prepend(u64::from(line), (0, 0))?)?)?;
        NonZeroU64::new(word << 8 | len).filter(|_| len < 8).map(Packed)
    }

    /// The varints, padded with zeros.
    #[inline(always)]
    pub(crate) fn word(self) -> u64 {
        self.0.get() >> 8
    }

    /// The length in bytes, without the padding.
    #[inline(always)]
    pub(super) fn len(self) -> usize {
        usize::from(self.0.get() as u8)
    }
}

/// Inserts the varint of `value` before the `len` bytes of `word`.
#[inline(always)]
fn prepend(value: u64, (word, len): (u64, u64)) -> Option<(u64, u64)> {
    // Adding the high bits to themselves shifts them left, which frees a byte's continuation bit.
    let continued = |bytes: u64, bit: u32| bytes + (bytes >> bit << bit) + (1 << bit);
    Some(match value {
        ..0x80 => (word << 8 | value, len + 1),
        0x80..0x4000 => (word << 16 | continued(value, 7), len + 2),
        0x4000..0x20_0000 => (word << 24 | continued(continued(value, 7), 15), len + 3),
        0x20_0000..0x1000_0000 => (word << 32 | continued(continued(continued(value, 7), 15), 23), len + 4),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use peerscope_format::varint::put_u64;

    use super::*;

    #[test]
    fn matches_the_general_encoder_at_every_length() {
        let edges = || (0..32).flat_map(|bit| [(1 << bit) - 1, 1 << bit, 0x9e37_79b9 >> bit]);
        for (lock, seq) in edges().flat_map(|lock| edges().chain([u64::MAX]).map(move |seq| (lock, seq))) {
            for line in [0, 1, 127, 128, 20_000, 1 << 21, u32::MAX] {
                let (values, mut expected) = ([lock, seq, u64::from(line)], Vec::new());
                values.iter().for_each(|value| put_u64(&mut expected, *value));
                let fits = expected.len() < 8 && values.iter().all(|value| *value < 1 << 28);
                let bytes = |packed: Packed| packed.word().to_le_bytes()[..packed.len()].to_vec();
                assert_eq!(Packed::new(lock, seq, line).map(bytes), fits.then_some(expected), "{values:?}");
            }
        }
    }
}
