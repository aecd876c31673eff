//! A soak's output directory: where each run is kept, and which of its files are traces.

use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_run::outcome::CHILDREN;
use peerscope_run::place::candidates;
use peerscope_run::private;

use super::journal::{JOURNAL, Records};

pub use peerscope_run::place::traces;

const PASSED: &str = "passed";
const INTERRUPTED: &str = "interrupted";

/// Where a run executes, and where it stays if it fails or `--keep` is given.
pub fn of_run(root: &Path, run: usize) -> PathBuf {
    root.join(run.to_string())
}

/// Where a passing run is kept for comparison.
pub(crate) fn of_passed(root: &Path, run: usize) -> PathBuf {
    of_run(&root.join(PASSED), run)
}

pub fn find(root: &Path, run: usize) -> Option<PathBuf> {
    [of_run(root, run), of_passed(root, run)].into_iter().find(|folder| folder.is_dir())
}

pub(crate) fn keep_passed(root: &Path, run: usize) -> io::Result<()> {
    private::create_dir_all(&root.join(PASSED))?;
    fs::rename(of_run(root, run), of_passed(root, run))
}

/// Moves an unfinished run out of the way. Its traces were not checked, so they are not deleted.
pub(crate) fn set_aside(root: &Path, run: usize) -> io::Result<()> {
    while let Some(folder) = find(root, run) {
        let parent = root.join(INTERRUPTED);
        private::create_dir_all(&parent)?;
        let (mut target, mut attempt) = (of_run(&parent, run), 1);
        while target.exists() {
            attempt += 1;
            target = parent.join(format!("{run}.{attempt}"));
        }
        fs::rename(folder, target)?;
    }
    Ok(())
}

/// Removes what a soak without failures kept in case of one. Directories with other contents stay.
pub(crate) fn clean(root: &Path, records: &Records) {
    for run in records.keys() {
        let _ = fs::remove_dir_all(of_passed(root, *run));
    }
    let _ = fs::remove_file(root.join(JOURNAL));
    let _ = fs::remove_dir(root.join(PASSED));
    let _ = fs::remove_dir(root);
}

/// Whether any file in or below `folder` has the name of a trace but is not among `checked`.
pub(crate) fn has_unchecked(folder: &Path, checked: &[PathBuf]) -> bool {
    let is_checked = |file: &PathBuf| checked.iter().any(|other| other.file_name() == file.file_name());
    let mut entries = fs::read_dir(folder).into_iter().flatten().flatten();
    !candidates(folder).iter().all(is_checked)
        || entries.any(|entry| {
            let checked = if entry.file_name() == CHILDREN { checked } else { &[] };
            entry.file_type().is_ok_and(|it| it.is_dir()) && has_unchecked(&entry.path(), checked)
        })
}
