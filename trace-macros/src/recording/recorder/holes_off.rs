//! Where a file that is mapped cannot be cut short, no mapping ever loses it.

pub(super) fn were_covered() -> bool {
    false
}

pub(super) fn begin(_most: usize) {}

pub(super) fn cover_head(_start: *mut u8) {}

pub(super) fn cover(_start: *mut u8, _len: usize) {}
