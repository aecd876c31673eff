//! Turns the findings of a Peerscope trace into text, JSON, HTML and the formats of CI systems.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`.

pub mod diff;
pub mod fisher;
pub mod html;
pub mod labels;
pub mod lexer;
pub mod messages;
pub mod plumbing;
pub mod prints;
pub mod project_files;
pub mod report;
pub mod rules;
#[cfg(feature = "schema")]
pub mod schema;
pub mod settings;
pub mod statistics;
#[cfg(test)]
mod tests;
pub mod words;
