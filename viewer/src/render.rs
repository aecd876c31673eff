//! Lays out and paints one frame of the timeline.

pub mod arrangement;
pub mod colors;
pub mod layout;
pub mod paint;
pub mod picture;
pub(crate) mod story;
