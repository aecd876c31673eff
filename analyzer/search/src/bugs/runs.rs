//! Keeps the run of each open bug, so that a question needs only its number. A search's own folders are soon removed.

use std::path::{Path, PathBuf};
use std::{fs, io};

use peerscope_report::report::escape::quoted;
use peerscope_run::{Error, private, shell};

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

    /// Replaces the run of a bug with the one in `folder`. Returns the bug's `details`, with commands that name the kept files.
    pub fn keep(&self, number: u32, folder: &Path, details: &str) -> Result<String, Error> {
        let own = self.folder(number);
        let _ = fs::remove_dir_all(&own);
        let mut copies = Vec::new();
        link_all(folder, &own, &mut copies).map_err(Error::at(&own))?;

        let mut details = details.to_owned();
        for (original, copy) in copies {
            let absolute = std::path::absolute(&original).map_err(Error::at(&original))?;
            for path in [original, absolute] {
                // Reports and `replay:` commands quote in different ways.
                details = replace_word(&details, &quoted(&path), &quoted(&copy));
                details = replace_word(&details, &shell::line(&[path.into()]), &quoted(&copy));
            }
        }
        Ok(details)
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

/// Replaces `old` where it is a whole word of a command.
fn replace_word(text: &str, old: &str, new: &str) -> String {
    let mut result = text.to_owned();
    for end in [' ', ';', '\n'] {
        result = result.replace(&format!(" {old}{end}"), &format!(" {new}{end}"));
    }
    result
}

/// Copies a directory, and adds each path with that of its copy to `copies`. On the same file system, they take no room.
fn link_all(from: &Path, to: &Path, copies: &mut Vec<(PathBuf, PathBuf)>) -> io::Result<()> {
    private::create_dir_all(to)?;
    copies.push((from.into(), to.into()));
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            link_all(&entry.path(), &target, copies)?;
        } else if entry.file_type()?.is_file() {
            if fs::hard_link(entry.path(), &target).is_err() {
                fs::copy(entry.path(), &target)?;
            }
            copies.push((entry.path(), target));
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
        runs.keep(1, &search, "").unwrap();
        let commands = |folder: &Path| {
            let sibling = quoted(search.with_file_name("search2"));
            format!("view {}\ntest --schedule {} -- {sibling}\n", quoted(folder), quoted(folder.join("values/a")))
        };
        assert_eq!(runs.keep(2, &search, &commands(&search)).unwrap(), commands(&runs.folder(2)));
        fs::remove_dir_all(search).unwrap();

        runs.remove_all_but(&[2]);
        assert!(!runs.folder(1).exists());
        assert_eq!(fs::read_to_string(runs.folder(2).join("values/a")).unwrap(), "first");
    }
}
