//! Quotes source lines in reports. It reads only files of the project, so a trace cannot make a report show any other.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use peerscope_format::header::BUILT_MS;
use peerscope_format::value::Value;
use peerscope_trace::model::Trace;

use crate::project_files::find;

/// Longer lines are clipped.
const MAX_LINE: usize = 160;
/// A trace and its sources that were copied together can differ by this much in age.
const COPY_TIME: Duration = Duration::from_secs(2);

/// Quotes source lines, and caches each file that it reads.
pub struct Excerpts {
    root: Option<PathBuf>,
    files: HashMap<String, Option<String>>,
    /// When the run was recorded. A file that has changed since is not quoted.
    recorded: Option<SystemTime>,
    /// The same for the time at which the program was built.
    built: Option<SystemTime>,
}

impl Excerpts {
    /// Only files under `root` are quoted, after resolving symbolic links.
    pub fn new(root: Option<&Path>) -> Self {
        let root = root.and_then(|root| fs::canonicalize(root).ok());
        Excerpts { root, files: HashMap::new(), recorded: None, built: None }
    }

    /// Leaves out the files that were edited after this trace file was written.
    pub fn unchanged_since(self, trace: Option<&str>) -> Self {
        Excerpts { recorded: trace.and_then(|trace| fs::metadata(trace).ok()?.modified().ok()), ..self }
    }

    /// Leaves out the files that were edited after a program of this trace was built.
    pub fn unchanged_since_build(self, trace: &Trace) -> Self {
        let times = trace.sources().iter().filter_map(|source| match source.header.meta(BUILT_MS)? {
            // The recorded time is rounded down.
            Value::U64(ms) => SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(ms.saturating_add(1))),
            _ => None,
        });
        Excerpts { built: times.min(), ..self }
    }

    /// The whole text of `file`.
    pub fn file(&self, file: &str) -> Option<String> {
        let path = find(self.root.as_deref()?, file)?;
        if let Some(text) = peerscope_trace::read::pinned::text(&path) {
            return text.ok();
        }
        let modified = path.metadata().ok()?.modified().ok();
        let limits = [self.recorded.and_then(|recorded| recorded.checked_add(COPY_TIME)), self.built];
        let is_edited = limits.into_iter().flatten().any(|limit| modified > Some(limit));
        if is_edited { None } else { fs::read_to_string(path).ok() }
    }

    /// The line that `src` ("file:line") names, without its indentation.
    pub fn line(&mut self, src: &str) -> Option<String> {
        let (file, line) = split(src)?;
        if !self.files.contains_key(file) {
            self.files.insert(file.to_owned(), self.file(file));
        }
        let text = self.files[file].as_deref()?;
        let text = text.lines().nth(line.checked_sub(1)?)?.trim();
        (!text.is_empty()).then(|| super::escape::clip(text, MAX_LINE).into_owned())
    }

    /// The lines of `file` that are at most `distance` from `line`, with their numbers and indentation.
    pub fn around(&mut self, file: &str, line: usize, distance: usize) -> Vec<(usize, String)> {
        let text = self.file(file).unwrap_or_default();
        let near = (1..).zip(text.lines()).filter(|(number, _)| line.abs_diff(*number) <= distance);
        near.map(|(number, text)| (number, super::escape::clip(text, MAX_LINE).into_owned())).collect()
    }
}

/// Returns the file and line that `src` ("file:line") names, if the file may be quoted.
pub fn place(root: &Path, src: &str) -> Option<(PathBuf, usize)> {
    let (file, line) = split(src)?;
    let whole = fs::canonicalize(root).ok()?;
    let found = find(&whole, file)?;
    let below = found.strip_prefix(&whole).unwrap_or(&found);
    // Keep the user's spelling of `root`. On some systems, the canonical path looks quite different.
    (line > 0).then(|| (root.join(below), line))
}

/// Strips the directories from `path/file:line`.
pub fn file_name(src: &str) -> &str {
    src.rsplit(['/', '\\']).next().unwrap_or(src)
}

/// Splits `file:line`.
pub fn split(src: &str) -> Option<(&str, usize)> {
    let (file, line) = src.rsplit_once(':')?;
    Some((file, line.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_of_a_workspace_is_quoted_from_either_folder() {
        let workspace = tempfile::tempdir().expect("a folder");
        let member = workspace.path().join("raft");
        fs::create_dir(&member).expect("a folder");
        fs::write(workspace.path().join("Cargo.toml"), "[workspace]").expect("a file");
        fs::write(member.join("lib.rs"), "vote();").expect("a file");
        for root in [workspace.path(), &member] {
            assert_eq!(Excerpts::new(Some(root)).line("raft/lib.rs:1").as_deref(), Some("vote();"));
        }
        assert_eq!(Excerpts::new(Some(&member)).line("Cargo.toml:1"), None);
    }

    #[test]
    fn a_file_that_was_edited_after_the_run_is_not_quoted() {
        let root = tempfile::tempdir().expect("a folder");
        let trace = root.path().join("t.jsonl");
        fs::write(root.path().join("a.go"), "vote()").expect("a file");
        let file = fs::File::create(&trace).expect("a file");
        let line = || Excerpts::new(Some(root.path())).unchanged_since(trace.to_str()).line("a.go:1");
        assert_eq!(line().as_deref(), Some("vote()"));
        file.set_modified(SystemTime::UNIX_EPOCH).expect("a time");
        assert_eq!(line(), None);
    }

    #[test]
    fn go_files_are_quoted_from_the_whole_module() {
        let outside = tempfile::tempdir().expect("a folder");
        let module = outside.path().join("src");
        ["kv", "raft"].iter().for_each(|package| fs::create_dir_all(module.join(package)).expect("a folder"));
        for file in ["raft/raft.go", "raft/secret", "../other.go"] {
            fs::write(module.join(file), "vote()").expect("a file");
        }
        let line = |src| Excerpts::new(Some(&module.join("kv"))).line(src);
        assert_eq!(line("../raft/raft.go:1"), None);
        fs::write(module.join("go.mod"), "module labs").expect("a file");
        assert_eq!(line("../raft/raft.go:1").as_deref(), Some("vote()"));
        assert!(place(&module.join("kv"), "../raft/raft.go:1").is_some_and(|(file, _)| file.is_file()));
        assert_eq!((line("../raft/secret:1"), line("../../other.go:1")), (None, None));
    }

    #[test]
    fn only_files_under_the_root_are_quoted() {
        let outside = tempfile::tempdir().expect("a folder");
        let root = outside.path().join("root");
        fs::create_dir_all(root.join("src")).expect("a folder");
        fs::write(root.join("src/raft.rs"), "one\n    let reply = call();\n").expect("a file");
        fs::write(outside.path().join("secret"), "hunter2\n").expect("a file");
        let mut excerpts = Excerpts::new(Some(&root));
        assert_eq!(excerpts.line("src/raft.rs:2").as_deref(), Some("let reply = call();"));
        assert_eq!(place(&root, "src/../src/raft.rs:2"), Some((root.join("src/raft.rs"), 2)));
        let absolute = format!("{}:1", outside.path().join("secret").display());
        for src in ["src/raft.rs:0", "src/raft.rs:9", "src/raft.rs", "../secret:1", "src/../../secret:1", &absolute] {
            assert_eq!(excerpts.line(src), None, "{src}");
        }
        for src in ["src/raft.rs:0", "src/raft.rs", "src:1", "../secret:1", "src/../../secret:1", &absolute] {
            assert_eq!(place(&root, src), None, "{src}");
        }
        #[cfg(unix)]
        {
            std::os::unix::fs::symlink(outside.path().join("secret"), root.join("link.rs")).expect("a link");
            assert_eq!(excerpts.line("link.rs:1"), None, "a link leads out");
            assert_eq!(place(&root, "link.rs:1"), None, "a link leads out");
        }
        assert_eq!(Excerpts::new(None).line("src/raft.rs:2"), None);
    }
}
