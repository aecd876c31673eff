//! Lists folders whose files decide a result, so that no error may be dropped.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};

/// Returns the paths in `folder`, sorted. There are none if there is no such folder.
pub fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let listing = match fs::read_dir(folder) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => return Ok(Vec::new()),
        listing => listing?,
    };
    let mut paths = listing.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

/// Returns the regular files below `root` that a compiler could find, and links to such files. It leaves out each file and
/// folder that `is_wanted` rejects.
pub(crate) fn sources(root: &Path, is_wanted: impl FnMut(&DirEntry) -> bool) -> io::Result<Vec<PathBuf>> {
    // A project can hold the data of another user, such as a container's, and a running test can remove its folders.
    let is_hidden_from_compiler =
        |error: &io::Error| matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::NotFound);
    let mut files = Vec::new();
    for entry in WalkDir::new(root).min_depth(1).sort_by_file_name().into_iter().filter_entry(is_wanted) {
        match entry {
            Ok(entry) => files.extend(entry.path().is_file().then(|| entry.into_path())),
            Err(error) if error.io_error().is_some_and(is_hidden_from_compiler) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(files)
}

/// Whether the name of `path` starts with a dot.
pub fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn a_missing_folder_is_empty_and_an_unreadable_one_is_an_error() {
        let root = tempfile::tempdir().unwrap();
        let [missing, looping] = ["missing", "looping"].map(|name| root.path().join(name));
        crate::os::link(&looping, &looping).unwrap();
        assert!(entries(&missing).unwrap().is_empty() && sources(&missing, |_| true).unwrap().is_empty());
        assert!(entries(&looping).is_err() && sources(&looping, |_| true).is_err());
    }
}
