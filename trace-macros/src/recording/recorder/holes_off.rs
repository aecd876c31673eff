//! The stub of the recorder's SIGBUS handling for systems other than Unix.
//!
//! On Unix, the recorder must survive the truncation of its memory-mapped trace file. On these systems a mapped file
//! cannot be truncated, so there is nothing to do.

pub(super) fn were_covered() -> bool {
    false
}

pub(super) fn begin(_most: usize) {}

pub(super) fn cover_head(_start: *mut u8) {}

pub(super) fn cover(_start: *mut u8, _len: usize) {}
