//! Filters for trace events, such as `topic:vote peer:0,1 index>7 -heartbeat`.
//!
//! Each word is a condition on an event's context, a field, a duration, or its description. An event must match every
//! word.

pub use super::filter::Query;
