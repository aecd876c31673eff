//! Computes with paths.

use std::path::{Component, Path, PathBuf};

/// The path that leads from the directory `from` to `to`. Both are absolute, and no link is followed.
pub fn relative(from: &Path, to: &Path) -> String {
    let mut target = Vec::new();
    for part in to.components() {
        if part == Component::ParentDir { _ = target.pop() } else { target.push(part) }
    }
    let shared = from.components().zip(&target).take_while(|(one, other)| one == *other).count();
    let up = from.components().skip(shared).map(|_| Component::ParentDir);
    PathBuf::from_iter(up.chain(target[shared..].iter().copied())).to_string_lossy().into_owned()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn paths_are_translated_between_packages() {
        for (from, to, expected) in
            [("/m", "/m/kv/../raft/a.go", "raft/a.go"), ("/m/kv", "/m/raft/a.go", "../raft/a.go"), ("/m", "/m/a", "a")]
        {
            assert_eq!(relative(Path::new(from), Path::new(to)), expected);
        }
    }
}
