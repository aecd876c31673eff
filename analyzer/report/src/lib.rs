//! Turns the findings of a Peerscope trace into text, JSON, HTML and the formats of CI systems.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`, which re-exports the stable parts.

#[doc(hidden)]
pub mod diff;
#[doc(hidden)]
pub mod fisher;
#[doc(hidden)]
pub mod html;
#[doc(hidden)]
pub mod labels;
pub mod messages;
#[doc(hidden)]
pub mod plumbing;
#[doc(hidden)]
pub mod prints;
pub mod project_files;
pub mod report;
pub mod rules;
pub mod settings;
#[doc(hidden)]
pub mod statistics;
#[cfg(test)]
mod tests;
#[doc(hidden)]
pub mod words;
