//! The list of recently opened traces, from which the user can reopen one. It is saved with the viewer's settings.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::control::state::Settings;
use crate::data::words::names;

/// The maximum number of entries.
const MAX_ENTRIES: usize = 10;
/// The maximum displayed length of a name and of a folder, in characters.
const MAX_NAME: usize = 60;
const MAX_FOLDER: usize = 80;

/// Files and folders that were opened as one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Recent {
    /// The absolute paths.
    pub paths: Vec<String>,
    /// Whether any of the paths was missing at the last check.
    #[serde(skip)]
    pub is_gone: bool,
}

impl Recent {
    /// The display name, such as "run.pscope and 2 more".
    pub fn name(&self) -> String {
        let first = self.paths.first().map(Path::new);
        let name = first.and_then(|first| first.file_name().or(Some(first.as_os_str())));
        let name = names::safe(&name.unwrap_or_default().to_string_lossy(), MAX_NAME);
        if self.paths.len() > 1 { format!("{name} and {} more", self.paths.len() - 1) } else { name }
    }

    /// The folder of the first path, prefixed with "missing: " if any path is gone.
    pub fn place(&self) -> String {
        let folder = self.paths.first().and_then(|first| Path::new(first).parent());
        let folder = names::safe(&folder.unwrap_or(Path::new("")).to_string_lossy(), MAX_FOLDER);
        if self.is_gone { format!("missing: {folder}") } else { folder }
    }

    /// The paths to open.
    pub fn files(&self) -> Vec<PathBuf> {
        self.paths.iter().map(PathBuf::from).collect()
    }
}

impl Settings {
    /// Moves `paths` to the top of the recent list. Paths that are not valid Unicode are skipped, because settings are
    /// stored as text.
    pub fn remember(&mut self, paths: &[PathBuf]) {
        let whole = |path: &PathBuf| std::path::absolute(path).ok()?.to_str().map(str::to_owned);
        let paths = paths.iter().map(whole).collect::<Option<Vec<String>>>();
        let Some(paths) = paths.filter(|paths| !paths.is_empty()) else { return };
        self.recent.retain(|other| other.paths != paths);
        self.recent.insert(0, Recent { paths, is_gone: false });
        self.recent.truncate(MAX_ENTRIES);
    }

    /// Updates which recent entries are missing on disk, from the results in `looked`.
    pub fn has_looked(&mut self, looked: &[Recent]) {
        for one in &mut self.recent {
            one.is_gone = looked.iter().any(|other| other.paths == one.paths && other.is_gone);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latest_entry_comes_first_without_duplicates() {
        let mut settings = Settings::default();
        let all = (0..12).chain([5]).map(|place| format!("{place}.pscope"));
        all.for_each(|name| settings.remember(&[PathBuf::from("/runs").join(name)]));
        settings.remember(&[]);
        let names: Vec<String> = settings.recent.iter().map(Recent::name).collect();
        assert_eq!(names, [5, 11, 10, 9, 8, 7, 6, 4, 3, 2].map(|place| format!("{place}.pscope")));
        let looked: Vec<Recent> =
            settings.recent[..2].iter().map(|one| Recent { is_gone: true, ..one.clone() }).collect();
        settings.remember(&["here.pscope", "/there.pscope"].map(PathBuf::from));
        let files = settings.recent[0].files();
        assert!(files.iter().all(|path| path.is_absolute()), "paths must work from any working directory");
        settings.has_looked(&looked);
        let gone = settings.recent.iter().map(|one| one.is_gone).take(4).collect::<Vec<bool>>();
        assert_eq!(gone, [false, true, true, false], "results are matched by path, not by position");
    }

    #[test]
    fn names_are_clipped_and_escaped() {
        let recent =
            |paths: &[&str], is_gone| Recent { paths: paths.iter().map(|path| (*path).into()).collect(), is_gone };
        let several = recent(&["/runs/a\u{202e}b.pscope", "/runs/c.pscope"], false);
        assert_eq!((several.name().as_str(), several.place().as_str()), ("a\\u{202e}b.pscope and 1 more", "/runs"));
        assert_eq!(recent(&["/runs/a.pscope"], true).place(), "missing: /runs");
        assert_eq!((recent(&["/"], false).name().as_str(), recent(&[], false).name().as_str()), ("/", ""));
        assert!(recent(&[&"x".repeat(9_000)], false).name().chars().count() <= MAX_NAME);
    }

    #[cfg(unix)]
    #[test]
    fn non_unicode_path_is_not_remembered() {
        use std::os::unix::ffi::OsStringExt;
        let mut settings = Settings::default();
        settings.remember(&[PathBuf::from(std::ffi::OsString::from_vec(vec![b'a', 0xff]))]);
        assert_eq!(settings, Settings::default());
    }
}
