//! Writes the file of [`super::protocol`]. All its state is in the mapping, which a copy of the process shares.

use core::ffi::CStr;
use core::sync::atomic::{AtomicU8, AtomicU64, AtomicUsize, Ordering::Relaxed};

use super::protocol::{Ending, FILE_BYTES, HEADER_WORDS, Head, Header, MAX_VALUE_BYTES, Tag};
use crate::kernel::{self, input};

const FILE_WORDS: usize = FILE_BYTES / 8;

/// The address of the mapping, or 0.
static START: AtomicUsize = AtomicUsize::new(0);

pub(crate) fn open(path: &CStr) -> Option<()> {
    const READ_WRITE_FILE: usize = 2;
    const READ_WRITE_MEMORY: usize = 3;
    const SHARED: usize = 1;
    // Among the other mappings, it would move the program's stacks and heaps.
    const FAR_AWAY: usize = 1 << 44;
    // SAFETY: the path ends with a zero.
    let file = usize::try_from(unsafe { kernel::call(kernel::OPEN, [input(path), READ_WRITE_FILE]) }).ok()?;
    // SAFETY: the address is only a hint, so the kernel chooses an unused one.
    let start = unsafe { kernel::call(kernel::MMAP, [FAR_AWAY, FILE_BYTES, READ_WRITE_MEMORY, SHARED, file, 0]) };
    kernel::close(file as i32);
    START.store(usize::try_from(start).ok()?, Relaxed);
    Some(())
}

#[derive(Clone, Copy)]
pub(super) struct File(&'static [AtomicU64]);

impl File {
    pub(super) fn get() -> Option<File> {
        let start = START.load(Relaxed) as *const AtomicU64;
        // SAFETY: the mapping has this size, and is never removed.
        (!start.is_null()).then(|| File(unsafe { core::slice::from_raw_parts(start, FILE_WORDS) }))
    }

    pub(super) fn header(self, word: Header) -> u64 {
        self.0[word as usize].load(Relaxed)
    }

    pub(super) fn set_header(self, word: Header, value: u64) {
        self.0[word as usize].store(value, Relaxed);
    }

    pub(super) fn is_full(self) -> bool {
        self.header(Header::IsFull) == 1
    }

    fn end(self) -> usize {
        HEADER_WORDS + self.header(Header::Length) as usize
    }

    /// Returns the position of the next entry, if that many words fit after its head. No entry follows one that did not.
    fn reserve(self, words: usize) -> Option<usize> {
        if self.end() + 1 + words > FILE_WORDS {
            self.set_header(Header::IsFull, 1);
        }
        (!self.is_full()).then(|| self.end())
    }

    /// Completes the next entry, whose `words` after the head are written.
    fn commit(self, head: Head, words: usize) {
        self.0[self.end()].store(head.encode(), Relaxed);
        self.set_header(Header::Length, self.header(Header::Length) + 1 + words as u64);
    }

    /// Adds an entry, and returns its position.
    pub(super) fn push(self, head: Head, words: &[u64]) -> Option<usize> {
        let position = self.reserve(words.len())?;
        for (place, word) in self.0[position + 1..].iter().zip(words) {
            place.store(*word, Relaxed);
        }
        self.commit(head, words.len());
        Some(position)
    }

    /// Raises the amount of the entry at `position`. Returns false if that is at its maximum.
    pub(super) fn add_one(self, position: usize) -> bool {
        let word = self.0[position].load(Relaxed);
        let fits = word as u32 != u32::MAX;
        if fits {
            self.0[position].store(word + 1, Relaxed);
        }
        fits
    }

    /// Returns false if a value may not fit.
    pub(super) fn begin_value(self) -> bool {
        self.set_header(Header::ValueBytes, 0);
        self.set_ending(Ending::Crashed);
        self.reserve(MAX_VALUE_BYTES / 8).is_some()
    }

    /// Adds to the text of the value. Returns false if not all of it has fit.
    pub(super) fn add_text(self, text: &[u8]) -> bool {
        let start = self.0[self.end() + 1..][..MAX_VALUE_BYTES / 8].as_ptr().cast::<AtomicU8>();
        // SAFETY: these are the bytes of those words, and one thread runs at a time.
        let bytes = unsafe { core::slice::from_raw_parts(start, MAX_VALUE_BYTES) };
        let length = self.header(Header::ValueBytes) as usize;
        for (place, byte) in bytes[length..].iter().zip(text) {
            place.store(*byte, Relaxed);
        }
        self.set_header(Header::ValueBytes, MAX_VALUE_BYTES.min(length + text.len()) as u64);
        length + text.len() <= MAX_VALUE_BYTES
    }

    pub(super) fn ending(self) -> Ending {
        Ending::from_number(self.header(Header::ValueEnding))
    }

    pub(super) fn set_ending(self, ending: Ending) {
        self.set_header(Header::ValueEnding, ending as u64);
    }

    pub(super) fn end_value(self) {
        let bytes = self.header(Header::ValueBytes) as u32;
        self.commit(Head { tag: Tag::Value, subject: self.ending() as u32, amount: bytes }, bytes.div_ceil(8) as usize);
    }
}
