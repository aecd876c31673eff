//! Remembers the version that a search has tested, even if it was not committed, and compares with it later.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::{Files, Versions, WORKING_TREE, commit_of, git};
use crate::bugs::Revision;

/// Uncommitted files that are larger than this in all are not remembered.
const MAX_BYTES: usize = 2 << 20;

/// Returns the version that the working tree has now, if it is in a git repository. Returns `None` if its uncommitted
/// files are too large, or are not text.
pub fn revision() -> Option<Revision> {
    let versions = Versions::against("HEAD", "", "").ok()?;
    let commit = commit_of(&versions.root, "HEAD", "").ok()?;
    let bytes: usize = versions.new.values().flatten().map(Vec::len).sum();
    if bytes > MAX_BYTES {
        return None;
    }
    let mut edits = BTreeMap::new();
    for (path, content) in versions.new {
        // The list of bugs is stored as JSON, so both the path and the content must be UTF-8.
        path.to_str()?;
        let text = content.map(String::from_utf8).transpose().ok()?;
        edits.insert(path, text);
    }
    Some(Revision { commit, edits })
}

impl Versions {
    /// Returns the versions in which `revision` is the old one, and the working tree is the new one. Returns `None` if git
    /// cannot read the commit of `revision`.
    fn since(&self, revision: &Revision) -> Option<Versions> {
        let names = ["the code in which a search saw the bug".into(), WORKING_TREE.into()];
        let mut versions = Versions::new(self.here.clone(), self.root.clone(), names);

        // The old version is the commit, with the edits on top.
        let commit = commit_of(&self.root, &revision.commit, "").ok()?;
        versions.add_changes(Path::new(""), &commit).ok()?;
        for (path, text) in &revision.edits {
            versions.old.insert(path.clone(), text.clone().map(String::into_bytes));
        }

        // The working tree may still have some of those edits. Such files do not differ, so they belong to neither list.
        versions.old = versions.differences(&versions.old);
        let in_working_tree = |path: &Path| fs::read(self.root.join(path)).ok();
        versions.new = versions.old.keys().map(|path| (path.clone(), in_working_tree(path))).collect();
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
    ///
    /// Returns `None` if there is none, or if it is the same as HEAD.
    pub fn searched(&self, searched: &[&Revision]) -> Option<Versions> {
        let head = commit_of(&self.root, "HEAD", "").ok()?;
        let has_edits = !self.new.is_empty();
        for revision in searched {
            let is_usable = revision.commit == head || (!has_edits && !self.is_on_other_branch(revision));
            if !is_usable {
                continue;
            }
            let Some(versions) = self.since(revision) else { continue };
            let differs_from_working_tree = !versions.new.is_empty();
            if differs_from_working_tree {
                let differs_from_head = versions.old != self.old;
                return differs_from_head.then_some(versions);
            }
        }
        None
    }

    /// Whether `revision` is on a branch, but not on this one. A commit that was amended or rebased is on none.
    pub(crate) fn is_on_other_branch(&self, revision: &Revision) -> bool {
        let Ok(commit) = commit_of(&self.root, &revision.commit, "") else { return false };
        let is_on_this_branch = git(&self.root, ["merge-base", "--is-ancestor", &commit, "HEAD"]).is_ok();
        if is_on_this_branch {
            return false;
        }
        let branches =
            git(&self.root, ["for-each-ref", "--count=1", "--contains", &commit, "refs/heads", "refs/remotes"]);
        branches.is_ok_and(|names| !names.is_empty())
    }

    /// Whether the version with these `files` is `revision`.
    pub(crate) fn is_revision(&self, files: &Files, revision: &Revision) -> bool {
        self.since(revision).is_some_and(|versions| versions.old == self.differences(files))
    }
}
