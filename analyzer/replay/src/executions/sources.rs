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
        const MAX_FOLDERS: usize = 2000;
        let mut found = Vec::new();
        let mut folders = vec![self.root.clone()];
        for _ in 0..MAX_FOLDERS {
            let Some(folder) = folders.pop() else { break };
            for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
                let path = entry.path();
                let is_of_tool = entry.file_name() == "target" || entry.file_name().to_string_lossy().starts_with('.');
                if entry.file_type().is_ok_and(|it| it.is_dir()) && !is_of_tool {
                    folders.push(path);
                } else if let Some(below) = path.strip_prefix(&self.root).ok().filter(|it| it.ends_with(name)) {
                    found.push(below.to_string_lossy().into_owned());
                }
            }
        }
        found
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
