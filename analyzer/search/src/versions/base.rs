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

/// The exit status of `git grep` without a match. An error has another.
const GREP_FOUND_NOTHING: i32 = 1;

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
    /// Compares the commit that `revision` names with the working tree. The `outputs` of this command are no part of
    /// the change. `option` is for errors.
    pub(crate) fn new(revision: &str, option: &str, outputs: &[PathBuf]) -> Result<Base, Error> {
        let versions = Versions::against(revision, option, &format!("leave out {option}"))?;
        let commit = commit_of(&versions.root, revision, option)?;
        let cache = cache::directory(cache::COPIES)?.join("..");
        let mut outputs = Vec::from_iter(outputs.iter().chain([&cache]).flat_map(|path| path.canonicalize()));
        // An output directory that holds the whole project would hide every added file.
        outputs.retain(|path| !versions.root.starts_with(path));
        Base::of(versions, commit, outputs)
    }

    /// Makes the base for a comparison with `commit`. The added files that Peerscope or a build has written are no part of the
    /// change, so it removes them from `versions`.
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

    pub(crate) fn name(&self) -> &str {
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
    pub(crate) fn change(&self, source_root: &Path) -> Change {
        self.versions.change(&self.versions.old, source_root)
    }

    /// Whether no file of the commit has the name of the test's function.
    pub(crate) fn lacks_test(&self, test: &TestId) -> bool {
        // Neither has a function of that name in the project.
        if test.is_scenario() || test.is_doc_tests() {
            return false;
        }
        // The name can have a Go subtest after the function, or Rust modules before it.
        let without_subtest = test.name.as_deref().and_then(|name| name.split('/').next());
        let Some(function) = without_subtest.and_then(|name| name.rsplit("::").next()) else { return false };
        let mut grep = git_command(&self.versions.root);
        grep.args(["grep", "--recurse-submodules", "-qwF", "-e", function, &self.commit]);
        grep.output().is_ok_and(|done| done.status.code() == Some(GREP_FOUND_NOTHING))
    }

    /// Returns an input of `test` whose old version is not available: a changed link, or source that git ignores. Such
    /// source may have been generated from the change.
    pub(crate) fn borrowed(&self, new: &dyn Target, test: &TestId) -> Option<String> {
        let Versions { root, changed_links, .. } = &self.versions;
        let mut inputs = self.ignored_sources(new);
        inputs.extend(changed_links.iter().cloned());
        let may_be_used = |path: &&PathBuf| match test.binary {
            Some(binary) => new.may_use(binary, slice::from_ref(&root.join(path))),
            None => true,
        };
        inputs.iter().find(may_be_used).map(|path| path.display().to_string())
    }

    /// Returns the source files in the packages of `new` that git ignores, relative to the root.
    fn ignored_sources(&self, new: &dyn Target) -> Vec<PathBuf> {
        let session = new.session();
        let root = &self.versions.root;
        let is_in_package = |path: &Path| match &session.checker.packages {
            Some(packages) => packages.path_of(&root.join(path).with_file_name("")).is_some(),
            None => true,
        };
        let mut sources = Vec::new();
        for file in session.snapshot.iter().flat_map(|snapshot| snapshot.files()) {
            let Ok(path) = file.strip_prefix(root) else { continue };
            let is_ignored_source = is_source(file) && self.ignored.iter().any(|ignored| path.starts_with(ignored));
            if is_ignored_source && is_in_package(path) {
                sources.push(path.to_owned());
            }
        }
        sources
    }

    /// Returns what turns the working tree, as it is now, into the commit.
    fn replacements(&self) -> Result<Files, Error> {
        let Versions { mut old, added, .. } = self.refreshed()?.versions;
        old.extend(added.into_iter().map(|path| (path, None)));
        Ok(old)
    }

    /// Enters a copy of the commit. Also returns `command` with its absolute paths leading there.
    pub(crate) fn enter(&self, command: &[OsString]) -> Result<(Entered<'_>, Vec<OsString>), Error> {
        // 1. Make the copy.
        let root = &self.versions.root;
        let replaced = self.replacements()?;
        let copy = ProjectCopy::update(root, "old", &replaced)?;
        // An edit during the copy could have put new code into the old version.
        if self.replacements()? != replaced {
            return Err(Error::Other("the working tree changed while it was copied; search again".into()));
        }

        // 2. Redirect the arguments of the command. Its program stays the same.
        let copy_root = copy.root.clone();
        let redirect = |word: &OsString| match word.to_str() {
            Some(text) => OsString::from(redirect::paths(text, root, &copy_root)),
            None => word.clone(),
        };
        let mut command = command.to_vec();
        for argument in &mut command[1..] {
            *argument = redirect(argument);
        }
        let mut entered = Entered::copy(copy, &self.versions.here, &command)?;

        // 3. Redirect the variables that configure Go, or that lead to a changed file. Any other, such as that of a build cache,
        // stays.
        let holds_changed_file = |path: PathBuf| {
            path.starts_with(&copy_root) && replaced.keys().any(|file| copy_root.join(file).starts_with(&path))
        };
        for (name, value) in env::vars_os().filter(|(name, _)| name != "HOME" && name != "PEERSCOPE_CACHE") {
            let redirected = redirect(&value);
            let configures_go = name == "GOWORK" || name == "GOFLAGS";
            if configures_go || env::split_paths(&redirected).any(holds_changed_file) {
                entered.set(name, redirected);
            }
        }
        Ok((entered, command))
    }
}
