//! Keeps a copy of the user's project in the cache, in which some files are replaced.
//!
//! The copy stays between commands, and only files that differ are written again, so builds in it are incremental. It
//! sits below a mirror of the project's parent directories, whose other entries are symbolic links. A relative path that
//! leaves the project, such as that of a dependency, therefore still works.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use peerscope_report::project_files::is_build;
use peerscope_run::Error;
use peerscope_run::cache::{self, CARGO_BOUNDARY};
use peerscope_run::os::link;
use walkdir::WalkDir;

use super::redirect;

/// A larger file is data and not source, so it is linked.
const MAX_FILE: u64 = 16 << 20;
/// More files than this suggest that the directory is not a project.
const MAX_FILES: usize = 200_000;
/// How many copies the cache holds. Each may have its own build of a Rust project.
const KEPT: usize = 8;

/// Files by their paths in the project. `None` is a file that does not exist.
pub type Files = BTreeMap<PathBuf, Option<Vec<u8>>>;

#[derive(PartialEq)]
enum Entry {
    Directory,
    File,
    Link(PathBuf),
}

pub(super) struct ProjectCopy {
    pub(super) root: PathBuf,
    /// The directory that stands for `/`.
    pub(super) base: PathBuf,
    _lock: fs::File,
}

impl ProjectCopy {
    /// Brings the copy with this `role` up to date with the directory `original`, apart from the `replaced` files.
    pub(super) fn update(original: &Path, role: &str, replaced: &Files) -> Result<ProjectCopy, Error> {
        let key = cache::key((original, role, CARGO_BOUNDARY));
        let directory = cache::directory(&format!("{}/{key}", cache::COPIES))?;
        let base = directory.canonicalize().map_err(Error::at(&directory))?.join(CARGO_BOUNDARY);
        let copy = ProjectCopy { root: mirrored(&base, original), _lock: cache::lock(&directory)?, base };
        cache::remove_oldest_beside(&directory, KEPT);

        let failed = |error| Error::Other(format!("cannot copy {} to the cache: {error}", original.display()));
        copy.link_neighbors(original).map_err(failed)?;
        copy.write(original, replaced).map_err(failed)?;
        Ok(copy)
    }

    /// Mirrors the parent directories of `original`, with a symbolic link for each of their other entries.
    fn link_neighbors(&self, original: &Path) -> io::Result<()> {
        fs::create_dir_all(&self.root)?;
        for parent in original.ancestors().skip(1) {
            let is_above_cache = self.base.starts_with(parent);
            for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
                // Tools would read a configuration such as `~/.cargo` twice if it is above the cache too.
                let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
                if is_hidden && is_above_cache {
                    continue;
                }
                // This fails if the link is there already.
                let _ = link(&entry.path(), &mirrored(&self.base, &entry.path()));
            }
        }
        Ok(())
    }

    /// Makes the copy equal to `original` with the `replaced` files. It touches only what differs.
    fn write(&self, original: &Path, replaced: &Files) -> io::Result<()> {
        let wanted = self.wanted_entries(original, replaced)?;
        let present = self.list(&self.root)?;

        // In reverse order, the entries of a directory go before the directory itself.
        for (path, entry) in present.iter().rev() {
            if wanted.get(path) == Some(entry) {
                continue;
            }
            match entry {
                Entry::Directory => fs::remove_dir_all(self.root.join(path))?,
                Entry::File | Entry::Link(_) => fs::remove_file(self.root.join(path))?,
            }
        }

        for (path, entry) in &wanted {
            match entry {
                Entry::Directory => fs::create_dir_all(self.root.join(path))?,
                Entry::Link(_) if present.get(path) == Some(entry) => {}
                Entry::Link(target) => link(target, &self.root.join(path))?,
                Entry::File => self.write_file(original, path, replaced)?,
            }
        }
        Ok(())
    }

    /// Returns what the copy must have, to be `original` with the `replaced` files.
    fn wanted_entries(&self, original: &Path, replaced: &Files) -> io::Result<BTreeMap<PathBuf, Entry>> {
        let mut wanted = self.list(original)?;
        for (path, entry) in &mut wanted {
            // An absolute link into the project must lead into the copy.
            if let Entry::Link(target) = entry
                && target.starts_with(original)
                && original.join(path).is_symlink()
            {
                *target = mirrored(&self.base, target);
            }
        }
        for (path, content) in replaced {
            wanted.remove(path);
            if content.is_some() {
                // Writing through a link could change the user's own file.
                wanted.extend(path.ancestors().skip(1).map(|parent| (parent.to_owned(), Entry::Directory)));
                wanted.insert(path.clone(), Entry::File);
            }
        }
        // As in git, a directory goes away with its last file. A test may take each directory for a case.
        for parent in replaced.keys().flat_map(|path| path.ancestors().skip(1)) {
            // The entries of a directory follow it directly.
            let next = wanted.range(parent.to_owned()..).nth(1);
            let is_empty = next.is_none_or(|(path, _)| !path.starts_with(parent));
            if is_empty {
                wanted.remove(parent);
            }
        }
        Ok(wanted)
    }

    /// Writes the file at `path` of the copy, from `replaced` or else from `original`, unless it is up to date.
    fn write_file(&self, original: &Path, path: &Path, replaced: &Files) -> io::Result<()> {
        let from = original.join(path);
        let to = self.root.join(path);
        let content = match replaced.get(path) {
            Some(Some(replacement)) => replacement.clone(),
            _ => fs::read(&from)?,
        };
        let content = self.adapted(original, path, content);
        if fs::read(&to).is_ok_and(|present| present == content) {
            return Ok(());
        }
        // The old file may be read-only, because a copy gets the permissions of its original.
        let _ = fs::remove_file(&to);
        fs::write(&to, content)?;
        if let Ok(metadata) = fs::metadata(from) {
            fs::set_permissions(&to, metadata.permissions())?;
        }
        Ok(())
    }

    /// Returns the `content` of a file for the copy. A manifest may name a part of the project by its absolute path.
    fn adapted(&self, original: &Path, path: &Path, content: Vec<u8>) -> Vec<u8> {
        let is_manifest = ["go.mod", "go.work", "Cargo.toml"].iter().any(|name| path.ends_with(name));
        match str::from_utf8(&content) {
            Ok(text) if is_manifest => redirect::paths(text, original, &self.root).into_bytes(),
            _ => content,
        }
    }

    /// The files in which the copy differs from `original`, with their contents in the copy.
    pub(super) fn differences(&self, original: &Path) -> io::Result<Files> {
        let mut differences = Files::new();
        for (path, entry) in self.list(original)?.into_iter().chain(self.list(&self.root)?) {
            if entry != Entry::File {
                continue;
            }
            let in_copy = fs::read(self.root.join(&path)).ok();
            let in_original = fs::read(original.join(&path)).ok();
            let if_unchanged = in_original.map(|content| self.adapted(original, &path, content));
            if in_copy != if_unchanged {
                differences.insert(path, in_copy);
            }
        }
        Ok(differences)
    }

    /// Everything below `root`, except for version control and builds.
    fn list(&self, root: &Path) -> io::Result<BTreeMap<PathBuf, Entry>> {
        let mut all = BTreeMap::new();
        for entry in WalkDir::new(root).min_depth(1).into_iter().filter_entry(|entry| !self.is_left_out(entry.path())) {
            let entry = entry?;
            let kind = match entry.file_type() {
                kind if kind.is_symlink() => Entry::Link(fs::read_link(entry.path())?),
                kind if kind.is_dir() => Entry::Directory,
                kind if kind.is_file() && entry.metadata()?.len() <= MAX_FILE => Entry::File,
                // A large or special file is linked, and not copied.
                _ => Entry::Link(entry.path().into()),
            };
            all.insert(entry.path().strip_prefix(root).map_err(io::Error::other)?.into(), kind);
            if all.len() > MAX_FILES {
                return Err(io::Error::other(format!("it has more than {MAX_FILES} files")));
            }
        }
        Ok(all)
    }

    /// Whether an entry is no part of a copy: version control, a build, or the directory of the copies themselves.
    fn is_left_out(&self, path: &Path) -> bool {
        let holds_copies = path.ends_with(cache::COPIES) && self.base.starts_with(path);
        path.ends_with(".git") || is_build(path) || holds_copies
    }
}

/// Where the absolute `path` is in the mirror at `base`.
pub(super) fn mirrored(base: &Path, path: &Path) -> PathBuf {
    base.join(PathBuf::from_iter(path.components().filter(|part| matches!(part, Component::Normal(_)))))
}
