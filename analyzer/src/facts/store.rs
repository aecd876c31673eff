//! Compact storage for facts.

pub(crate) mod list;
pub(crate) mod packed;
