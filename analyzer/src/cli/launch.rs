//! The pipeline that `test`, `soak`, `run` and `confirm` share: build a command, start it, supervise it, and check its
//! traces.

pub(super) mod cache;
pub(super) mod captured;
pub(super) mod cargo;
pub(super) mod go;
pub(super) mod launcher;
pub(super) mod outcome;
pub(super) mod place;
pub(super) mod private;
mod processes;
pub(super) mod program;
pub(super) mod recording;
pub(super) mod replay;
pub(super) mod results;
mod scratch;
mod shell;
pub(super) mod simulation;
pub(super) mod supervisor;
mod transcript;

/// An argument of the command, with the run's number in place of `{run}`.
fn numbered(word: &std::ffi::OsString, number: Option<usize>) -> std::ffi::OsString {
    match (word.to_str(), number) {
        (Some(text), Some(number)) => text.replace("{run}", &number.to_string()).into(),
        _ => word.clone(),
    }
}
