//! Compact storage for the records that analysis derives from a trace, such as lock holds, waits and RPCs. There can be
//! millions, so each is packed into a few bytes and decoded on access.

pub(crate) mod list;
pub(crate) mod packed;
