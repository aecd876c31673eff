//! Expands the paths that the user gave into the list of trace files to read.
//!
//! A folder is replaced by the trace files in it, and duplicates are removed. This module also detects whether a
//! process is still writing to a file.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use super::{Error, content};

/// The extensions of the traces in a folder.
pub(super) const EXTENSIONS: &[&str] = &["pscope", "jsonl", "ndjson"];

/// The error for a folder that has nothing to read.
pub(super) const NO_RUN: &str = "not the folder of a run: expected traces (.pscope, .jsonl, .ndjson) directly in it, or \
    logs (.log, .out, .err) in it or in one subfolder for each node; pass one run's folder, or the files by name";

/// The journal of `soak`, which is not a trace.
pub(super) const JOURNAL: &str = "journal.ndjson";

/// A file to read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Input {
    /// Its path.
    pub(super) path: PathBuf,
    /// Whether it was found in a folder. Such a file is skipped, instead of being an error, if it is not a trace.
    pub(super) by_folder: bool,
}

/// Expands `paths` to distinct files, and returns notes about the duplicates. A folder contributes the files directly
/// in it that have one of `extensions`, sorted by name.
pub(super) fn inputs(paths: &[PathBuf], extensions: &[&str]) -> Result<(Vec<Input>, Vec<String>), Error> {
    let mut all = Vec::new();
    for path in paths {
        if path.is_dir() && !content::is_stdin(path) {
            all.extend(in_folder(path, extensions)?.into_iter().map(|path| Input { path, by_folder: true }));
        } else {
            all.push(Input { path: path.clone(), by_folder: false });
        }
    }
    let (mut inputs, mut notes) = (Vec::<(Input, Option<Identity>)>::new(), Vec::new());
    for input in all {
        let identity = identity(&input.path);
        let same = inputs
            .iter_mut()
            .find(|(first, other)| if identity.is_some() { *other == identity } else { first.path == input.path });
        let Some((first, _)) = same else {
            inputs.push((input, identity));
            continue;
        };
        // A file that was also named explicitly counts as named.
        first.by_folder &= input.by_folder;
        let (again, first) = (input.path.display(), first.path.display());
        notes.push(match again.to_string() == first.to_string() {
            true => format!("{again}: given more than once; read only once"),
            false => format!("{again}: same file as {first}; read only once"),
        });
    }
    Ok((inputs.into_iter().map(|(input, _)| input).collect(), notes))
}

pub(super) fn in_folder(folder: &Path, extensions: &[&str]) -> Result<Vec<PathBuf>, Error> {
    let failed = |detail: String| Error { path: folder.to_owned(), detail };
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).map_err(|error| failed(format!("cannot be listed: {error}")))? {
        let path = entry.map_err(|error| failed(format!("cannot be listed: {error}")))?.path();
        // `gzip --keep` leaves two copies of one trace.
        let is_compressed = path.extension().is_some_and(|extension| extension == "gz");
        let plain = if is_compressed { path.with_extension("") } else { path.clone() };
        if is_compressed && plain.exists() || plain.ends_with(JOURNAL) {
            continue;
        }
        let extension = plain.extension().and_then(|extension| extension.to_str());
        // Keep a dangling link, so that it is reported as unreadable. Skip pipes, which might never end.
        let wanted = path.is_file() || !path.exists();
        if wanted && extension.is_some_and(|extension| extensions.contains(&extension)) {
            files.push(path);
        }
    }
    if files.is_empty() {
        return Err(failed(NO_RUN.into()));
    }
    files.sort();
    Ok(files)
}

/// The identity of a file: its device and inode.
#[cfg(unix)]
pub(super) type Identity = (u64, u64);
/// The identity of a file: its canonical path. This does not detect hard links.
#[cfg(not(unix))]
pub(super) type Identity = PathBuf;

#[cfg(unix)]
pub(super) fn identity(path: &Path) -> Option<Identity> {
    use std::os::unix::fs::MetadataExt;
    let metadata = fs::metadata(path).ok()?;
    Some((metadata.dev(), metadata.ino()))
}

#[cfg(not(unix))]
pub(super) fn identity(path: &Path) -> Option<Identity> {
    fs::canonicalize(path).ok()
}

/// Whether both paths lead to the same file, also through links.
pub fn is_same_file(one: &Path, other: &Path) -> bool {
    identity(one).is_some_and(|one| identity(other) == Some(one))
}

/// Returns whether a process is recording into the file. A recorder holds a lock on its file until it exits, for any
/// reason.
pub fn is_being_written(path: &Path) -> bool {
    File::open(path).is_ok_and(|file| is_locked(&file))
}

/// Whether the recorder of `file` is alive. The test takes a shared lock, so concurrent tests do not disturb each
/// other.
pub(super) fn is_locked(file: &File) -> bool {
    match file.try_lock_shared() {
        Ok(()) => {
            // An error is harmless, because closing the file also unlocks it.
            let _ = file.unlock();
            false
        }
        Err(TryLockError::WouldBlock) => true,
        Err(TryLockError::Error(_)) => false,
    }
}
