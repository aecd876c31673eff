//! Where nothing forks, nobody is a child.

use std::io;
use std::path::Path;

use super::Recorder;

pub(super) fn watch() {}

pub(super) fn is_new_child() -> bool {
    false
}

pub(super) fn go_on(_recorder: &Recorder, _path: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
