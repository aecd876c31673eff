//! Finds the source files that a recording names.

use std::fs;
use std::hash::{Hash, Hasher};
use std::path::{Path, PathBuf};

use rustc_hash::FxHasher;

use crate::read::pinned;
use crate::report::excerpt;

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
        excerpt::find(&self.root, file)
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
