//! Finds the source files that a recording names.

use std::fs;
use std::hash::{Hash, Hasher};
use std::path::{Path, PathBuf};

use peerscope_trace::read::pinned;
use rustc_hash::FxHasher;

use peerscope_report::project_files;

/// The files of the project in one directory.
pub struct Sources {
    root: PathBuf,
}

/// Splits `file:line`.
pub fn split(src: &str) -> Option<(&str, u32)> {
    let (file, line) = src.rsplit_once(':')?;
    Some((file, line.parse().ok()?))
}

impl Sources {
    /// `root` is the directory to which the paths of a trace are relative.
    pub fn new(root: &Path) -> Sources {
        Sources { root: fs::canonicalize(root).unwrap_or_else(|_| root.to_owned()) }
    }

    /// The canonical path of `file`, unless that is outside the project.
    pub fn locate(&self, file: &str) -> Option<PathBuf> {
        project_files::find(&self.root, file)
    }

    /// The files below the root whose paths end with `name`, as paths from there.
    pub fn ending_with(&self, name: &str) -> Vec<String> {
        let files = project_files::below(&self.root);
        let relative = files.iter().filter_map(|path| path.strip_prefix(&self.root).ok());
        relative.filter(|path| path.ends_with(name)).map(|path| path.to_string_lossy().into_owned()).collect()
    }

    /// A number that changes with the text of `file`. During a search, that is the text which it has built.
    pub fn digest(&self, file: &str) -> Option<u64> {
        let path = self.locate(file)?;
        let text = pinned::text(&path).unwrap_or_else(|| fs::read_to_string(&path)).ok()?;
        let mut hasher = FxHasher::default();
        text.hash(&mut hasher);
        Some(hasher.finish())
    }
}
