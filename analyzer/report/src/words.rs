//! Human-readable names and one-line descriptions of trace events, such as "votes for peer 1 in term 2". The viewer
//! displays them, and [queries](crate::words::filter) search them.

pub mod answers;
mod event;
pub mod field;
pub mod filter;
mod message;
pub mod names;
mod objects;
pub mod operations;
pub mod story;

pub use self::event::{event_text, fault, with_own_fields};
