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
        let commit = commit_of(&root, revision, option)?;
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
        let (untracked, data): (Vec<_>, Vec<_>) = others.into_iter().partition(|path| is_source(path));
        // Unlike `git diff`, this never refreshes the index. It also lists files whose only change is their time.
        let changed =
            paths(&["diff-index", "-z", "--name-only", "--no-renames", "--ignore-submodules=none", commit, "--"])?;
        let is_added = |path: &&PathBuf| !changed.contains(path) && !top.join(path).join(".git").exists();
        self.added.extend(data.iter().filter(is_added).map(|path| inner.join(path)));
        for path in changed.iter().chain(&untracked) {
            let name = format!("{commit}:{}", path.display());
            if let Ok(target) = fs::read_link(top.join(path)) {
                match git(&top, ["cat-file", "blob", &name]) {
                    Ok(before) if before == target.as_os_str().as_encoded_bytes() => {}
                    Ok(_) => self.changed_links.push(inner.join(path)),
                    Err(_) => self.added.push(inner.join(path)),
                }
                continue;
            }
            if top.join(path).join(".git").exists() {
                // A submodule that the commit does not have is the same in both versions.
                if let Ok(own) = git(&top, ["rev-parse", "--verify", &name]) {
                    self.add_changes(&inner.join(path), String::from_utf8_lossy(&own).trim())?;
                }
                continue;
            }
            let (before, after) = (git(&top, ["cat-file", "--filters", &name]).ok(), fs::read(top.join(path)).ok());
            if before != after {
                self.old.insert(inner.join(path), before);
                self.new.insert(inner.join(path), after);
            }
        }
        self.untracked.extend(untracked.iter().map(|path| inner.join(path)));
        Ok(())
    }

    /// The working tree is the old version, and the result of applying `patch` to it is the new one.
    pub fn with_patch(patch: &Path) -> Result<Versions, Error> {
        let (here, scratch) = (working_directory()?, cache::Temporary::new("runs")?);
        let file = std::path::absolute(scratch.path().join("change.patch")).map_err(Error::at(patch))?;
        fs::write(&file, read_patch(patch).map_err(Error::at(patch))?).map_err(Error::at(&file))?;
        let is_tracked = git(&here, ["ls-files"]).is_ok_and(|files| !files.is_empty());
        let holder = |name| here.ancestors().find(|directory| directory.join(name).is_file());
        let project = ["go.mod", "Cargo.lock", "Cargo.toml"].into_iter().find_map(holder).unwrap_or(&here);
        let root = repository(&here).ok().filter(|_| is_tracked).unwrap_or_else(|| project.to_owned());
        let copy = ProjectCopy::update(&root, "new", &Files::new())?;
        let why = |why| Error::Other(format!("{} does not apply to the working tree: {why}", patch.display()));
        apply(&file, &copy, &copy::mirrored(&copy.base, &here)).map_err(why)?;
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
        let mut mixed = self.old.clone();
        for (path, content) in mixed.iter_mut().filter(|(path, _)| is_source(path)) {
            let (before, after) = (text(content), text(&self.new[path]));
            let both = change::with_new_tests(&path.to_string_lossy(), &before, &after);
            if both != before {
                *content = Some(both.into_bytes());
            }
        }
        for (path, content) in mixed.iter_mut().filter(|(path, _)| !is_source(path) && !is_other_program_file(path)) {
            content.clone_from(&self.new[path]);
        }
        let mut with_untracked = self.old.clone();
        with_untracked.retain(|path, _| !self.untracked.contains(path));
        let mut forms = vec![mixed, self.old.clone(), with_untracked];
        if self.change(&self.old, &self.root).has_same_program() {
            forms.remove(0);
        }
        forms.dedup();
        forms
    }

    /// The new program with the old tests, if both have changed.
    pub(crate) fn new_with_old_tests(&self) -> Option<Files> {
        let mut mixed = self.new.clone();
        for (path, content) in mixed.iter_mut().filter(|(path, _)| is_source(path)) {
            let (before, after) = (text(&self.old[path]), text(content));
            let both = change::with_new_tests(&path.to_string_lossy(), &after, &before);
            if both != after {
                *content = Some(both.into_bytes()).filter(|text| !text.is_empty());
            }
        }
        (mixed != self.new && mixed != self.old).then_some(mixed)
    }

    /// The change from `old` to the new version, with names that are relative to `source_root` in the working tree.
    pub fn change(&self, old: &Files, source_root: &Path) -> Change {
        let mut change = Change::default();
        change.has_other_program_files = old.keys().any(|path| is_other_program_file(path));
        for (path, before) in old.iter().filter(|(path, _)| is_source(path)) {
            change.add(relative(source_root, &self.root.join(path)), text(before), text(&self.new[path]));
        }
        change
    }

    /// Makes the version with these `files` the working directory of this process, until the result is dropped.
    pub fn enter(&self, role: &str, files: &Files, command: &[OsString]) -> Result<Entered<'_>, Error> {
        if files.iter().all(|(path, content)| *content == fs::read(self.root.join(path)).ok()) {
            return Ok(Entered::working_tree(&self.here));
        }
        Entered::copy(ProjectCopy::update(&self.root, role, files)?, &self.here, command)
    }
}

/// Applies a patch whose paths start at `directory`, or at one of its parents in the copy.
fn apply(patch: &Path, copy: &ProjectCopy, directory: &Path) -> Result<(), String> {
    let mut first_error = None;
    // `--recount` accepts wrong line counts, which are common in patches that no tool has written.
    for options in [&["-p1"][..], &["-p0"], &["-p1", "--recount"], &["-p0", "--recount"]] {
        for start in directory.ancestors().take_while(|start| start.starts_with(&copy.root)) {
            let mut command = git_command(start);
            // Inside a repository, git would skip the paths that are outside the current directory.
            command.env("GIT_CEILING_DIRECTORIES", start.parent().unwrap_or(start));
            command.env_remove("GIT_DIR").env_remove("GIT_WORK_TREE");
            match output_of(
                command.args(["apply", "--ignore-whitespace", "--whitespace=nowarn"]).args(options).arg(patch),
            ) {
                Ok(_) => return Ok(()),
                Err(why) => _ = first_error.get_or_insert(why),
            }
        }
    }
    Err(first_error.unwrap_or_default())
}

fn working_directory() -> Result<PathBuf, Error> {
    fs::canonicalize(".").map_err(Error::at(Path::new(".")))
}

fn repository(directory: &Path) -> Result<PathBuf, String> {
    let root = git(directory, ["rev-parse", "--show-toplevel"])?;
    fs::canonicalize(String::from_utf8_lossy(&root).trim_end_matches('\n')).map_err(|error| error.to_string())
}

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

/// The text of a patch in UTF-8. PowerShell redirects in UTF-16.
fn read_patch(path: &Path) -> io::Result<Vec<u8>> {
    let input: Box<dyn Read> = if path == "-" { Box::new(io::stdin()) } else { Box::new(fs::File::open(path)?) };
    let mut bytes = Vec::new();
    if input.take(MAX_PATCH + 1).read_to_end(&mut bytes)? as u64 > MAX_PATCH {
        return Err(io::Error::other("expected a patch of at most 64 MiB"));
    }
    let unit = match bytes[..] {
        [0xff, 0xfe, ..] => u16::from_le_bytes,
        [0xfe, 0xff, ..] => u16::from_be_bytes,
        _ => return Ok(bytes),
    };
    let units = Vec::from_iter(bytes[2..].as_chunks().0.iter().copied().map(unit));
    Ok(String::from_utf16_lossy(&units).replace("\r\n", "\n").into_bytes())
}

fn text(content: &Option<Vec<u8>>) -> String {
    String::from_utf8_lossy(content.as_deref().unwrap_or_default()).into_owned()
}
