//! The recorder of the process: begun by the first guard, unless somebody did before.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use peerscope::{__beside as beside, Builder};

use super::places::Place;

/// What goes when the process ends.
#[derive(Default)]
struct Leftovers {
    /// The process that began to record: one that it forks has a file of its own.
    process: u32,
    /// What it records, if nobody asked for that file but the guards.
    running: Option<PathBuf>,
    /// Traces of tests that failed, each with whether it did so by itself.
    failed: Vec<(PathBuf, bool)>,
}

fn leftovers() -> MutexGuard<'static, Leftovers> {
    static LEFTOVERS: Mutex<Leftovers> = Mutex::new(Leftovers { process: 0, running: None, failed: Vec::new() });
    LEFTOVERS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Where the process records: where the environment or the program itself says, else into a file that goes when the process
/// ends. `test` is the one that asks.
///
/// # Errors
/// If there can be no such file: a line that says why.
pub(super) fn start(test: &str) -> Result<PathBuf, String> {
    // Others that begin meanwhile wait here, and find it begun.
    let mut leftovers = leftovers();
    if leftovers.process == 0 {
        leftovers.process = std::process::id();
        beside::at_end(has_ended);
    }
    if peerscope::is_recording() {
        return peerscope::trace_path().ok_or_else(|| "the trace location is unknown".into());
    }
    let place = Place::find();
    fs::create_dir_all(&place.folder).map_err(|error| format!("{}: {error}", place.folder.display()))?;
    let begun = Builder::new(place.running(test)).start();
    // Somebody else may have begun since.
    let path = peerscope::trace_path();
    match (begun, path) {
        (Ok(()), Some(path)) => {
            leftovers.running = Some(path.clone());
            Ok(path)
        }
        (Err(_), Some(path)) => Ok(path),
        (Err(error), None) => Err(error.to_string()),
        (Ok(()), None) => Err("the recorder has no file".into()),
    }
}

/// The trace at `path` is that of a test that has failed. If it did so `by_itself`, by a panic, that may be what was asked for: then
/// the test passes, which only the end of the process shows.
pub(super) fn has_failed(path: &Path, by_itself: bool) {
    leftovers().failed.push((path.to_owned(), by_itself));
}

/// The traces of tests that have failed so far.
pub(super) fn failed() -> Vec<PathBuf> {
    leftovers().failed.iter().map(|(path, _)| path.clone()).collect()
}

/// Removes what only guards have read; whoever aborts the process does it himself.
pub(super) fn clean_up() {
    if let Some(running) = leftovers().running.take() {
        // It is of use to nobody, also where it stays.
        let _ = fs::remove_file(running);
    }
}

fn has_ended(status: Option<i32>) {
    if leftovers().process != std::process::id() {
        return;
    }
    clean_up();
    if status == Some(0) {
        let expected = std::mem::take(&mut leftovers().failed).into_iter().filter(|(_, by_itself)| *by_itself);
        // Whoever removed one was quicker.
        expected.for_each(|(path, _)| drop(fs::remove_file(path)));
    }
}
