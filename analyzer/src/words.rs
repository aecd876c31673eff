//! Short names and sentences for events: what the viewer shows, and what [queries](crate::query) search.

mod event;
pub mod names;
mod objects;
pub mod operations;
pub mod query;

pub use self::event::{event_text, fault};
