//! The shares of a file's lines from which something counts as its convention.

pub(crate) fn is_most(part: usize, whole: usize) -> bool {
    part > 0 && 2 * part >= whole
}

pub(crate) fn is_nearly_all(part: usize, whole: usize) -> bool {
    part > 0 && 5 * part >= 4 * whole
}
