//! Remembers the version that a search has tested, even if it was not committed, and compares with it later.

use std::fs;
use std::path::{Path, PathBuf};

use super::{Files, Versions, WORKING_TREE, commit_of, git};
use crate::bugs::Revision;

/// Uncommitted files that are larger than this in all are not remembered.
const MAX_BYTES: usize = 2 << 20;

/// Returns the version that the working tree has now, if it is in a git repository.
pub fn revision() -> Option<Revision> {
    let versions = Versions::against("HEAD", "", "").ok()?;
    let commit = commit_of(&versions.root, "HEAD", "").ok()?;
    let as_text = |(path, content): (PathBuf, Option<Vec<u8>>)| {
        path.to_str()?;
        Some((path, content.map(String::from_utf8).transpose().ok()?))
    };
    (versions.new.values().flatten().map(Vec::len).sum::<usize>() <= MAX_BYTES).then_some(())?;
    Some(Revision { commit, edits: versions.new.into_iter().map(as_text).collect::<Option<_>>()? })
}

impl Versions {
    /// `revision` is the old version, and the working tree is the new one.
    fn since(&self, revision: &Revision) -> Option<Versions> {
        let names = ["the code in which a search saw the bug".into(), WORKING_TREE.into()];
        let mut versions = Versions::new(self.here.clone(), self.root.clone(), names);
        versions.add_changes(Path::new(""), &commit_of(&self.root, &revision.commit, "").ok()?).ok()?;
        versions.old.extend(revision.edits.iter().map(|(path, text)| (path.clone(), text.clone().map(Into::into))));
        versions.old = versions.differences(&versions.old);
        versions.new =
            versions.old.keys().map(|path| (path.clone(), fs::read(versions.root.join(path)).ok())).collect();
        versions.untracked.clear();
        Some(versions)
    }

    /// Returns those of the `files` that the working tree does not have.
    fn differences(&self, files: &Files) -> Files {
        let mut files = files.clone();
        files.retain(|path, content| *content != fs::read(self.root.join(path)).ok());
        files
    }

    /// Returns what to compare instead of HEAD: the first of the `searched` versions that differs from the working
    /// tree. That can be of an earlier commit of this branch, if the working tree has no edits.
    pub fn searched(&self, searched: &[&Revision]) -> Option<Versions> {
        let head = commit_of(&self.root, "HEAD", "").ok()?;
        let usable = searched
            .iter()
            .copied()
            .filter(|it| it.commit == head || self.new.is_empty() && !self.is_on_other_branch(it));
        usable.filter_map(|it| self.since(it)).find(|it| !it.new.is_empty()).filter(|it| it.old != self.old)
    }

    /// Whether `revision` is on a branch, but not on this one. A commit that was amended or rebased is on none.
    pub(crate) fn is_on_other_branch(&self, revision: &Revision) -> bool {
        let Ok(commit) = commit_of(&self.root, &revision.commit, "") else { return false };
        let is_ancestor = git(&self.root, ["merge-base", "--is-ancestor", &commit, "HEAD"]).is_ok();
        let branches =
            || git(&self.root, ["for-each-ref", "--count=1", "--contains", &commit, "refs/heads", "refs/remotes"]);
        !is_ancestor && branches().is_ok_and(|names| !names.is_empty())
    }

    /// Whether the version with these `files` is `revision`.
    pub(crate) fn is_revision(&self, files: &Files, revision: &Revision) -> bool {
        self.since(revision).is_some_and(|it| it.old == self.differences(files))
    }
}
