//! Facts about RPCs and messages.

pub(crate) mod guesses;
pub(crate) mod rpcs;
