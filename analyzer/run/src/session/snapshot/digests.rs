//! What a run's folder keeps of the source, so that a later question can tell which files have been edited.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, Hash};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use rustc_hash::FxHasher;
use serde::{Deserialize, Serialize};

use super::{Language, Snapshot, new_files, stamp};
use crate::Error;

/// Where the inputs of a build are.
pub(crate) struct Built {
    pub(crate) language: Language,
    pub(crate) roots: Vec<PathBuf>,
    /// When the build ended.
    pub(crate) time: SystemTime,
}

#[derive(Default, Deserialize, Serialize)]
pub(crate) struct Digests {
    /// Of the content of what the compiler reads. It is `None` if the version that was built is not known.
    files: BTreeMap<PathBuf, Option<u64>>,
    /// Of the time and the length of test data, which can be large.
    data: BTreeMap<PathBuf, u64>,
}

fn digest(value: impl Hash) -> u64 {
    BuildHasherDefault::<FxHasher>::default().hash_one(value)
}

impl Digests {
    pub(crate) fn of(snapshot: &Snapshot) -> Digests {
        // JSON has no other paths.
        let is_text = |path: &Path| path.to_str().is_some();
        let files = snapshot.files.iter().filter(|(path, _)| is_text(path));
        let data = snapshot.data.iter().filter(|(path, _)| is_text(path));
        Digests {
            files: files.map(|(path, file)| (path.clone(), Some(digest(&*file.content)))).collect(),
            data: data.map(|(path, stamp)| (path.clone(), digest(stamp))).collect(),
        }
    }

    /// Reads the files now. One that was saved after the build counts as edited from then on.
    pub(crate) fn read(built: &Built) -> Result<Digests, Error> {
        let mut digests = Digests::of(&Snapshot::take(built.language, &built.roots)?);
        let since_build = built.time..=SystemTime::now();
        for (path, digest) in &mut digests.files {
            if stamp(path).is_some_and(|(time, _)| since_build.contains(&time)) {
                *digest = None;
            }
        }
        Ok(digests)
    }

    /// The files that have been changed, deleted or added since.
    pub(crate) fn edited(&self) -> BTreeSet<PathBuf> {
        let mut edited = new_files(&self.files);
        for (path, old) in &self.files {
            let now = fs::read(path).ok().map(|content| digest(&*content));
            if old.is_none() || now != *old {
                edited.insert(path.clone());
            }
        }
        let data = self.data.iter().filter(|(path, old)| digest(stamp(path)) != **old);
        edited.extend(data.map(|(path, _)| path.clone()));
        edited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_edited_if_it_is_changed_deleted_or_added() {
        let directory = tempfile::tempdir().unwrap();
        let root = directory.path().join("project");
        let write = |name: &str, text: &str| fs::write(root.join(name), text).unwrap();
        fs::create_dir_all(root.join("testdata")).unwrap();
        for name in ["changed.go", "deleted.go", "saved.go", "testdata/input"] {
            write(name, "old");
        }
        let digests = Digests::of(&Snapshot::take(Language::Go, std::slice::from_ref(&root)).unwrap());
        assert!(digests.edited().is_empty());

        write("saved.go", "old");
        for name in ["changed.go", "added.go", "notes.txt", "testdata/input"] {
            write(name, "newer");
        }
        fs::remove_file(root.join("deleted.go")).unwrap();
        let expected = ["added.go", "changed.go", "deleted.go", "testdata/input"].map(|name| root.join(name));
        assert_eq!(digests.edited(), BTreeSet::from(expected));
    }
}
