//! Keeps the run of each open bug, so that a question needs only its number. A search's own folders are soon removed.

use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_run::{Error, private};

/// The runs of the bugs in one list.
pub struct Runs {
    directory: PathBuf,
}

impl Runs {
    pub(super) fn beside(list: &Path) -> Runs {
        Runs { directory: list.with_extension("runs") }
    }

    /// It exists only if the bug has a run.
    pub fn folder(&self, number: u32) -> PathBuf {
        self.directory.join(number.to_string())
    }

    /// Replaces the run of a bug with the one in `folder`.
    pub fn keep(&self, number: u32, folder: &Path) -> Result<(), Error> {
        let own = self.folder(number);
        let _ = fs::remove_dir_all(&own);
        link_all(folder, &own).map_err(Error::at(&own))
    }

    pub(super) fn remove_all_but(&self, open: &[u32]) {
        let kept = Vec::from_iter(open.iter().map(|number| self.folder(*number)));
        for entry in fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            if !kept.contains(&entry.path()) {
                let _ = fs::remove_dir_all(entry.path());
            }
        }
    }
}

/// Copies a directory. On the same file system, the copies take no room.
fn link_all(from: &Path, to: &Path) -> io::Result<()> {
    private::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            link_all(&entry.path(), &target)?;
        } else if entry.file_type()?.is_file() && fs::hard_link(entry.path(), &target).is_err() {
            fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_outlives_its_search_until_its_bug_is_closed() {
        let directory = tempfile::tempdir().unwrap();
        let search = directory.path().join("search");
        fs::create_dir_all(search.join("values")).unwrap();
        fs::write(search.join("values/a"), "first").unwrap();
        let runs = Runs::beside(&directory.path().join("bugs-1.json"));
        runs.keep(1, &search).unwrap();
        runs.keep(2, &search).unwrap();
        fs::remove_dir_all(search).unwrap();

        runs.remove_all_but(&[2]);
        assert!(!runs.folder(1).exists());
        assert_eq!(fs::read_to_string(runs.folder(2).join("values/a")).unwrap(), "first");
    }
}
