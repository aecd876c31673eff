//! A soak's output directory: where each run is kept, and which of its files are traces.

use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_report::report::twin::PASSING;
use peerscope_run::os::listing;
use peerscope_run::outcome::CHILDREN;
use peerscope_run::place::candidates;
use peerscope_run::private;

use super::journal::{JOURNAL, Records};

pub(super) use peerscope_run::place::traces;

const PASSED: &str = "passed";
const INTERRUPTED: &str = "interrupted";

/// Where a run executes, and where it stays if it fails or `--keep` is given.
pub(crate) fn of_run(root: &Path, run: usize) -> PathBuf {
    root.join(run.to_string())
}

/// Where a passing run is kept for comparison.
fn of_passed(root: &Path, run: usize) -> PathBuf {
    of_run(&root.join(PASSED), run)
}

/// Returns the folder of a run, if it is still there.
pub(crate) fn find(root: &Path, run: usize) -> Option<PathBuf> {
    [of_run(root, run), of_passed(root, run)].into_iter().find(|folder| folder.is_dir())
}

/// Moves a passing run to where it is kept for comparison.
pub(super) fn keep_passed(root: &Path, run: usize) -> io::Result<()> {
    private::create_dir_all(&root.join(PASSED))?;
    fs::rename(of_run(root, run), of_passed(root, run))
}

/// Moves an unfinished run out of the way. Its traces were not checked, so they are not deleted.
pub(super) fn set_aside(root: &Path, run: usize) -> io::Result<()> {
    while let Some(folder) = find(root, run) {
        let parent = root.join(INTERRUPTED);
        private::create_dir_all(&parent)?;
        // A run can be interrupted more than once.
        let mut target = of_run(&parent, run);
        let mut attempt = 1;
        while target.exists() {
            attempt += 1;
            target = parent.join(format!("{run}.{attempt}"));
        }
        fs::rename(folder, target)?;
    }
    Ok(())
}

/// Removes what a soak without failures kept in case of one. Directories with other contents stay.
pub(super) fn clean(root: &Path, records: &Records) {
    for run in records.keys() {
        let _ = fs::remove_dir_all(of_passed(root, *run));
    }
    let _ = fs::remove_file(root.join(JOURNAL));
    let _ = fs::remove_dir(root.join(PASSED));
    let _ = fs::remove_dir(root);
}

/// Whether any file in or below `folder` has the name of a trace but is not among `checked`, or may have one,
/// because a folder cannot be listed.
pub(super) fn has_unchecked(folder: &Path, checked: &[PathBuf]) -> bool {
    let is_checked = |file: &PathBuf| checked.iter().any(|checked_file| checked_file.file_name() == file.file_name());
    if !candidates(folder).iter().all(is_checked) {
        return true;
    }

    let Ok(entries) = listing::entries(folder) else { return true };
    // The passing twin of a provoked failure was checked as a run of its own.
    let mut directories = entries.iter().filter(|path| path.is_dir() && !path.is_symlink() && !path.ends_with(PASSING));
    // Of all subdirectories, only that of the child processes is checked.
    directories.any(|directory| has_unchecked(directory, if directory.ends_with(CHILDREN) { checked } else { &[] }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_in_a_subdirectory_is_unchecked_unless_it_is_the_passing_twin() {
        for (name, is_unchecked) in [("logs", true), (PASSING, false)] {
            let run = tempfile::tempdir().unwrap();
            fs::create_dir(run.path().join(name)).unwrap();
            fs::write(run.path().join(name).join("a.jsonl"), "").unwrap();
            assert_eq!(has_unchecked(run.path(), &[]), is_unchecked, "{name}");
        }
    }
}
