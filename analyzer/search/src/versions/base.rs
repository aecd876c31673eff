//! The commit with which the gate compares. Unlike the old version of `confirm`, it has no file that the change has added.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, slice};

use peerscope_explore::change::Change;
use peerscope_run::target::{Target, TestId};
use peerscope_run::{Error, cache};

use super::copy::{Files, ProjectCopy};
use super::{Entered, Versions, commit_of, git_command, git_paths, is_source, redirect};
use crate::saved;

pub(crate) struct Base {
    versions: Versions,
    /// The user may move the revision during the search.
    commit: String,
    /// The canonical paths of the files and directories that Peerscope writes.
    outputs: Vec<PathBuf>,
    /// The files and directories that git ignores.
    ignored: Vec<PathBuf>,
}

impl Base {
    /// `option` is for errors. The `outputs` of this command are no part of the change.
    pub fn new(revision: &str, option: &str, outputs: &[PathBuf]) -> Result<Base, Error> {
        let versions = Versions::against(revision, option, &format!("leave out {option}"))?;
        let commit = commit_of(&versions.root, revision, option)?;
        let cache = cache::directory(cache::COPIES)?.join("..");
        let mut outputs = Vec::from_iter(outputs.iter().chain([&cache]).flat_map(|path| path.canonicalize()));
        outputs.retain(|path| !versions.root.starts_with(path));
        Base::of(versions, commit, outputs)
    }

    fn of(mut versions: Versions, commit: String, outputs: Vec<PathBuf>) -> Result<Base, Error> {
        let root = &versions.root;
        let is_output = |path: PathBuf| {
            outputs.contains(&path) || path.ends_with(saved::DIRECTORY) || path.join("CACHEDIR.TAG").is_file()
        };
        versions.added.retain(|path| !path.ancestors().any(|part| is_output(root.join(part))));
        let ignored =
            git_paths(root, &["ls-files", "-z", "--others", "--ignored", "--exclude-standard", "--directory"])?;
        Ok(Base { versions, commit, outputs, ignored })
    }

    /// Compares the commit with the working tree again.
    pub(crate) fn refreshed(&self) -> Result<Base, Error> {
        let Versions { here, root, names, .. } = &self.versions;
        let mut versions = Versions::new(here.clone(), root.clone(), names.clone());
        versions.add_changes(Path::new(""), &self.commit)?;
        Base::of(versions, self.commit.clone(), self.outputs.clone())
    }

    pub fn name(&self) -> &str {
        &self.versions.names[0]
    }

    /// Returns the absolute paths of the files that differ.
    pub(crate) fn changed_files(&self) -> Vec<PathBuf> {
        let Versions { root, new, added, changed_links, .. } = &self.versions;
        new.keys().chain(added).chain(changed_links).map(|path| root.join(path)).collect()
    }

    pub(crate) fn is_unchanged(&self) -> bool {
        self.changed_files().is_empty()
    }

    /// The change from the commit to the working tree, with names that are relative to `source_root`.
    pub fn change(&self, source_root: &Path) -> Change {
        self.versions.change(&self.versions.old, source_root)
    }

    /// Whether no file of the commit has the name of the test's function.
    pub(crate) fn lacks_test(&self, test: &TestId) -> bool {
        if test.is_scenario() || test.is_doc_tests() {
            return false;
        }
        let name = test.name.as_deref();
        let Some(function) = name.and_then(|name| name.split('/').next()?.rsplit("::").next()) else { return false };
        let mut grep = git_command(&self.versions.root);
        grep.args(["grep", "--recurse-submodules", "-qwF", "-e", function, &self.commit]);
        grep.output().is_ok_and(|done| done.status.code() == Some(1))
    }

    /// Returns an input of `test` whose old version is not available: a changed link, or source that git ignores. Such
    /// source may have been generated from the change.
    pub(crate) fn borrowed(&self, new: &dyn Target, test: &TestId) -> Option<String> {
        let Versions { root, changed_links, .. } = &self.versions;
        let sources = new.session().snapshot.iter().flat_map(|it| it.files()).filter(|path| is_source(path));
        let sources = sources.filter_map(|path| path.strip_prefix(root).ok());
        let ignored = sources.filter(|path| self.ignored.iter().any(|ignored| path.starts_with(ignored)));
        let packages = new.session().checker.packages.as_ref();
        let built = ignored
            .filter(|path| packages.is_none_or(|all| all.path_of(&root.join(path).with_file_name("")).is_some()));
        let is_used =
            |path: &&Path| test.binary.is_none_or(|binary| new.may_use(binary, slice::from_ref(&root.join(path))));
        built.chain(changed_links.iter().map(PathBuf::as_path)).find(is_used).map(|path| path.display().to_string())
    }

    /// Returns what turns the working tree, as it is now, into the commit.
    fn replacements(&self) -> Result<Files, Error> {
        let Versions { mut old, added, .. } = self.refreshed()?.versions;
        old.extend(added.into_iter().map(|path| (path, None)));
        Ok(old)
    }

    /// Enters a copy of the commit. Also returns `command` with its absolute paths leading there.
    pub fn enter(&self, command: &[OsString]) -> Result<(Entered<'_>, Vec<OsString>), Error> {
        let root = &self.versions.root;
        let replaced = self.replacements()?;
        let copy = ProjectCopy::update(root, "old", &replaced)?;
        if self.replacements()? != replaced {
            return Err(Error::Other("the working tree changed while it was copied; search again".into()));
        }
        let copy_root = copy.root.clone();
        let redirect =
            |word: &OsString| word.to_str().map_or(word.clone(), |text| redirect::paths(text, root, &copy_root).into());
        let command = Vec::from_iter(command[..1].iter().cloned().chain(command[1..].iter().map(redirect)));
        let mut entered = Entered::copy(copy, &self.versions.here, &command)?;
        for (name, value) in env::vars_os().filter(|(name, _)| name != "HOME" && name != "PEERSCOPE_CACHE") {
            // A variable that leads to no changed file, such as that of a build cache, stays as it is.
            let redirected = redirect(&value);
            let is_changed = |path: PathBuf| {
                path.starts_with(&copy_root) && replaced.keys().any(|file| copy_root.join(file).starts_with(&path))
            };
            if name == "GOWORK" || name == "GOFLAGS" || env::split_paths(&redirected).any(is_changed) {
                entered.set(name, redirected);
            }
        }
        Ok((entered, command))
    }
}
