//! Builds a test command, starts it, supervises it, and checks its traces.
//!
//! It parses no command line and prints nothing. What a user should see meanwhile goes to an [`Observer`].
//!
//! This crate is internal, and any release may change it. Use `peerscope-analyzer`.

#![allow(missing_docs, reason = "an item is public only for the crates above this one")]

mod build_graph;
pub mod cache;
pub mod captured;
mod error;
#[path = "../go/driver/mod.rs"]
pub mod go;
pub mod latest;
pub mod launcher;
pub mod live;
mod observer;
pub mod os;
pub mod outcome;
pub mod place;
pub mod private;
mod processes;
pub mod program;
pub mod recording;
mod run;
#[path = "../rust/mod.rs"]
pub mod rust;
pub mod scratch;
pub mod session;
pub mod shell;
pub mod simulation;
pub mod supervisor;
pub mod target;
pub mod transcript;
pub mod wrapper;

pub use self::error::Error;
pub use self::observer::{Observer, Silent};

/// An argument of the command, with the run's number in place of `{run}`.
fn numbered(word: &std::ffi::OsString, number: Option<usize>) -> std::ffi::OsString {
    match (word.to_str(), number) {
        (Some(text), Some(number)) => text.replace("{run}", &number.to_string()).into(),
        _ => word.clone(),
    }
}
