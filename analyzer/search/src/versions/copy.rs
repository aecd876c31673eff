//! Keeps a copy of the user's project in the cache, in which some files are replaced.
//!
//! The copy stays between commands, and only files that differ are written again, so builds in it are incremental. It
//! sits below a mirror of the project's parent directories, whose other entries are symbolic links. A relative path that
//! leaves the project, such as that of a dependency, therefore still works.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use peerscope_run::Error;
use peerscope_run::cache::{self, CARGO_BOUNDARY};
use peerscope_run::os::link;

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
        let own = cache::directory(&format!("{}/{}", cache::COPIES, cache::key((original, role, CARGO_BOUNDARY))))?;
        let base = own.canonicalize().map_err(Error::at(&own))?.join(CARGO_BOUNDARY);
        let copy = ProjectCopy { root: mirrored(&base, original), _lock: cache::lock(&own)?, base };
        cache::remove_oldest_beside(&own, KEPT);
        let failed = |error| Error::Other(format!("cannot copy {} to the cache: {error}", original.display()));
        copy.link_neighbors(original).and_then(|()| copy.write(original, replaced)).map_err(failed)?;
        Ok(copy)
    }

    fn link_neighbors(&self, original: &Path) -> io::Result<()> {
        fs::create_dir_all(&self.root)?;
        for parent in original.ancestors().skip(1) {
            // Tools would read a configuration such as `~/.cargo` twice if it is above the cache too.
            let hides_dots = self.base.starts_with(parent);
            for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
                if !(hides_dots && entry.file_name().as_encoded_bytes().starts_with(b".")) {
                    // This fails if the link is there already.
                    let _ = link(&entry.path(), &mirrored(&self.base, &entry.path()));
                }
            }
        }
        Ok(())
    }

    fn write(&self, original: &Path, replaced: &Files) -> io::Result<()> {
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
            if wanted.range(parent.to_owned()..).nth(1).is_none_or(|(next, _)| !next.starts_with(parent)) {
                wanted.remove(parent);
            }
        }
        let present = self.list(&self.root)?;
        for (path, entry) in present.iter().rev().filter(|(path, entry)| wanted.get(*path) != Some(entry)) {
            let path = self.root.join(path);
            if *entry == Entry::Directory { fs::remove_dir_all(path) } else { fs::remove_file(path) }?;
        }
        for (path, entry) in &wanted {
            let (from, to) = (original.join(path), self.root.join(path));
            match entry {
                Entry::Directory => fs::create_dir_all(to)?,
                Entry::Link(_) if present.get(path) == Some(entry) => {}
                Entry::Link(target) => link(target, &to)?,
                Entry::File => {
                    let content = replaced.get(path).cloned().flatten().map_or_else(|| fs::read(&from), Ok)?;
                    let content = self.adapted(original, path, content);
                    if fs::read(&to).ok().as_ref() != Some(&content) {
                        let _ = fs::remove_file(&to);
                        fs::write(&to, content)?;
                        fs::metadata(from).map_or(Ok(()), |it| fs::set_permissions(&to, it.permissions()))?;
                    }
                }
            }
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
        let all = self.list(original)?.into_iter().chain(self.list(&self.root)?);
        let files = all.filter(|(_, entry)| *entry == Entry::File).map(|(path, _)| path);
        let read = files.map(|path| (fs::read(self.root.join(&path)).ok(), path));
        Ok(read
            .filter(|(own, path)| *own != fs::read(original.join(path)).ok().map(|it| self.adapted(original, path, it)))
            .map(|(own, path)| (path, own))
            .collect())
    }

    /// Everything below `root`, except for version control and builds.
    fn list(&self, root: &Path) -> io::Result<BTreeMap<PathBuf, Entry>> {
        let (mut all, mut pending) = (BTreeMap::new(), vec![PathBuf::new()]);
        while let Some(directory) = pending.pop() {
            for entry in fs::read_dir(root.join(&directory))? {
                let entry = entry?;
                let (name, whole, metadata) = (entry.file_name(), entry.path(), entry.metadata()?);
                let is_build = name == "target" && whole.with_file_name("Cargo.toml").is_file()
                    || whole.join("CACHEDIR.TAG").is_file();
                let holds_copies = name == cache::COPIES && self.base.starts_with(&whole);
                if name == ".git" || is_build || holds_copies {
                    continue;
                }
                let kind = match metadata.file_type() {
                    kind if kind.is_symlink() => Entry::Link(fs::read_link(whole)?),
                    kind if kind.is_dir() => Entry::Directory,
                    kind if kind.is_file() && metadata.len() <= MAX_FILE => Entry::File,
                    _ => Entry::Link(whole),
                };
                pending.extend((kind == Entry::Directory).then(|| directory.join(&name)));
                all.insert(directory.join(name), kind);
                if all.len() > MAX_FILES {
                    return Err(io::Error::other(format!("it has more than {MAX_FILES} files")));
                }
            }
        }
        Ok(all)
    }
}

/// Where the absolute `path` is in the mirror at `base`.
pub(super) fn mirrored(base: &Path, path: &Path) -> PathBuf {
    base.join(PathBuf::from_iter(path.components().filter(|part| matches!(part, Component::Normal(_)))))
}
