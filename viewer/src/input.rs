//! Loads and follows trace files in the background, and asks the `peerscope` command about their lines.

pub(crate) mod ask;
pub mod follow;
pub mod load;
pub mod memory;
pub mod remedy;
pub(crate) mod replay;
pub(crate) mod search;
pub(crate) mod source;
mod twin;
