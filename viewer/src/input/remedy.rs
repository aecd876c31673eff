//! Formats an I/O error as one line that names the file, the cause and a suggested fix.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

use peerscope_report::report::escape::escape;

/// Describes a failure to read or write `file`. The viewer's own errors, of kind `Other`, include their remedy.
pub fn describe(file: &Path, error: &io::Error) -> String {
    let remedy = match error.kind() {
        ErrorKind::Other => "",
        ErrorKind::NotFound | ErrorKind::NotADirectory => "; check the path and that its folder exists",
        ErrorKind::PermissionDenied => "; check the permissions of the file and its folder, or use another folder",
        ErrorKind::ReadOnlyFilesystem => "; use a writable folder",
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => "; free some disk space",
        ErrorKind::InvalidFilename => "; use a shorter or simpler name",
        ErrorKind::InvalidData => "; save the file as UTF-8",
        _ => "; check the file and its drive",
    };
    format!("{}: {error}{remedy}", escape(&file.to_string_lossy()))
}

/// Checks that a trace file or folder can be opened.
///
/// # Errors
/// Returns the message from [`describe`] if it cannot be opened.
pub fn check_readable(path: &Path) -> Result<(), String> {
    let opened = fs::metadata(path).and_then(|metadata| match metadata.file_type() {
        kind if kind.is_dir() => fs::read_dir(path).map(drop),
        kind if kind.is_file() => File::open(path).map(drop),
        // Opening a pipe would block.
        _ => Ok(()),
    });
    opened.map_err(|error| describe(path, &error))
}
