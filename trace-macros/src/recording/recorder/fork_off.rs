//! The stub of the recorder's `fork` handling for systems without `fork`, such as Windows. No process there is a forked
//! child, so there is nothing to do.

use std::io;
use std::path::Path;

use super::Recorder;

pub(super) fn watch() {}

pub(super) fn is_new_child() -> bool {
    false
}

pub(super) fn resume_in_child(_recorder: &Recorder, _path: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
