//! Shortens a long text in a way that keeps different ones different, because rules compare them.
//!
//! The text loses its end, and gets a digest of the whole instead, as in `abc[... #0123456789abcdef]`. The result has
//! at most [`MAX_TEXT`] bytes, so it is never shortened again.

use super::MAX_TEXT;

const MARK_LEN: usize = "[... #0123456789abcdef]".len();
/// The most bytes that are kept of a long text.
pub(crate) const KEPT: usize = MAX_TEXT - MARK_LEN;
/// A longer text gets [`NO_DIGEST`], which bounds the time. A rule does not compare such a text.
const MAX_DIGESTED: usize = 16 << 20;
const NO_DIGEST: &str = "[... cut]";

/// The digest of a text that arrives in pieces: FNV-1a, in 64 bits.
pub(crate) struct Digest {
    hash: u64,
    len: usize,
}

impl Digest {
    pub(crate) fn of(start: &[u8]) -> Self {
        let mut digest = Digest { hash: 0xcbf2_9ce4_8422_2325, len: 0 };
        digest.add(start);
        digest
    }

    pub(crate) fn add(&mut self, piece: &[u8]) {
        self.len = self.len.saturating_add(piece.len());
        if self.len > MAX_DIGESTED {
            return;
        }
        for byte in piece {
            self.hash = (self.hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    /// Returns what follows the kept part. It allocates nothing, because a record may be open.
    pub(crate) fn mark(&self) -> Mark {
        let mut bytes = *b"[... #0000000000000000]";
        if self.len > MAX_DIGESTED {
            bytes[..NO_DIGEST.len()].copy_from_slice(NO_DIGEST.as_bytes());
            return Mark { bytes, len: NO_DIGEST.len() };
        }
        let digits = bytes["[... #".len()..MARK_LEN - 1].iter_mut();
        for (place, digit) in digits.rev().enumerate() {
            *digit = b"0123456789abcdef"[(self.hash >> (4 * place)) as usize & 15];
        }
        Mark { bytes, len: MARK_LEN }
    }
}

pub(crate) struct Mark {
    bytes: [u8; MARK_LEN],
    len: usize,
}

impl Mark {
    pub(crate) fn as_str(&self) -> &str {
        // All its bytes are ASCII.
        std::str::from_utf8(&self.bytes[..self.len]).unwrap_or(NO_DIGEST)
    }
}

/// Returns the two parts that replace a text of more than [`MAX_TEXT`] bytes.
#[cold]
#[inline(never)]
pub(crate) fn cut(text: &str) -> (&str, Mark) {
    (&text[..text.floor_char_boundary(KEPT)], Digest::of(text.as_bytes()).mark())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_huge_text_gets_no_digest() {
        assert_eq!(cut(&"x".repeat(MAX_DIGESTED + 1)).1.as_str(), NO_DIGEST);
    }
}
