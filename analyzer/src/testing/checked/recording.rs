//! Starts the process-wide trace recorder for tests that use the `checked()` guard, and deletes unneeded trace files
//! when the process exits.
//!
//! The first guard starts the recorder, unless the program or the environment has already done so.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use peerscope::{__beside as beside, Builder};

use super::places::Place;

/// The files that may have to be removed when the process exits.
#[derive(Default)]
struct Leftovers {
    /// The id of the process that started recording. A forked child has its own file, and must not remove these.
    process: u32,
    /// The process's trace file, if only the guards asked for it.
    running: Option<PathBuf>,
    /// The traces of failed tests, each with whether the test failed by itself and not through a finding.
    failed: Vec<(PathBuf, bool)>,
}

fn leftovers() -> MutexGuard<'static, Leftovers> {
    static LEFTOVERS: Mutex<Leftovers> = Mutex::new(Leftovers { process: 0, running: None, failed: Vec::new() });
    LEFTOVERS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts recording if necessary, and returns the path of the trace. The environment or the program may have chosen it.
/// Otherwise it is a temporary file named after `test`, which is removed at exit.
///
/// # Errors
/// A one-line message if the file cannot be created.
pub(super) fn start(test: &str) -> Result<PathBuf, String> {
    // Tests that start at the same time wait here, and then find the recorder running.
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
    // Other code may have started the recorder in the meantime.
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

/// Notes that `path` is the trace of a failed test. If the test failed `by_itself`, the panic may have been expected,
/// as with `#[should_panic]`. Only the exit status of the process shows that.
pub(super) fn has_failed(path: &Path, by_itself: bool) {
    leftovers().failed.push((path.to_owned(), by_itself));
}

/// The traces of tests that have failed so far.
pub(super) fn failed() -> Vec<PathBuf> {
    leftovers().failed.iter().map(|(path, _)| path.clone()).collect()
}

/// Removes the temporary trace file. Code that aborts the process must call this itself.
pub(super) fn clean_up() {
    if let Some(running) = leftovers().running.take() {
        // If this fails, the file is merely left behind.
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
        // Ignore errors: the file may already have been removed.
        expected.for_each(|(path, _)| drop(fs::remove_file(path)));
    }
}
