//! Peerscope's event kinds, with readers and writers for its two trace formats. The recorder and the analyzer share
//! this crate.
//!
//! - [`vocabulary`]: every event kind and its fields.
//! - [`value`]: field values, ids, terms and log indexes.
//! - [`shape`]: the record layout of a call site.
//! - [`filter`]: the `PEERSCOPE` event filter.
//! - [`header`]: metadata about the recorded run.
//! - [`escape`]: safe printing of strings from a trace.
//! - `json` (feature `json`): the JSON Lines format, which other emitters should write.
//! - [`wire`] and [`varint`]: the native `.pscope` format, intended for Peerscope's own crates.
//!
//! A recorder registers one [`shape::Shape`] per call site and appends records. A reader decodes each [`shape::Record`]
//! into a typed [`vocabulary::Body`].

mod corrupt;
pub mod escape;
pub mod filter;
pub mod header;
#[cfg(feature = "json")]
pub mod json;
pub mod shape;
mod table;
pub mod value;
pub mod varint;
pub mod vocabulary;
pub mod wire;
