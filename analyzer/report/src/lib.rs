//! Turns the findings of a Peerscope trace into text, JSON, HTML, tables and the formats of CI systems.
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`, which re-exports the stable parts.

#[doc(hidden)]
pub mod answers;
#[doc(hidden)]
pub mod diff;
#[doc(hidden)]
pub mod executions;
#[doc(hidden)]
pub mod fisher;
#[doc(hidden)]
pub mod forwards;
#[doc(hidden)]
pub mod html;
#[doc(hidden)]
pub mod labels;
pub mod messages;
#[doc(hidden)]
pub mod plumbing;
#[doc(hidden)]
pub mod prints;
mod project_files;
pub mod report;
pub mod rules;
pub mod settings;
#[doc(hidden)]
pub mod statistics;
pub mod tables;
#[cfg(test)]
mod tests;
#[doc(hidden)]
pub mod words;
