//! Finds the source files that a trace names. It returns only files of the project, so a trace cannot lead to any other.

use std::fs;
use std::path::{Path, PathBuf};

use walkdir::{DirEntry, WalkDir};

/// Larger files are assumed not to be source code.
const MAX_FILE: u64 = 4 << 20;
/// A larger source tree is not searched.
const MAX_ENTRIES: usize = 200_000;

/// Returns the canonical path of `file`, if it is a source file under `root`.
pub fn find(root: &Path, file: &str) -> Option<PathBuf> {
    // The compiler names a member's files from the root of its workspace.
    let mut bases = root.ancestors().filter(|base| *base == root || base.join("Cargo.toml").is_file());
    let path = bases.find_map(|base| fs::canonicalize(base.join(file)).ok())?;
    let meta = fs::metadata(&path).ok()?;
    // Go names the files of a sibling package from the tested one, as in `../raft/raft.go`.
    let module = || root.ancestors().find(|base| base.join("go.mod").is_file());
    let is_sibling = || path.extension() == Some("go".as_ref()) && module().is_some_and(|it| path.starts_with(it));
    ((path.starts_with(root) || is_sibling()) && meta.is_file() && meta.len() <= MAX_FILE).then_some(path)
}

/// The files below `root`, except in hidden folders, builds and dependencies. Does not follow links.
///
/// These are candidates for a file that is not at its recorded path. The caller reports a file that is not among them, so an
/// unreadable folder is skipped.
pub fn below(root: &Path) -> Vec<PathBuf> {
    let is_of_tool = |entry: &DirEntry| {
        let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
        entry.file_type().is_dir() && (is_hidden || entry.file_name() == "node_modules" || is_build(entry.path()))
    };
    let walk = WalkDir::new(root).min_depth(1).into_iter().filter_entry(|entry| !is_of_tool(entry));
    let entries = Vec::from_iter(walk.flatten().take(MAX_ENTRIES + 1));
    if entries.len() > MAX_ENTRIES {
        return Vec::new();
    }
    entries.into_iter().filter(|entry| !entry.file_type().is_dir()).map(DirEntry::into_path).collect()
}

/// Whether `folder` holds the output of a build, or a cache.
pub fn is_build(folder: &Path) -> bool {
    // Cargo does not tag a folder that was there before it.
    let is_target = folder.ends_with("target") && folder.with_file_name("Cargo.toml").is_file();
    is_target || folder.join("CACHEDIR.TAG").is_file()
}
