//! Facts about shared variables and invariants.

pub(crate) mod invariants;
pub(crate) mod updates;
pub(crate) mod versions;
