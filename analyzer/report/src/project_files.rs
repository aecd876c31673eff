//! Finds the source files that a trace names. It returns only files of the project, so a trace cannot lead to any other.

use std::fs;
use std::path::{Path, PathBuf};

/// Larger files are assumed not to be source code.
const MAX_FILE: u64 = 4 << 20;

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
