//! Builds a test command, starts it, supervises it, and checks its traces.
//!
//! It parses no command line and prints nothing. What a user should see meanwhile goes to an [`Observer`].

mod build_graph;
pub(crate) mod cache;
pub(crate) mod captured;
pub(crate) mod cargo;
mod error;
pub(crate) mod go;
pub(crate) mod launcher;
pub(crate) mod live;
mod observer;
pub(crate) mod os;
pub(crate) mod outcome;
pub(crate) mod place;
pub(crate) mod private;
mod processes;
pub(crate) mod program;
pub(crate) mod recording;
mod run;
pub(crate) mod scratch;
pub(crate) mod session;
pub(crate) mod shell;
pub(crate) mod simulation;
pub(crate) mod supervisor;
pub(crate) mod target;
pub(crate) mod transcript;
pub(crate) mod wrapper;

pub(crate) use self::error::Error;
pub(crate) use self::observer::Observer;
#[cfg(test)]
pub(crate) use self::observer::Silent;

/// An argument of the command, with the run's number in place of `{run}`.
fn numbered(word: &std::ffi::OsString, number: Option<usize>) -> std::ffi::OsString {
    match (word.to_str(), number) {
        (Some(text), Some(number)) => text.replace("{run}", &number.to_string()).into(),
        _ => word.clone(),
    }
}
