//! The two versions that `confirm` and `search --changed-since` compare: where they come from, and in which directory each one runs.
//!
//! A version is the working tree with some files replaced. If no file is replaced, it runs in the working tree, and
//! otherwise in a copy. Git is used only through commands that write nothing to the repository.

mod base;
mod copy;
mod entered;
mod redirect;
mod searched;

use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use peerscope_explore::change::{self, Change};
use peerscope_run::os::paths::relative;
use peerscope_run::{Error, cache};
use peerscope_trace::read::as_utf8;

use self::copy::ProjectCopy;

pub(crate) use self::base::Base;
pub use self::copy::Files;
pub(crate) use self::entered::Entered;
pub use self::searched::revision;

const MAX_PATCH: u64 = 64 << 20;
const WORKING_TREE: &str = "the working tree";

pub struct Versions {
    /// The working directory, and the directory above it that holds all files which can differ.
    here: PathBuf,
    root: PathBuf,
    /// The contents of the files that differ, in each version.
    pub old: Files,
    pub new: Files,
    /// The source files that git does not track. They may be a part of the fix, or older than it.
    untracked: Vec<PathBuf>,
    /// The other files that git does not track, and the new symbolic links. Their contents are not read.
    added: Vec<PathBuf>,
    /// The symbolic links that the old version has with another target, or as files.
    changed_links: Vec<PathBuf>,
    /// What the report calls the old and the new version.
    pub names: [String; 2],
}

impl Versions {
    /// The git `revision` is the old version, and the working tree is the new one. The other arguments are for errors.
    pub fn against(revision: &str, option: &str, without_git: &str) -> Result<Versions, Error> {
        let here = working_directory()?;
        let no_git = |why| Error::Other(format!("{why}; without a git repository, {without_git}"));
        let root = repository(&here).map_err(no_git)?;
        let commit = match commit_of(&root, revision, option) {
            // HEAD is also the default, so the user may not have given `option`. It is invalid only before the first commit.
            Err(_) if revision == "HEAD" => {
                let remedy = format!("commit the old version, or {without_git}");
                return Err(Error::Other(format!("this git branch has no commit yet; {remedy}")));
            }
            commit => commit?,
        };
        let mut versions = Versions::new(here, root, [revision.into(), WORKING_TREE.into()]);
        versions.add_changes(Path::new(""), &commit)?;
        Ok(versions)
    }

    /// Makes the current directory the one in which each version is built.
    pub(crate) fn follow_working_directory(&mut self) -> Result<(), Error> {
        self.here = working_directory()?;
        if !self.here.starts_with(&self.root) {
            return Err(Error::Other(format!(
                "the tests run outside this project; start Peerscope in {}",
                self.here.display()
            )));
        }
        Ok(())
    }

    fn new(here: PathBuf, root: PathBuf, names: [String; 2]) -> Versions {
        Versions {
            here,
            root,
            old: Files::new(),
            new: Files::new(),
            untracked: Vec::new(),
            added: Vec::new(),
            changed_links: Vec::new(),
            names,
        }
    }

    /// Adds the files that differ from `commit` in the repository or submodule at `inner`, which is below the root.
    fn add_changes(&mut self, inner: &Path, commit: &str) -> Result<(), Error> {
        let top = self.root.join(inner);
        let paths = |arguments: &[&str]| git_paths(&top, arguments);
        let others = paths(&["ls-files", "-z", "--others", "--exclude-standard"])?;
        // Of the files that git does not track, only the source is read. The others are just listed as added.
        let (untracked, data): (Vec<_>, Vec<_>) = others.into_iter().partition(|path| is_source(path));
        // Unlike `git diff`, this never refreshes the index. It also lists files whose only change is their time.
        let changed =
            paths(&["diff-index", "-z", "--name-only", "--no-renames", "--ignore-submodules=none", commit, "--"])?;

        for path in &data {
            if !changed.contains(path) && !is_repository(&top.join(path)) {
                self.added.push(inner.join(path));
            }
        }
        for path in changed.iter().chain(&untracked) {
            self.add_change(inner, path, commit)?;
        }
        self.untracked.extend(untracked.iter().map(|path| inner.join(path)));
        Ok(())
    }

    /// Adds the file, link or submodule at `path` in the repository at `inner`, if it differs from that in `commit`.
    fn add_change(&mut self, inner: &Path, path: &Path, commit: &str) -> Result<(), Error> {
        let top = self.root.join(inner);
        let on_disk = top.join(path);
        let in_project = inner.join(path);
        let in_commit = format!("{commit}:{}", path.display());

        // Git stores a symbolic link as a blob with its target.
        if let Ok(target) = fs::read_link(&on_disk) {
            match git(&top, ["cat-file", "blob", &in_commit]) {
                Ok(before) if before == target.as_os_str().as_encoded_bytes() => {}
                Ok(_) => self.changed_links.push(in_project),
                Err(_) => self.added.push(in_project),
            }
        } else if is_repository(&on_disk) {
            // A submodule that the commit does not have is the same in both versions.
            if let Ok(own_commit) = git(&top, ["rev-parse", "--verify", &in_commit]) {
                self.add_changes(&in_project, String::from_utf8_lossy(&own_commit).trim())?;
            }
        } else {
            let before = git(&top, ["cat-file", "--filters", &in_commit]).ok();
            let after = fs::read(&on_disk).ok();
            if before != after {
                self.old.insert(in_project.clone(), before);
                self.new.insert(in_project, after);
            }
        }
        Ok(())
    }

    /// The working tree is the old version, and the result of applying `patch` to it is the new one.
    pub fn with_patch(patch: &Path) -> Result<Versions, Error> {
        let here = working_directory()?;

        // The patch may come from standard input, and git may have to read it several times.
        let scratch = cache::Temporary::new("runs")?;
        let file = std::path::absolute(scratch.path().join("change.patch")).map_err(Error::at(patch))?;
        let text = read_patch(patch).map_err(Error::at(patch))?;
        fs::write(&file, text).map_err(Error::at(&file))?;

        // Apply it to a copy of the project.
        let root = root_for_patch(&here);
        let copy = ProjectCopy::update(&root, "new", &Files::new())?;
        let why = |why| Error::Other(format!("{} does not apply to the working tree: {why}", patch.display()));
        apply(&file, &copy, &copy::mirrored(&copy.base, &here)).map_err(why)?;

        // The two versions are the files in which that copy now differs.
        let new = copy.differences(&root).map_err(Error::at(&copy.root))?;
        let old = new.keys().map(|path| (path.clone(), fs::read(root.join(path)).ok())).collect();
        let names = [WORKING_TREE.into(), format!("{WORKING_TREE} with {}", patch.display())];
        Ok(Versions { old, new, ..Versions::new(here, root, names) })
    }

    /// The forms of the old version, of which the first that builds is used.
    ///
    /// If both the program and its tests have changed, the first form has the old program with the new tests. A test
    /// that came with the fix can then show the failure, and a test that was weakened cannot pass for a fix.
    pub(crate) fn old_forms(&self) -> Vec<Files> {
        let mut forms = Vec::new();
        let has_same_program = self.change(&self.old, &self.root).has_same_program();
        if !has_same_program {
            forms.push(self.old_with_new_tests());
        }
        forms.push(self.old.clone());
        // A source file that git does not track may be older than the fix, and the old version may need it.
        let mut with_untracked = self.old.clone();
        with_untracked.retain(|path, _| !self.untracked.contains(path));
        forms.push(with_untracked);
        forms.dedup();
        forms
    }

    /// The old program with the new tests and their data.
    fn old_with_new_tests(&self) -> Files {
        let mut mixed = self.old.clone();
        for (path, content) in &mut mixed {
            if is_source(path) {
                let before = text(content);
                let after = text(&self.new[path]);
                // A source file can hold both the program and tests, so it is put together from its two versions.
                let both = change::with_new_tests(&path.to_string_lossy(), &before, &after);
                if both != before {
                    *content = Some(both.into_bytes());
                }
            } else if !is_other_program_file(path) {
                // A file that is not built into the program is data of the tests, or documentation.
                content.clone_from(&self.new[path]);
            }
        }
        mixed
    }

    /// Returns the new program with the old tests and their data, or `None` unless both have changed.
    pub(crate) fn new_with_old_tests(&self) -> Option<Files> {
        let mut mixed = self.new.clone();
        for (path, content) in &mut mixed {
            if !is_source(path) {
                if !is_other_program_file(path) {
                    content.clone_from(&self.old[path]);
                }
                continue;
            }
            let before = text(&self.old[path]);
            let after = text(content);
            // The arguments are swapped, so that the program comes from the new file and the tests from the old one.
            let both = change::with_new_tests(&path.to_string_lossy(), &after, &before);
            if both != after {
                // Nothing is left of a file that has only new tests.
                *content = if both.is_empty() { None } else { Some(both.into_bytes()) };
            }
        }
        let have_both_changed = mixed != self.new && mixed != self.old;
        have_both_changed.then_some(mixed)
    }

    /// Whether the code of the tests differs between the versions.
    pub(crate) fn edits_tests(&self) -> bool {
        self.change(&self.old, &self.root).edits_tests()
    }

    /// The change from `old` to the new version, with names that are relative to `source_root` in the working tree.
    pub fn change(&self, old: &Files, source_root: &Path) -> Change {
        self.change_between(old, &self.new, source_root)
    }

    /// The same for the change to the `new` files, which are a mixture of both versions.
    pub(crate) fn change_between(&self, old: &Files, new: &Files, source_root: &Path) -> Change {
        let mut change = Change::default();
        change.has_other_program_files = old.keys().any(|path| is_other_program_file(path));
        for (path, before) in old.iter().filter(|(path, _)| is_source(path)) {
            change.add(relative(source_root, &self.root.join(path)), text(before), text(&new[path]));
        }
        change
    }

    /// Makes the version with these `files` the working directory of this process, until the result is dropped.
    pub fn enter(&self, role: &str, files: &Files, command: &[OsString]) -> Result<Entered<'_>, Error> {
        let is_working_tree = files.iter().all(|(path, content)| *content == fs::read(self.root.join(path)).ok());
        if is_working_tree {
            return Ok(Entered::working_tree(&self.here));
        }
        Entered::copy(ProjectCopy::update(&self.root, role, files)?, &self.here, command)
    }
}

/// Applies a patch whose paths start at `directory`, or at one of its parents in the copy.
///
/// It tries the paths with and without a prefix such as `a/`. If nothing applies, it returns the error of the first try.
fn apply(patch: &Path, copy: &ProjectCopy, directory: &Path) -> Result<(), String> {
    let mut first_error = None;
    // `--recount` accepts wrong line counts, which are common in patches that no tool has written.
    for options in [&["-p1"][..], &["-p0"], &["-p1", "--recount"], &["-p0", "--recount"]] {
        for start in directory.ancestors().take_while(|start| start.starts_with(&copy.root)) {
            let mut command = git_command(start);
            // Inside a repository, git would skip the paths that are outside the current directory.
            command.env("GIT_CEILING_DIRECTORIES", start.parent().unwrap_or(start));
            command.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE");
            command.args(["apply", "--ignore-whitespace", "--whitespace=nowarn"]).args(options).arg(patch);
            let Err(why) = output_of(&mut command) else { return Ok(()) };
            first_error.get_or_insert(why);
        }
    }
    Err(first_error.unwrap_or_default())
}

/// Returns the directory that a patch may change: the repository around `here` if that tracks files here, or else the
/// Go module or Cargo project.
fn root_for_patch(here: &Path) -> PathBuf {
    let is_tracked = git(here, ["ls-files"]).is_ok_and(|files| !files.is_empty());
    if is_tracked && let Ok(root) = repository(here) {
        return root;
    }
    let holder_of = |name| here.ancestors().find(|directory| directory.join(name).is_file());
    ["go.mod", "Cargo.lock", "Cargo.toml"].into_iter().find_map(holder_of).unwrap_or(here).to_owned()
}

fn is_repository(directory: &Path) -> bool {
    directory.join(".git").exists()
}

fn working_directory() -> Result<PathBuf, Error> {
    fs::canonicalize(".").map_err(Error::at(Path::new(".")))
}

/// Returns the root of the git repository around `directory`.
fn repository(directory: &Path) -> Result<PathBuf, String> {
    let root = git(directory, ["rev-parse", "--show-toplevel"])?;
    fs::canonicalize(String::from_utf8_lossy(&root).trim_end_matches('\n')).map_err(|error| error.to_string())
}

/// Returns the hash of the commit that `revision` names. `option` is for the error.
fn commit_of(root: &Path, revision: &str, option: &str) -> Result<String, Error> {
    let commit = git(root, ["rev-parse", "--verify", "--end-of-options", &format!("{revision}^{{commit}}")]);
    let commit = commit.map_err(|_| Error::Other(format!("invalid {option} `{revision}`: expected a commit")))?;
    Ok(String::from_utf8_lossy(&commit).trim().to_owned())
}

/// Returns the paths that git prints with `-z`.
fn git_paths(directory: &Path, arguments: &[&str]) -> Result<Vec<PathBuf>, Error> {
    let output = git(directory, arguments).map_err(Error::Other)?;
    Ok(String::from_utf8_lossy(&output).split_terminator('\0').map(PathBuf::from).collect())
}

fn git(directory: &Path, arguments: impl IntoIterator<Item: AsRef<OsStr>>) -> Result<Vec<u8>, String> {
    output_of(git_command(directory).args(arguments))
}

fn git_command(directory: &Path) -> Command {
    let mut command = Command::new("git");
    command.current_dir(directory).stdin(Stdio::null());
    command
}

/// What git printed, or the first line of its error.
fn output_of(command: &mut Command) -> Result<Vec<u8>, String> {
    let done =
        command.output().map_err(|error| format!("cannot run git, which is needed to compare versions: {error}"))?;
    let error = String::from_utf8_lossy(&done.stderr);
    let why = error.lines().next().unwrap_or_default().trim_start_matches("fatal: ").trim_start_matches("error: ");
    if done.status.success() { Ok(done.stdout) } else { Err(why.to_owned()) }
}

fn is_source(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "go" || extension == "rs")
}

/// Whether a file that is neither Go nor Rust is built into the program. Any other one is data of tests, or documentation.
fn is_other_program_file(path: &Path) -> bool {
    let has = |part: Option<&OsStr>, names: &[&str]| part.is_some_and(|part| names.iter().any(|name| part == *name));
    has(path.file_name(), &["go.mod", "go.work", "Cargo.toml", "Cargo.lock"])
        || has(path.extension(), &["c", "cc", "cpp", "h", "s"])
}

/// The text of a patch in UTF-8.
fn read_patch(path: &Path) -> io::Result<Vec<u8>> {
    let input: Box<dyn Read> = if path == "-" { Box::new(io::stdin()) } else { Box::new(fs::File::open(path)?) };
    let mut bytes = Vec::new();
    let length = input.take(MAX_PATCH + 1).read_to_end(&mut bytes)?;
    if length as u64 > MAX_PATCH {
        return Err(io::Error::other("expected a patch of at most 64 MiB"));
    }
    let mut text = Vec::new();
    as_utf8(&bytes[..]).read_to_end(&mut text)?;
    // PowerShell adds a byte order mark to what it redirects, and a carriage return to each line.
    let is_of_powershell = text != bytes;
    Ok(if is_of_powershell { String::from_utf8_lossy(&text).replace("\r\n", "\n").into_bytes() } else { bytes })
}

fn text(content: &Option<Vec<u8>>) -> String {
    String::from_utf8_lossy(content.as_deref().unwrap_or_default()).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_patch_from_powershell_loses_its_carriage_returns() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let read = |bytes: &[u8]| fs::write(&file, bytes).and_then(|()| read_patch(file.path())).unwrap();
        assert_eq!(read(b"+\xe9\r\n"), b"+\xe9\r\n");
        assert_eq!(read(b"\xff\xfe+\0\xe9\0\r\0\n\0"), "+é\n".as_bytes());
    }
}
