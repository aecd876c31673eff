//! Time axes, and the mapping from time to pixels.

pub mod axis;
pub mod clock;
pub(crate) mod quiet;
pub mod timescale;
