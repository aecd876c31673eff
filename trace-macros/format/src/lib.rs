//! Peerscope's event kinds and trace formats, shared by the recorder and the analyzer.
//!
//! You rarely need this crate directly. To record a Rust program, use the crate `peerscope`. To read or check a trace,
//! use `peerscope-analyzer`, which re-exports the event types. Come here to look up an event, or to write an emitter.
//!
//! # Example: the events that show a double vote
//!
//! An emitter in any language can write these lines, from which `peerscope check` reports `double-vote`:
//!
//! ```text
//! {"peerscope":1,"unit":"ns"}
//! {"ts":1000,"peer":0,"term":1,"kind":"vote","for":1}
//! {"ts":2000,"peer":0,"term":1,"kind":"vote","for":2}
//! ```
//!
//! `ts`, `peer` and `term` are valid on every event. The vocabulary defines the other fields of each kind:
//!
//! ```
//! use peerscope_format::vocabulary::Kind;
//!
//! let kind = Kind::from_name("vote").unwrap();
//! assert_eq!(kind, Kind::Vote);
//! assert!(kind.has_field("for"));
//! ```
//!
//! # Modules
//!
//! - [`vocabulary`]: every event kind and its fields.
//! - [`value`] and [`shape`]: field values, and untyped access to them.
//! - [`header`]: metadata about the recorded run.
//! - [`filter`]: the syntax of the `PEERSCOPE` event filter.
//! - `json` (feature `json`): the JSON Lines format, which other emitters should write.

mod corrupt;
#[doc(hidden)]
pub mod earlier;
#[doc(hidden)]
pub mod escape;
pub mod filter;
pub mod header;
#[cfg(feature = "json")]
pub mod json;
#[doc(hidden)]
pub mod marks;
#[doc(hidden)]
pub mod print;
pub mod shape;
mod table;
pub mod value;
#[doc(hidden)]
pub mod varint;
pub mod vocabulary;
#[doc(hidden)]
pub mod wire;
